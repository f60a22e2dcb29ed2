package compare

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
)

// Call is a webhook call that was received, as decoded JSON for expectations.
type Call struct {
	Webhook string
	Review  map[string]any
	Headers map[string]any // lowercase names with lists of values
	URL     string
	// Protocol, ServerName and ClientName describe the connection of the call.
	Protocol, ServerName, ClientName string
	// Err says why the webhook server could not respond as configured, or is nil.
	Err error

	// reviews holds the AdmissionReviews of the step's calls, up to and including this call.
	// Conditions see it as the variable "calls".
	reviews []any
}

// Request returns the AdmissionRequest, or nil.
func (c Call) Request() map[string]any {
	request, _ := c.Review["request"].(map[string]any)
	return request
}

// Reviews returns a failure for the first call that a test webhook could not answer, for example
// because its condition reads a missing field. The webhooks of built-in cases can answer every
// correct review, so the API server must have sent a wrong one.
func Reviews(calls []Call) []reports.Failure {
	for _, c := range calls {
		if c.Err != nil {
			message := fmt.Sprintf("the test webhook %s received a review that it cannot answer: %v", c.Webhook, c.Err)
			return []reports.Failure{{Path: "expect.calls", Message: message}}
		}
	}
	return nil
}

// LastAttempts removes the calls of attempts that the API server repeated. If the server started an
// update or a deletion with an outdated object, it repeats the whole attempt with the stored object
// and calls the webhooks again. Only the last attempt counts. Attempts on the same object have the
// same request.oldObject.metadata.uid and a different resourceVersion. Calls without an oldObject
// are always kept.
func LastAttempts(calls []Call) []Call {
	last := map[string]string{}
	for _, c := range calls {
		if uid, version := oldVersion(c); uid != "" {
			last[uid] = version
		}
	}
	return slices.DeleteFunc(slices.Clone(calls), func(c Call) bool {
		uid, version := oldVersion(c)
		return uid != "" && last[uid] != version
	})
}

func oldVersion(c Call) (uid, version string) {
	old, _ := c.Request()["oldObject"].(map[string]any)
	metadata, _ := old["metadata"].(map[string]any)
	uid, _ = metadata["uid"].(string)
	version, _ = metadata["resourceVersion"].(string)
	return uid, version
}

// expectedCall is one expected call, with its path in the fixture.
type expectedCall struct {
	format.Call
	path string
}

// Calls compares the webhook calls of a step with the expected groups of calls. Groups must
// follow each other in order. The calls within a group may arrive in any order.
func Calls(expected format.Calls, calls []Call) ([]reports.Failure, error) {
	var reviews []any
	for i, c := range calls {
		reviews = append(reviews, c.Review)
		calls[i].reviews = reviews
	}
	groups, calls := withPaths(expected), withoutEarlier(expected, calls)
	var first []segment // the first possible split, whose differences are reported
	var invalid error
	matched := findSegments(groups, calls, func(segments []segment) bool {
		if first == nil {
			first = slices.Clone(segments)
		}
		failures, err := checkSegments(segments, calls)
		if err != nil {
			invalid = err
		}
		return len(failures) == 0 && err == nil
	})
	switch {
	case matched:
		return nil, nil
	case invalid != nil:
		return nil, invalid
	case first != nil:
		return checkSegments(first, calls)
	}
	names := make([]any, len(calls))
	for i, c := range calls {
		names[i] = c.Webhook
	}
	wanted := withoutRepetitions(callNames(groups))
	names = withoutRepetitions(names)
	message := "the webhook calls are wrong"
	switch {
	case len(calls) == 0:
		message = "no webhook was called"
	case len(expected) == 0:
		message = "no webhook should have been called, because the step lists no calls"
	}
	return []reports.Failure{{
		Path:     "expect.calls",
		Message:  fmt.Sprintf("%s: expected %s, got %s", message, inline(wanted), inline(names)),
		Expected: YAML(wanted), Actual: YAML(names),
	}}, nil
}

