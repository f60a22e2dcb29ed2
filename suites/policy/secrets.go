package policy

import (
	"errors"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
)

// redactedInvalid returns the errors for the rejected manifests, with the values of Secrets
// redacted. The runner redacts only within a case, and policies and CRDs are installed before the
// cases.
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
