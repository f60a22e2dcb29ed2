package tables

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
)

// This file turns an entry such as {create: bad/, expect: denied} into a case for each object.

// request is a case or a step that takes its objects from a file or a directory.
type request struct {
	verb     string
	path     *tree.Node // nil for all other cases and steps
	samples  []sample
	hasMerge bool
}

// requestOf returns the request of a case or a step, if it has a path for one of the verbs.
func (l *loader) requestOf(n *tree.Node, verbs ...string) request {
	const sampleSize = 64 // bytes
	for _, verb := range verbs {
		if path := n.Get(verb); isLiteral(path) {
			samples := l.samples(path)
			l.dialect.Grow(path, sampleSize*len(samples))
			return request{verb: verb, path: path, samples: samples, hasMerge: n.Get("merge") != nil}
		}
	}
	return request{}
}

// unchanged returns the samples that the request sends as they are in their files.
func (r request) unchanged() []sample {
	if r.hasMerge {
		return nil
	}
	return r.samples
}

func (l *loader) markSent(r request) {
	for _, s := range r.unchanged() {
		l.sent.Insert(s.Object)
	}
}

// file returns the path of the request's file or directory.
func (r request) file() string {
	name, _, _ := strings.Cut(r.path.Text, "#")
	return besideTable(r.path, name)
}

// namesOneObject reports whether the path is FILE#NAME, or a file with one object.
func (r request) namesOneObject() bool {
	return len(r.samples) == 1 && r.samples[0].Position.File == filepath.ToSlash(r.file())
}

// precision orders the paths that lead to one object: DIR, DIR/FILE, DIR/FILE#NAME.
func (r request) precision() int {
	if r.namesOneObject() {
		return len(r.file()) + 1
	}
	return len(r.file())
}

// claims has the highest precision with which a table sends each object unchanged.
type claims map[claim]int

type claim struct {
	verb   string
	object *manifest.Object
}

func (c claims) add(r request) {
	for _, s := range r.unchanged() {
		key := claim{r.verb, s.Object}
		c[key] = max(c[key], r.precision())
	}
}

// hasOwnCase reports whether a more precise path gives a sample of r its own expectation.
func (c claims) hasOwnCase(r request, s sample) bool {
	return !r.hasMerge && c[claim{r.verb, s.Object}] > r.precision()
}

// expandCases returns the cases for the entries of a table. An entry that creates or updates a
// directory, or a file with several objects, gives a case for each object without one of its own.
// A case without a name is named after the object's file.
func (l *loader) expandCases(entries []*tree.Node) (cases []*tree.Node) {
	entries = slices.Clone(entries)
	requests, claimed, names := make([]request, len(entries)), claims{}, sets.New[string]()
	for i, entry := range entries {
		r := l.requestOf(entry, "create", "update")
		requests[i] = r
		l.markSent(r)
		claimed.add(r)
		for _, step := range cmp.Or(entry.Get("steps"), &tree.Node{}).Items {
			if step.Get("expect") != nil { // other steps may only prepare the case
				claimed.add(l.requestOf(step, "create", "update"))
			}
		}
		if r.namesOneObject() {
			entries[i] = withName(entry, r.samples[0].name)
		}
		if name := entries[i].Get("name"); name != nil {
			names.Insert(name.Text)
		}
	}
	for i, r := range requests {
		if r.path == nil || r.namesOneObject() {
			cases = append(cases, entries[i])
		} else {
			cases = append(cases, l.casesOf(entries[i], r, claimed, names)...)
		}
	}
	return cases
}

// casesOf returns a case for each object of an entry that needs one. It adds their names to names.
func (l *loader) casesOf(entry *tree.Node, r request, claimed claims, names sets.Set[string]) (cases []*tree.Node) {
	for _, s := range r.samples {
		if claimed.hasOwnCase(r, s) || l.sentByTables.Has(s.Object) {
			continue
		}
		one := &tree.Node{Kind: tree.Map, Pos: s.Position, Fields: entry.Fields}
		one = one.With(r.verb, tree.Place(s.value(), one))
		if !l.dialect.Grow(r.path, one.Size()) {
			return nil
		}
		name := s.name
		if names.Has(name) {
			name = asCaseName(r.path.Text + "-" + name)
		}
		names.Insert(name)
		cases = append(cases, withName(one, name))
	}
	return cases
}

// withName returns the case with its field name set, unless it already has a name.
func withName(entry *tree.Node, name string) *tree.Node {
	if entry.Get("name") != nil {
		return entry
	}
	return entry.With("name", tree.Place(tree.FromAny(name), entry))
}
