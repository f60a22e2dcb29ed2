package cases_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	"gomodules.xyz/jsonpatch/v2"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

// TestOnlyASteadyAnswerOutweighsAMismatch has a webhook whose first answer is wrong. A slow cache can explain
// that, but not if each tenth answer to a real request is wrong too.
func TestOnlyASteadyAnswerOutweighsAMismatch(t *testing.T) {
	set := func(value string) admission.Response {
		return admission.Patched("", jsonpatch.NewOperation("add", "/data", map[string]any{"a": value}))
	}
	object, allowed, denied := configMap("a"), admission.Allowed(""), admission.Denied("wrong")
	for name, test := range map[string]struct {
		operation, request string
		right, wrong       admission.Response
	}{
		"decision": {"CREATE", create("a", "allowed"), allowed, denied},
		"message":  {"CREATE", create("a", "{denied: right}"), admission.Denied("right"), denied},
		"patch":    {"CREATE", create("a", "{object: {data: {a: right}}}"), set("right"), set("wrong")},
		"setup": {
			"CREATE", "setup: [" + object + "], patch: " + object + ", merge: {}, expect: {object: {data: {a: right}}}",
			set("right"), set("wrong"),
		},
		"deletion": {"DELETE", "setup: [" + object + "], delete: " + object, allowed, denied},
	} {
		for period, want := range map[int64]reports.Outcome{10: reports.Fail, 1000: reports.Pass} {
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
					t.Errorf("got the outcome %s, want %s", got, want)
				}
			})
		}
	}
}

// runWith runs a case for a mutating webhook whose program lists ConfigMaps. An earlier case has just written one.
func runWith(
	t *testing.T, operation, request string, handle admission.HandlerFunc,
) reports.Outcome {
	t.Parallel()
	manifests := checktest.Configuration{IsMutating: true, Rules: checktest.Rule(operation, "v1", "configmaps")}.String()
	p := checktest.NewProject(t, manifests+checktest.Administrator)
	p.Tables = checktest.Tables(t, "{name: earlier, create: "+configMap("b")+"}, {name: test, "+request+"}")
	p.Handler = checktest.Caching(handle)
	w := checktest.Start(t, p)
	w.Cases.Run(t.Context(), w.Tables.Cases[0])
	return w.Cases.Run(t.Context(), w.Tables.Cases[1]).Outcome
}
