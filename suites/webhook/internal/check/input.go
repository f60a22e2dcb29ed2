package check

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
)

// Input is a sample with edits.
type Input struct {
	Sample *Sample
	Edits  edit.Edits
	// IsFromDenied means that the edits copy their values from an object that a case expects to be
	// denied.
	IsFromDenied bool
	// IsBatch means that the input combines unrelated edits, possibly hundreds, to save requests.
	IsBatch bool
}

// Object returns the edited sample.
func (in Input) Object() Object { return in.Edits.Apply(in.Sample.Object) }

// IsEdited reports whether the input differs from its sample.
func (in Input) IsEdited() bool { return len(in.Edits) > 0 }

// IsMoved reports whether the input has another name or namespace than its sample.
func (in Input) IsMoved() bool {
	return in.Edits.Touch("metadata", "name") || in.Edits.Touch("metadata", "namespace")
}

// OnlyOmits reports whether all edits of the input remove a field, or give it an object without fields.
func (in Input) OnlyOmits() bool {
	return !slices.ContainsFunc(in.Edits, func(e edit.Edit) bool {
		fields, isObject := e.Value.(Object)
		return e.Op != edit.Remove && !(isObject && len(fields) == 0)
	})
}

// String describes the input, without the values of a Secret.
func (in Input) String() string {
	if in.IsBatch {
		return fmt.Sprintf("%s with %d more fields", in.Sample, len(in.Edits))
	}
	edits := slices.Clone(in.Edits)
	for i, e := range edits {
		if secrets.Is(in.Sample.Object) {
			edits[i].Value = secrets.OmitAt(e.Path, e.Value)
		}
	}
	return strings.TrimSpace(in.Sample.String() + " " + edits.String())
}

// ApplyTo applies the edits of the input to stored, the sample as it was stored after admission.
// Edits that come from a denied pod replace whole lists, such as the containers. ApplyTo reduces
// them to the fields that differ, because an update must keep what admission added to the list
// items.
func (in Input) ApplyTo(stored Object) Object {
	if in.IsFromDenied && stored["kind"] == "Pod" {
		return edit.Between(in.Sample.Object, in.Object()).Apply(stored)
	}
	return in.Edits.Apply(stored)
}
