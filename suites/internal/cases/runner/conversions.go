package runner

import (
	"fmt"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// checkConversions looks for each expected call among the calls of conversion webhooks. If no call
// matches, it returns the differences from the most similar one.
func checkConversions(expected []format.Conversion, calls []call) ([]reports.Failure, error) {
	var failures []reports.Failure
	for i, want := range expected {
		path := fmt.Sprintf("expect.conversions[%d]", i)
		closest := []reports.Failure{{
			Path: path, Message: fmt.Sprintf("the conversion webhook %s was not called", want.Hook),
			Expected: toYAML(want),
		}}
		called := false
		for _, got := range calls {
			if got.webhook != want.Hook {
				continue
			}
			differences, err := checkConversion(path, want, got)
			if err != nil {
				return nil, err
			}
			if !called || len(differences) < len(closest) {
				called, closest = true, differences
			}
		}
		failures = append(failures, closest...)
	}
	return failures, nil
}

func checkConversion(path string, want format.Conversion, got call) ([]reports.Failure, error) {
	var found checks
	if want.Request != nil {
		expected, err := normalize(want.Request)
		found.add(subset(path+".request", expected, anyMap(got.request())), err)
	}
	found.add(checkAsserts(path+".assert", format.InConversionCall, want.Assert, map[string]any{
		"review": got.review, "request": anyMap(got.request()), "objects": got.request()["objects"],
		"headers": got.headers, "url": got.url,
		"protocol": got.protocol, "serverName": got.serverName,
	}))
	return found.failures, found.err
}
