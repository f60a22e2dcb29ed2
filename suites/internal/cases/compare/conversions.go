package compare

import (
	"fmt"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// Conversions looks for each expected call among the calls of conversion webhooks. If no call
// matches, it returns the differences from the most similar one.
func Conversions(expected []format.Conversion, calls []Call) ([]reports.Failure, error) {
	var failures []reports.Failure
	for i, want := range expected {
		path := fmt.Sprintf("expect.conversions[%d]", i)
		closest := []reports.Failure{{
			Path: path, Message: fmt.Sprintf("the conversion webhook %s was not called", want.Hook),
			Expected: YAML(want),
		}}
		called := false
		for _, got := range calls {
			if got.Webhook != want.Hook {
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

func checkConversion(path string, want format.Conversion, got Call) ([]reports.Failure, error) {
	var found Results
	if want.Request != nil {
		expected, err := Normalize(want.Request)
		found.Add(Subset(path+".request", expected, anyMap(got.Request())), err)
	}
	found.Add(checkAsserts(path+".assert", format.InConversionCall, want.Assert, map[string]any{
		"review": got.Review, "request": anyMap(got.Request()), "objects": got.Request()["objects"],
		"headers": got.Headers, "url": got.URL,
		"protocol": got.Protocol, "serverName": got.ServerName,
	}))
	return found.Failures, found.Err
}
