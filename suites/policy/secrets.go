package policy

import (
	"errors"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
)

// redactedInvalid returns the errors of the rejected manifests without the values of Secrets. Policies
// and CRDs are installed outside a case, so the runner does not know the Secrets beside them.
func (r *run) redactedInvalid() (all []*manifest.InvalidError) {
	var objects []map[string]any
	for _, m := range r.set.Manifests {
		if secrets.Is(m.Object) {
			objects = append(objects, m.Object)
		}
	}
	redactor := secrets.NewRedactor(objects...)
	for _, invalid := range r.invalid {
		redacted := *invalid
		redacted.Err = errors.New(redactor.ServerText(invalid.Err.Error()))
		all = append(all, &redacted)
	}
	return all
}
