package compare

import (
	"slices"
	"testing"
)

func TestAssign(t *testing.T) {
	for name, test := range map[string]struct {
		actual int
		fits   [][]int // for each expected item, the matching actual items
		want   []int
	}{
		"nothing":                        {0, nil, []int{}},
		"one each":                       {2, [][]int{{0}, {1}}, []int{0, 1}},
		"an item with one match gets it": {2, [][]int{{0, 1}, {0}}, []int{1, 0}},
		"a chain of three is reassigned": {3, [][]int{{0, 1}, {0, 2}, {0}}, []int{1, 2, 0}},
		"too few actual items: the first one matches": {1, [][]int{{0}, {0}}, []int{0, -1}},
		"no match":                 {1, [][]int{{}}, []int{-1}},
		"actual items can be left": {3, [][]int{{2}}, []int{2}},
	} {
		t.Run(name, func(t *testing.T) {
			got := assign(len(test.fits), test.actual,
				func(want, have int) bool { return slices.Contains(test.fits[want], have) })
			if !slices.Equal(got, test.want) {
				t.Errorf("assign = %v, want %v", got, test.want)
			}
		})
	}
}
