package edit

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"
)

// TestApproachFindsEachLimit searches between a value and its extreme for a random upper limit.
func TestApproachFindsEachLimit(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	quantity := func(value any) *resource.Quantity { return new(resource.MustParse(value.(string))) }
	for _, test := range []struct {
		start any
		size  func(any) int64
	}{
		{int64(3), func(value any) int64 { return value.(int64) }},
		{0.03, func(value any) int64 { return int64(math.Round(100 * value.(float64))) }},
		{"3", func(value any) int64 { return quantity(value).Value() }},
		{"3Mi", func(value any) int64 { return quantity(value).Value() >> 20 }},
		{"3m", func(value any) int64 { return quantity(value).MilliValue() }},
		{"3s", func(value any) int64 {
			duration, _ := time.ParseDuration(value.(string)) // 0 is never the limit
			return int64(duration.Seconds())
		}},
		{"web", func(value any) int64 { return int64(len(value.(string))) }},
		{[]any{"a", "b", "c"}, func(value any) int64 { return int64(len(value.([]any))) }},
	} {
		if next := Next(test.start); test.size(next) != 4 {
			t.Errorf("got %v after %v", next, test.start)
		}
		for range 20 {
			limit, extremes := 3+random.Int64N(90), Extremes(test.start, &Schema{})
			far := Object{"a": extremes[len(extremes)-1]}
			inside, outside := Approach(Object{"a": test.start}, far, func(o Object) Side {
				if test.size(o["a"]) > limit {
					return Outside
				}
				return Inside
			})
			if test.size(inside["a"]) != limit || test.size(outside["a"]) != limit+1 {
				t.Errorf("%v: got %v and %v for the limit %d", test.start, inside, outside, limit)
			}
		}
	}
}

func TestExtremesFitTheSchema(t *testing.T) {
	schema := &Schema{Minimum: new(1.0), Maximum: new(9.0), MaxLength: new(int64(3)), MaxItems: new(int64(1))}
	got := fmt.Sprint(Extremes(int64(5), schema), Extremes("a", schema), Extremes([]any{"a"}, schema))
	if want := "[1 9] [aaa] []"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
