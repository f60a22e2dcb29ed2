package cases

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// This file finds a webhook that answers the same request in different ways. A slow cache is no excuse for
// its failures.

// isFlaky sends a request several times as a dry run. It reports whether a webhook fails, or its answers vary.
func (c *caseRun) isFlaky(ctx context.Context, request runner.Request) bool {
	const repetitions = 20
	if request.Stores {
		request.Request = asDryRun(request.Request)
	}
	var answers []answer
	for range repetitions {
		r := newResult(request)
		c.runner.sender.SendForCase(ctx, r, &request.Request)
		if r.Broken != nil {
			return true
		}
		if r.HasReached() {
			answers = append(answers, answerOf(r))
		}
	}
	return vary(answers)
}

func asDryRun(request client.Request) client.Request {
	query := url.Values{}
	maps.Copy(query, request.Query)
	query.Set("dryRun", metav1.DryRunAll)
	request.Query = query
	if request.Method == http.MethodDelete && len(request.Body) > 0 { // the API server then ignores the query
		var options Object
		_ = json.Unmarshal(request.Body, &options) // the runner has encoded it
		request.Body, _ = json.Marshal(edit.With(options, []any{metav1.DryRunAll}, "dryRun"))
	}
	return request
}

// answer has each decision, warning and patched value of the webhooks for one request.
type answer map[answerPart]string

type answerPart struct{ webhook, name string }

func answerOf(r *check.Result) answer {
	parts := answer{}
	for _, c := range r.Calls {
		if c.Webhook.IsConversion { // the API server also calls it for its own cache
			continue
		}
		set := func(name string, value any) { parts[answerPart{titleOf(c.Webhook), name}] = fmt.Sprint(value) }
		if c.Denies() {
			set(fmt.Sprint("denial ", c.RawStatus().Code), c.RawReason())
		}
		for i, warning := range c.Response.Warnings {
			set(fmt.Sprint("warning ", i), warning)
		}
		for _, change := range c.Changes() {
			values := Object{change.Path.String(): change.New}
			for _, leaf := range edit.Leaves(values) {
				set(leaf.String(), leaf.Get(values))
			}
		}
	}
	return parts
}

// vary reports whether only some answers have a part, or a part changes and then changes back. A time or a
// token changes too, but never back.
func vary(answers []answer) bool {
	histories := map[answerPart][]string{}
	for _, a := range answers {
		for part, value := range a {
			histories[part] = append(histories[part], value)
		}
	}
	for _, values := range histories {
		if len(values) < len(answers) || sets.New(values...).Len() < len(slices.Compact(values)) {
			return true
		}
	}
	return false
}