// withoutEarlier keeps only the last call of each webhook that is expected with last: true.
func withoutEarlier(expected format.Calls, calls []Call) (kept []Call) {
	for i, c := range calls {
		isLastExpected := func(want format.Call) bool { return want.Last && want.Hook == c.Webhook }
		isCalledAgain := slices.ContainsFunc(calls[i+1:], func(later Call) bool { return later.Webhook == c.Webhook })
		if !isCalledAgain || !slices.ContainsFunc(slices.Concat(expected...), isLastExpected) {
			kept = append(kept, c)
		}
	}
	return kept
}

// withPaths pairs each expected call with its path in the fixture, such as expect.calls[0], for
// failure messages.
func withPaths(expected format.Calls) [][]expectedCall {
	groups := make([][]expectedCall, len(expected))
	for i, group := range expected {
		for j, c := range group {
			path := fmt.Sprintf("expect.calls[%d]", i)
			if len(group) > 1 {
				path += fmt.Sprintf("[%d]", j)
			}
			groups[i] = append(groups[i], expectedCall{Call: c, path: path})
		}
	}
	return groups
}

// segment assigns calls, from index start up to but not including end, to a group of expected
// calls.
type segment struct {
	group      []expectedCall
	start, end int
}

// findSegments splits the calls into one segment for each group, by the names of the webhooks only.
// It tries all possible splits until accept returns true.
func findSegments(groups [][]expectedCall, calls []Call, accept func([]segment) bool) bool {
	var segments []segment
	var search func(start int) bool
	search = func(start int) bool {
		if len(segments) == len(groups) {
			return start == len(calls) && accept(segments)
		}
		group := groups[len(segments)]
		for end := min(start+len(group), len(calls)); end >= start; end-- {
			if !matchesNames(group, calls[start:end]) {
				continue
			}
			segments = append(segments, segment{group: group, start: start, end: end})
			if search(end) {
				return true
			}
			segments = segments[:len(segments)-1]
		}
		return false
	}
	return search(0)
}

// matchesNames reports whether the calls contain every required webhook of the group and no other
// webhooks.
func matchesNames(group []expectedCall, calls []Call) bool {
	required, allowed := map[string]int{}, map[string]int{}
	for _, want := range group {
		allowed[want.Hook]++
		if !want.Optional {
			required[want.Hook]++
		}
	}
	for _, got := range calls {
		allowed[got.Webhook]--
		required[got.Webhook]--
		if allowed[got.Webhook] < 0 {
			return false
		}
	}
	for _, missing := range required {
		if missing > 0 {
			return false
		}
	}
	return true
}

func checkSegments(segments []segment, calls []Call) ([]reports.Failure, error) {
	var failures []reports.Failure
	for _, s := range segments {
		found, err := checkGroup(s, calls)
		if err != nil {
			return nil, err
		}
		failures = append(failures, found...)
	}
	return failures, nil
}

// checkGroup assigns the calls of a segment to the expected calls of its group so that all
// expectations are met. If that is impossible, it returns the differences from the most similar
// calls.
func checkGroup(s segment, calls []Call) ([]reports.Failure, error) {
	group := slices.Clone(s.group)
	// Required calls come first, so that assign prefers them.
	slices.SortStableFunc(group, func(a, b expectedCall) int {
		switch {
		case a.Optional == b.Optional:
			return 0
		case b.Optional:
			return -1
		}
		return 1
	})
	count := s.end - s.start
	differences := make([][][]reports.Failure, len(group)) // by expected call, then by received call
	for i, want := range group {
		differences[i] = make([][]reports.Failure, count)
		for j := range count {
			if calls[s.start+j].Webhook != want.Hook {
				continue
			}
			found, err := checkCall(want, calls[s.start+j])
			if err != nil {
				return nil, err
			}
			differences[i][j] = found
		}
	}
	sameName := func(i, j int) bool { return calls[s.start+j].Webhook == group[i].Hook }
	assigned := assign(len(group), count, func(i, j int) bool { return sameName(i, j) && len(differences[i][j]) == 0 })
	if isComplete(group, assigned, count) {
		return nil, nil
	}
	isClosest := func(i, j int) bool {
		for other := range count {
			if sameName(i, other) && len(differences[i][other]) < len(differences[i][j]) {
				return false
			}
		}
		return sameName(i, j)
	}
	assigned = assign(len(group), count, isClosest)
	if !isComplete(group, assigned, count) {
		assigned = assign(len(group), count, sameName)
	}
	var failures []reports.Failure
	for i, j := range assigned {
		if j >= 0 {
			failures = append(failures, differences[i][j]...)
		}
	}
	return failures, nil
}

