package cases_test

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"

	"gomodules.xyz/jsonpatch/v2"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/cases"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

// TestFirstWrongAnswerIsNeverErased has a webhook whose first answer is wrong. A stale cache can explain only a
// denial, and not if each fifth answer to a real request is wrong too.
func TestFirstWrongAnswerIsNeverErased(t *testing.T) {
	set := func(value string) admission.Response {
		return admission.Patched("", jsonpatch.NewOperation("add", "/data", map[string]any{"a": value}))
	}
	object, allowed, denied := configMap("a"), admission.Allowed(""), admission.Denied("wrong")
	for name, test := range map[string]struct {
		operation, request string
		right, wrong       admission.Response
		isDenial           bool
	}{
		"decision":  {"CREATE", create("a", "allowed"), allowed, denied, true},
		"deletion":  {"DELETE", "setup: [" + object + "], delete: " + object, allowed, denied, true},
		"admission": {"CREATE", create("a", "{denied: wrong}"), denied, allowed, false},
		"message":   {"CREATE", create("a", "{denied: right}"), admission.Denied("right"), denied, false},
		"error":     {"CREATE", create("a", "allowed"), allowed, admission.Errored(500, io.EOF), false},
		"patch":     {"CREATE", create("a", "{object: {data: {a: right}}}"), set("right"), set("wrong"), false},
		"setup": {
			"CREATE", "setup: [" + object + "], patch: " + object + ", merge: {}, expect: {object: {data: {a: right}}}",
			set("right"), set("wrong"), false,
		},
	} {
		wants := map[int64]string{5: "gap", 1000: "gap"}
		if test.isDenial {
			wants = map[int64]string{5: "fail", 1000: "note"}
		}
		for period, want := range wants {
			t.Run(fmt.Sprint(name, " ", period), func(t *testing.T) {
				var reviews atomic.Int64
				review := func(_ context.Context, r admission.Request) admission.Response {
					if r.Name != "a" {
						return allowed
					}
					if *r.DryRun {
						return test.right
					}
					response, count := test.right, reviews.Add(1)
					if count%period == 1 {
						response = test.wrong
					}
					return response.WithWarnings(fmt.Sprint("shard ", count%3)) // no case depends on it
				}
				if got := runWith(t, test.operation, test.request, review); got != want {
					t.Errorf("got a %s, want a %s", got, want)
				}
			})
		}
	}
}

// summaryOf returns gap, note, or else the outcome.
func summaryOf(r cases.Result) string {
	switch {
	case r.Outcome == reports.Pass && strings.Contains(r.Gap.Fix, "cacheWait"):
		return "gap"
	case r.Outcome == reports.Pass && r.StaleDenial != "":
		return "note"
	}
	return string(r.Outcome)
}

// runWith runs a case for a mutating webhook whose program lists ConfigMaps. An earlier case has just written one.
func runWith(t *testing.T, operation, request string, handle admission.HandlerFunc) string {
	t.Parallel()
	manifests := checktest.Configuration{IsMutating: true, Rules: checktest.Rule(operation, "v1", "configmaps")}.String()
	p := checktest.NewProject(t, manifests+checktest.Administrator)
	p.Tables = checktest.Tables(t, "{name: earlier, create: "+configMap("b")+"}, {name: test, "+request+"}")
	p.Handler = checktest.Caching(handle)
	w := checktest.Start(t, p)
	w.Cases.Run(t.Context(), w.Tables.Cases[0])
	return summaryOf(w.Cases.Run(t.Context(), w.Tables.Cases[1]))
}
