package compare

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// Audit compares a request's audit events with the expectations of a step.
func Audit(expect format.Expect, events []auditv1.Event) ([]reports.Failure, error) {
	var found Results
	found.Add(checkAuditAnnotations(expect.AuditAnnotations, events))
	found.Add(checkAuditEvent(expect.AuditEvent, events))
	return found.Failures, found.Err
}

// checkAuditAnnotations compares the annotations of a request's audit events, of all stages
// together, with the expected ones.
func checkAuditAnnotations(
	expected map[string]format.AuditValues, events []auditv1.Event,
) ([]reports.Failure, error) {
	annotations := map[string]string{}
	for _, e := range events {
		maps.Copy(annotations, e.Annotations)
	}
	var found Results
	for _, key := range slices.Sorted(maps.Keys(expected)) {
		found.Add(checkAuditValues(child("expect.auditAnnotations", key), expected[key], annotations,
			matchingKeys(annotations, key)))
	}
	return found.Failures, found.Err
}

// checkAuditValues compares the values of the annotations with these keys, in order, with the
// expected patterns.
func checkAuditValues(
	at string, expected format.AuditValues, annotations map[string]string, keys []string,
) ([]reports.Failure, error) {
	switch {
	case len(expected) == 0 && len(keys) > 0:
		return []reports.Failure{{Path: at, Message: "should be absent", Actual: YAML(annotations)}}, nil
	case len(expected) > 0 && len(keys) == 0:
		return []reports.Failure{Difference(at, "is missing", expected, annotations)}, nil
	case len(expected) != len(keys):
		message := fmt.Sprintf("%d annotations match, want %d", len(keys), len(expected))
		return []reports.Failure{Difference(at, message, expected, annotations)}, nil
	}
	var failures []reports.Failure
	for i, text := range expected {
		pattern, err := anchored(text)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", at, err)
		}
		if got := annotations[keys[i]]; !pattern.MatchString(got) {
			failures = append(failures, Difference(at, keys[i]+" is "+got, text, got))
		}
	}
	return failures, nil
}

// matchingKeys returns the annotation keys that match a pattern, in which * stands for a number. They
// are sorted by these numbers.
func matchingKeys(annotations map[string]string, key string) []string {
	pattern := regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(key), `\*`, `([0-9]+)`) + "$")
	numbers := map[string][]int{}
	for name := range annotations {
		parts := pattern.FindStringSubmatch(name)
		if parts == nil {
			continue
		}
		numbers[name] = nil
		for _, part := range parts[1:] {
			number, err := strconv.Atoi(part)
			if err != nil {
				break // too large for an int
			}
			numbers[name] = append(numbers[name], number)
		}
	}
	return slices.SortedFunc(maps.Keys(numbers), func(a, b string) int {
		return cmp.Or(slices.Compare(numbers[a], numbers[b]), strings.Compare(a, b))
	})
}

// checkAuditEvent checks that a request's last audit event contains the expected fields.
func checkAuditEvent(expected format.Object, events []auditv1.Event) ([]reports.Failure, error) {
	if expected == nil {
		return nil, nil
	}
	const at = "expect.auditEvent"
	if len(events) == 0 {
		return []reports.Failure{{Path: at, Message: "the request has no audit event"}}, nil
	}
	want, err := Normalize(expected)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", at, err)
	}
	got, err := Normalize(events[len(events)-1])
	if err != nil {
		return nil, fmt.Errorf("%s: %w", at, err)
	}
	return Subset(at, want, got), nil
}