// isComplete reports whether every required call was received and no received call is left.
func isComplete(group []expectedCall, assigned []int, calls int) bool {
	for i, j := range assigned {
		if j >= 0 {
			calls--
		} else if !group[i].Optional {
			return false
		}
	}
	return calls == 0
}

// checkCall compares a call with an expected one. An error means that a condition is
// invalid.
func checkCall(want expectedCall, got Call) ([]reports.Failure, error) {
	var failures []reports.Failure
	if want.Request != nil {
		expected, err := Normalize(want.Request)
		if err != nil {
			return nil, fmt.Errorf("%s.request: %w", want.path, err)
		}
		failures = Subset(want.path+".request", expected, anyMap(got.Request()))
	}
	if len(want.Assert) == 0 {
		return failures, nil
	}
	variables := map[string]any{
		"review": got.Review, "request": anyMap(got.Request()), "headers": got.Headers, "url": got.URL,
		"calls":    got.reviews,
		"protocol": got.Protocol, "serverName": got.ServerName, "clientName": got.ClientName,
		"object": got.Request()["object"], "oldObject": got.Request()["oldObject"], "options": got.Request()["options"],
	}
	failed, err := checkAsserts(want.path+".assert", format.InCall, want.Assert, variables)
	return append(failures, failed...), err
}

// checkAsserts evaluates conditions. A failure shows the values that its condition reads. An
// error means that a condition does not compile. A condition that cannot be evaluated, for example
// because a field is missing, counts as false.
func checkAsserts(
	path string, scope format.Scope, conditions []string, variables map[string]any,
) ([]reports.Failure, error) {
	var failures []reports.Failure
	for i, condition := range conditions {
		at := fmt.Sprintf("%s[%d]", path, i)
		compiled, err := format.CompileCondition(scope, condition)
		if err != nil {
			return nil, fmt.Errorf("%s: %q: %w", at, condition, err)
		}
		holds, err := compiled.Holds(variables)
		if holds {
			continue
		}
		message := "is false: " + condition
		if err != nil {
			message = "cannot be evaluated: " + err.Error()
		}
		redacted, _ := secrets.Omit(variables).(map[string]any)
		failures = append(failures, reports.Failure{Path: at, Message: message, Actual: YAML(compiled.Reads(redacted))})
	}
	return failures, nil
}

// anyMap returns m as an untyped value, so that a nil map becomes nil.
func anyMap(m map[string]any) any {
	if m == nil {
		return nil
	}
	return m
}

// callNames returns the names of the expected webhooks, in the same form as in a fixture.
func callNames(groups [][]expectedCall) []any {
	list := []any{}
	for _, group := range groups {
		names := []any{}
		for _, c := range group {
			name := c.Hook
			if c.Optional {
				name += "?"
			}
			if c.Last {
				name += " (last call)"
			}
			names = append(names, name)
		}
		if len(names) == 1 {
			list = append(list, names[0])
		} else {
			list = append(list, names)
		}
	}
	return list
}

// withoutRepetitions shortens a list of webhook names for display: more than three equal names in a
// row become one entry, such as "a (5 times)". It also shortens nested lists.
func withoutRepetitions(list []any) []any {
	const maxRun = 3
	short := []any{}
	for len(list) > 0 {
		n := 1
		for n < len(list) && reflect.DeepEqual(list[n], list[0]) {
			n++
		}
		nested, isNested := list[0].([]any)
		switch {
		case isNested:
			short, n = append(short, withoutRepetitions(nested)), 1
		case n > maxRun:
			short = append(short, fmt.Sprintf("%v (%d times)", list[0], n))
		default:
			short = append(short, list[:n]...)
		}
		list = list[n:]
	}
	return short
}

// inline formats nested lists of names on one line.
func inline(list []any) string {
	parts := make([]string, len(list))
	for i, entry := range list {
		if nested, ok := entry.([]any); ok {
			parts[i] = inline(nested)
		} else {
			parts[i] = fmt.Sprint(entry)
		}
	}
	return "[" + strings.Join(parts, ", ") + "]"
}
