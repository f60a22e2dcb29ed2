package faulty

import (
	_ "embed"
	"fmt"
	"net/http"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admission/v1"

	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/config"
)

// Webhook is a test webhook. It is either correct or has one fault.
type Webhook struct {
	// Rule is the id of the rule that the webhook breaks. It is empty for the correct webhook.
	Rule string
	// Name describes the fault; it reads like "a webhook that <Name>".
	Name string
	// Handler returns the webhook's handler; nil means the correct one.
	Handler func(webhook.Environment) http.Handler
	// Manifests are changes to the manifests of the correct webhook.
	Manifests []Edit
	// SecretCertificate is a certificate to add to the manifests in a Secret; nil means no Secret.
	SecretCertificate *Certificate
	// Setup are objects for samples.setup, or "".
	Setup string
	// Admitted are changes to the sample objects that must be admitted.
	Admitted []Edit
	// Rejected are changes to the sample objects that must be rejected.
	Rejected []Edit
	// User is samples.user, or nil.
	User *config.User
	// ServerCertificate is the server's certificate if the webhook is checked at a URL. It is nil
	// for webhooks that Gatehouse starts.
	ServerCertificate *Certificate
	// NeedsProcess reports whether the webhook must run in a process of its own.
	NeedsProcess bool
	// Serve runs the webhook's server in its process; nil means the correct way.
	Serve func(Server) error
}

// Edit is a change to a text in which Old occurs exactly once.
type Edit struct{ Old, New string }

//go:embed manifests.yaml
var manifests string

//go:embed admitted.yaml
var admittedSamples string

//go:embed rejected.yaml
var rejectedSamples string

// Files returns the manifests and sample objects of the webhook, by file name.
func (w Webhook) Files() (map[string]string, error) {
	files := map[string]string{"setup.yaml": w.Setup}
	for _, file := range []struct {
		name, text string
		edits      []Edit
	}{
		{"manifests.yaml", manifests, slices.Concat(w.Manifests, secretEdits(w.SecretCertificate))},
		{"admitted.yaml", admittedSamples, w.Admitted},
		{"rejected.yaml", rejectedSamples, w.Rejected},
	} {
		text := file.text
		for _, edit := range file.edits {
			if strings.Count(text, edit.Old) != 1 {
				return nil, fmt.Errorf("webhook %q: %q appears %d times in %s, want once", w.Name, edit.Old,
					strings.Count(text, edit.Old), file.name)
			}
			text = strings.Replace(text, edit.Old, edit.New, 1)
		}
		files[file.name] = text
	}
	return files, nil
}

func (w Webhook) handler(e webhook.Environment) http.Handler {
	if w.Handler == nil {
		return newCorrectHandler(e)
	}
	return w.Handler(e)
}

// NewHandler returns the webhook's handler. It has the type that webhook.Options needs.
func (w Webhook) NewHandler(e webhook.Environment) (http.Handler, error) { return w.handler(e), nil }

// Correct returns a webhook that follows all rules.
func Correct() Webhook { return Webhook{Name: "correct"} }

// All returns the faulty webhooks. Each of them breaks exactly one rule.
func All() []Webhook {
	return slices.Concat(endpointFaults(), certificateFaults(), responseFaults(), requestFaults(), denialFaults(),
		setupFaults(), templateFaults(), otherFaults(), mutatingFaults(), overwriteFaults(), sideEffectFaults(),
		processFaults(), manifestFaults(), fixableFaults(false))
}

// handlerWith returns a handler with a different decision function than the correct one.
func handlerWith(decide decideFunc) func(webhook.Environment) http.Handler {
	return func(webhook.Environment) http.Handler { return newHandler(decide) }
}

// handlerWithChange returns a handler that changes the responses of the correct webhook.
func handlerWithChange(change func(*request, *admissionv1.AdmissionResponse)) func(webhook.Environment) http.Handler {
	return handlerWith(func(q *request) *admissionv1.AdmissionResponse {
		response := correctResponse(q)
		change(q, response)
		return response
	})
}

// intercept returns a handler that calls handle for each request. handle can call next to let the
// correct webhook answer.
func intercept(
	handle func(w http.ResponseWriter, r *http.Request, next http.Handler),
) func(webhook.Environment) http.Handler {
	return func(webhook.Environment) http.Handler {
		next := newHandler(correctResponse)
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { handle(w, r, next) })
	}
}

// handlerThatPanics returns a handler that panics for some requests, like a webhook with a nil
// pointer error.
func handlerThatPanics(on func(*request) bool) func(webhook.Environment) http.Handler {
	return handlerWithChange(func(q *request, _ *admissionv1.AdmissionResponse) {
		if on(q) {
			panic(http.ErrAbortHandler) // panics with this value are not logged
		}
	})
}
