package compare

import (
	"slices"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
)

func TestSumSamples(t *testing.T) {
	const page = `# TYPE calls counter
calls{name="a",code="200"} 1
calls{name="a",code="500"} 2
calls{name="b",code="200"} 4
# TYPE seconds histogram
seconds_bucket{le="+Inf"} 8
seconds_sum 0.5
seconds_count 8
`
	got, err := SumSamples([]byte(page), []format.Metric{
		{Name: "calls"},
		{Name: "calls", Labels: map[string]string{"name": "a"}},
		{Name: "calls", Labels: map[string]string{"name": "b", "code": "500"}},
		{Name: "seconds_count"},
		{Name: "seconds"},
	})
	if want := []float64{7, 3, 0, 8, 0}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
	if _, err := SumSamples([]byte("<html>\n"), nil); err == nil {
		t.Error("got no error for a page in another format")
	}
}

func TestCompareMetric(t *testing.T) {
	for _, test := range []struct {
		metric        format.Metric
		before, after float64
		isMet         bool
	}{
		{format.Metric{Increase: new(1)}, 2, 3, true},
		{format.Metric{Increase: new(1)}, 1, 1, false},
		{format.Metric{Increase: new(1)}, 1, 3, false},
		{format.Metric{Grows: true}, 1, 1.5, true},
		{format.Metric{Grows: true}, 1, 1, false},
		{format.Metric{Value: new(1)}, 1, 1, true},
		{format.Metric{Value: new(1)}, 1, 2, false},
	} {
		if want, isMet := compareMetric(test.metric, test.before, test.after); isMet != test.isMet {
			t.Errorf("from %v to %v, with the expectation %s: got %t", test.before, test.after, want, isMet)
		}
	}
}
