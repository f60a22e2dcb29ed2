package sender

import (
	"context"
	"net/http"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// WithoutDefaults returns a copy of a result without the fields that the API server sets by
// default, so that a finding shows a short object. It keeps the fields of the input, because
// the finding may be about one whose value is the default.
func (s *Sender) WithoutDefaults(ctx context.Context, r check.Result, in check.Input) *check.Result {
	var written Object
	if in.Sample != nil {
		written = in.Object()
	} else if r.Verb == check.Get {
		written = r.Old
	}
	shown := &r.Old
	if r.Verb == check.Create {
		shown = &r.Body
	}
	if *shown == nil || s.api.ResourceOf(*shown) == nil || s.program.RestartError() != nil {
		return &r
	}
	s.storage.removeObject(ctx)
	complete := func(object Object) Object {
		path := s.api.ResourceOf(object).CollectionPath(object) + "?dryRun=All"
		return s.api.Do(ctx, http.MethodPost, path, check.AsInCluster(object)).Fields()
	}
	want, schema := complete(*shown), s.api.SchemaOf(*shown)
	chosen := edit.Diff(schema, want, complete(*shown)) // such as the uid
	chosen = append(chosen, edit.Change{Path: edit.Path{"metadata", "managedFields"}},
		edit.Change{Path: edit.Path{"metadata", "creationTimestamp"}})
	original := *shown
	*shown = edit.Shrink(original, func(smaller Object, removed edit.Path) bool {
		isStatus := removed[0] == "status" && !edit.IsZero(removed.Get(original)) // a creation ignores it
		if want == nil || isStatus || removed.Get(written) != nil {
			return false
		}
		got := complete(smaller)
		return got != nil && len(edit.Except(edit.Diff(schema, want, got), chosen)) == 0
	})
	if r.Verb == check.Patch && r.Subresource != "scale" { // the patch must not seem to add the defaults
		r.Body = edit.MergePatch(r.Old, edit.Between(original, edit.Merged(original, r.Body)).Apply(r.Old))
	}
	return &r
}
