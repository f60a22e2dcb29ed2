package crash

import (
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// classify finds the call that ended the request, and sets r.Denial or r.Broken. It leaves the
// validation of responses to the API server, whose error message names the webhook.
func classify(r *check.Result) {
	for _, c := range slices.Backward(r.Calls) {
		if c.Webhook.IsConversion {
			continue
		}
		name := fmt.Sprintf("webhook %q", c.Webhook.Name)
		problem := c.Problem()
		switch {
		case problem != "":
		case c.Crash != "":
			problem = c.Crash
		case strings.Contains(r.Message, name+" denied the request"):
			if !c.Response.Allowed {
				r.Denial = c
			}
		case strings.Contains(r.Message, name) && !meansNamesake(r, c):
			_, reason, _ := strings.Cut(strings.ReplaceAll(r.Message, string(c.Request.UID), "UID"), name)
			problem = "the API server rejects the response: " + strings.TrimLeft(reason, ": ")
		}
		if problem != "" {
			r.Denial, r.Broken, r.Problem = nil, c, problem
			return
		}
	}
}

// meansNamesake reports whether an error that names the webhook of a call is about another webhook
// with the same name. Names are unique only within a configuration, which the errors of API servers
// do not mention.
func meansNamesake(r *check.Result, c *check.Call) bool {
	return looksValid(c) && slices.ContainsFunc(r.Calls, func(other *check.Call) bool {
		return other.Webhook.Name == c.Webhook.Name && !looksValid(other)
	})
}

// looksValid reports whether a response has the fields that API servers require.
func looksValid(c *check.Call) bool {
	var sent, received metav1.TypeMeta
	_ = utiljson.Unmarshal(c.Review, &sent)   // the API server has encoded it
	_ = utiljson.Unmarshal(c.Body, &received) // an invalid body leaves received empty
	hasPatch := len(c.Response.Patch) > 0
	return c.Problem() == "" && sent == received && c.Response.UID == c.Request.UID &&
		hasPatch == (c.Response.PatchType != nil) && (c.Webhook.Mutating || !hasPatch)
}
