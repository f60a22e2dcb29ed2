package scaffold

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/generate"
)

// This file looks for what one variation of a sample cannot show: limits far from its values, and rules
// about two fields.

// explore sends further requests for the findings so far.
func (s *searcher) explore() {
	const rounds, inputsPerMode = 2, 20
	s.reduceAll()
	varied := sets.New[string]()
	for range rounds {
		counts := map[string]int{}
		for _, f := range inSetupOrder(distinct(s.findings)) {
			if s.choosesMode(f) && !varied.Has(f.id()) && counts[f.kind()] < s.limit/inputsPerMode {
				varied.Insert(f.id())
				counts[f.kind()]++
				if allowed := s.vary(f.example); f.class == denies && allowed != nil {
					s.repaired[f.id()] = *allowed
					s.vary(*allowed)
				}
			}
		}
		s.reduceAll()
	}
}

func inSetupOrder(all []finding) []finding {
	return check.BySetup(all, func(f finding) check.Step { return f.Sample.Creation() })
}

// maxDepth is the largest number of names in the path of a field that its sample lacks, if the search
// sets it alone. Deeper ones mostly belong to the types of Kubernetes that a CRD embeds.
const maxDepth = 3

// choosesMode reports whether a finding comes from a value that may select other rules of the webhook.
// That is one of an enumeration, a boolean, or any value that gets an object a new default.
func (s *searcher) choosesMode(f finding) bool {
	if f.verb != check.Create || !f.IsEdited() || f.class > warns {
		return false
	}
	last := f.Edits[len(f.Edits)-1]
	value := last.Subject().Get(f.Object())
	_, isBoolean := value.(bool)
	isListed := len(s.schemaAt(f.example, last.Subject()).Enum) > 0
	return value != nil && (isBoolean || isListed || (f.class == changes && !edit.IsZero(value)))
}

func (s *searcher) schemaAt(e example, path edit.Path) *edit.Schema {
	return edit.SchemaAt(s.webhook.SchemaOf(e.Sample.Object), path)
}

// vary creates the object of an example with each of the most useful further edits. It returns the first
// that is allowed, or nil.
func (s *searcher) vary(e example) (allowed *example) {
	object, schema := e.Object(), s.webhook.SchemaOf(e.Sample.Object)
	var added []edit.Edits
	for _, addition := range slices.Concat(generate.Additions(object, schema)...) {
		if len(addition.Field.Field()) <= maxDepth {
			added = append(added, edit.Edits{addition.Edit})
		}
	}
	first := func(count int, all []edit.Edits) []edit.Edits {
		all = slices.DeleteFunc(all, func(edits edit.Edits) bool {
			return edits.Touch("status") || edits.Touch("metadata") || e.Edits.Touch(edits[0].Subject()...)
		})
		return all[:min(len(all), count)]
	}
	for _, edits := range slices.Concat(first(s.limit/3, added), first(s.limit/5, generate.Variations(object, schema))) {
		further := e
		further.Edits = slices.Concat(e.Edits, edits)
		if s.try(further).Allowed() && allowed == nil {
			allowed = &further
		}
	}
	return allowed
}

// tryExtremes gives slightly larger, very small and very large values to the fields of the samples, and to
// those that variations have added.
func (s *searcher) tryExtremes() {
	tried, counts := sets.New[string](), map[string]int{}
	try := func(e example, path edit.Path) {
		value := path.Get(e.Object())
		id := fmt.Sprintf("%s %s %T", e.kind(), path.Field(), value) // a list has the field of its items
		extremes := edit.Extremes(value, s.schemaAt(e, path))
		if !isContent(path) || tried.Has(id) || extremes == nil || counts[e.kind()] == s.limit {
			return
		}
		tried.Insert(id)
		counts[e.kind()]++
		next := e.with(edit.With(e.Object(), edit.Next(value), path...))
		if s.try(next).Allowed() {
			s.created = append(s.created, next)
		} else if edit.HasLength(value) { // a much longer one would not show a limit either
			return
		}
		for _, extreme := range extremes {
			s.try(e.with(edit.With(e.Object(), extreme, path...)))
		}
	}
	for _, sample := range s.samples {
		for _, leaf := range edit.Leaves(sample.Object) {
			if s.bases[sample].Allowed() {
				try(example{Input: check.Input{Sample: sample}}, leaf)
				try(example{Input: check.Input{Sample: sample}}, leaf.OutsideLists())
			}
		}
	}
	for _, e := range s.allowed {
		if field := e.Edits[0].Subject(); len(field.Field()) <= maxDepth {
			try(e, field)
		}
	}
}

// isContent reports whether a field is one that users set, apart from the identity of the object.
func isContent(path edit.Path) bool {
	if path[0] == "metadata" {
		return len(path) > 1 && (path[1] == "labels" || path[1] == "annotations")
	}
	return !slices.Contains([]string{"apiVersion", "kind", "status"}, path[0])
}

// reduceAll finds examples with fewer edits for the distinct traits.
func (s *searcher) reduceAll() {
	for _, f := range inSetupOrder(distinct(s.findings)) {
		for size := len(f.Edits) / 2; size > 0; size /= 2 {
			for end := len(f.Edits); end > 0 && len(f.Edits) > size; end -= size {
				fewer := f.example
				fewer.Edits = slices.Delete(slices.Clone(f.Edits), max(end-size, 0), end)
				if slices.ContainsFunc(s.observe(fewer, s.send(fewer)), f.isLike) {
					f.example = fewer
				}
			}
		}
	}
}
