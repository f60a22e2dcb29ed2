package compare

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// SumSamples returns for each metric the sum of its samples in a page with Prometheus' text format.
func SumSamples(page []byte, metrics []format.Metric) ([]float64, error) {
	var wanted bytes.Buffer // the page has thousands of other lines, which take long to parse
	for line := range bytes.Lines(page) {
		isNamed := func(m format.Metric) bool { return bytes.HasPrefix(line, []byte(m.Name)) }
		// Always keep the first line, so that the parser rejects a response in another format.
		if wanted.Len() == 0 || slices.ContainsFunc(metrics, isNamed) {
			wanted.Write(line)
		}
	}
	decoder := expfmt.SampleDecoder{
		Dec:  expfmt.NewDecoder(&wanted, expfmt.NewFormat(expfmt.TypeTextPlain)),
		Opts: &expfmt.DecodeOptions{},
	}
	sums := make([]float64, len(metrics))
	for {
		var family model.Vector
		if err := decoder.Decode(&family); errors.Is(err, io.EOF) {
			return sums, nil
		} else if err != nil {
			return nil, fmt.Errorf("decode /metrics: %w", err)
		}
		for _, sample := range family {
			for i, metric := range metrics {
				if selects(metric, sample.Metric) {
					sums[i] += float64(sample.Value)
				}
			}
		}
	}
}

// selects reports whether a series has the name and the labels of a metric.
func selects(metric format.Metric, series model.Metric) bool {
	if string(series[model.MetricNameLabel]) != metric.Name {
		return false
	}
	for name, value := range metric.Labels {
		if string(series[model.LabelName(name)]) != value {
			return false
		}
	}
	return true
}

// Metrics compares the values of metrics before and after a step with the expectations.
func Metrics(expected []format.Metric, before, after []float64) (failures []reports.Failure) {
	for i, metric := range expected {
		if want, isMet := compareMetric(metric, before[i], after[i]); !isMet {
			failures = append(failures, reports.Failure{
				Path:     fmt.Sprintf("expect.metrics[%d]", i),
				Message:  fmt.Sprintf("%s went from %v to %v, want %s", metric.Name, before[i], after[i], want),
				Expected: YAML(metric),
			})
		}
	}
	return failures
}

// compareMetric reports whether the values of a metric before and after a step meet its
// expectation. want describes the expectation, such as "an increase of 2".
func compareMetric(metric format.Metric, before, after float64) (want string, isMet bool) {
	switch {
	case metric.Value != nil:
		return fmt.Sprint(*metric.Value), after == float64(*metric.Value)
	case metric.Increase != nil:
		return fmt.Sprint("an increase of ", *metric.Increase), after-before == float64(*metric.Increase)
	default:
		return "an increase", after > before
	}
}
