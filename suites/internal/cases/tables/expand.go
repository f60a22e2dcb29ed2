package tables

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
)

// This file turns an entry such as {create: bad/, expect: denied} into a case for each object.

// request is a case or a step that takes its objects from a file or a directory.
type request struct {
	verb     string
	path     *tree.Node // nil for all other cases and steps
	samples  []sample
	hasMerge bool
	// isRejected means that the request is expected to fail.
	isRejected bool
	// circumstances identifies the other fields that make it a different request, such as the user.
	circumstances [sha256.Size]byte
}

// requestOf returns the request of a case or a step, if it has a path for one of the verbs.
func (l *loader) requestOf(n *tree.Node, verbs ...string) request {
	const sampleSize = 64 // bytes
	for _, verb := range verbs {
		if path := n.Get(verb); isLiteral(path) {
			samples := l.samples(path)
			l.dialect.Grow(path, sampleSize*len(samples))
			return request{
				verb: verb, path: path, samples: samples, hasMerge: n.Get("merge") != nil,
				isRejected: expectsRejection(n), circumstances: circumstancesOf(n),
			}
		}
	}
	return request{}
}

// circumstancesOf returns request.circumstances for a table, a case, or a case and its step.
func circumstancesOf(nodes ...*tree.Node) [sha256.Size]byte {
	var text []byte
	for _, name := range []string{"user", "namespace", "setup", "subresource", "manifests", "bind"} {
		for _, n := range nodes {
			if field := n.Get(name); field != nil {
				text = fmt.Appendln(text, name, field.Any())
			}
		}
	}
	return sha256.Sum256(text)
}

// unchanged returns the samples that the request sends as they are in their files.
func (r request) unchanged() []sample {
	if r.hasMerge {
		return nil
	}
	return r.samples
}

// folderCase is the case that a directory such as denied/ has for one of its objects.
type folderCase struct {
	object     *manifest.Object
	isRejected bool
}

// replaceFolderCases records the cases of directories that a request of a table replaces. It must be
// the same request: a plain creation. If the whole table has a namespace, a setup or manifests, the
// objects may need these, or be exempt because of them. So the expectation must then be the same too.
func (l *loader) replaceFolderCases(table *tree.Node, r request) {
	if r.verb != "create" || r.circumstances != circumstancesOf() {
		return
	}
	isPlain := circumstancesOf(table) == circumstancesOf()
	for _, s := range r.unchanged() {
		l.sent.Insert(folderCase{s.Object, r.isRejected})
		if isPlain {
			l.sent.Insert(folderCase{s.Object, !r.isRejected})
		}
	}
}

// expectsRejection reports whether a case or a step expects its request to fail.
func expectsRejection(n *tree.Node) bool {
	expect := n.Get("expect")
	return expect != nil && slices.ContainsFunc([]string{"denied", "invalid", "error"}, func(name string) bool {
		return expect.Text == name || expect.Get(name) != nil
	})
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

// precision orders the paths that lead to one object by their length: DIR, DIR/FILE, DIR/FILE#NAME.
func (r request) precision() int {
	if r.namesOneObject() {
		return len(r.file()) + 1
	}
	return len(r.file())
}

// claims has the highest precision with which a table sends each object unchanged.
type claims map[claim]int

type claim struct {
	verb          string
	object        *manifest.Object
	circumstances [sha256.Size]byte
}

func (c claims) add(r request) {
	for _, s := range r.unchanged() {
		key := claim{r.verb, s.Object, r.circumstances}
		c[key] = max(c[key], r.precision())
	}
}

// hasOwnCase reports whether a more precise path gives a sample of r its own expectation.
func (c claims) hasOwnCase(r request, s sample) bool {
	return !r.hasMerge && c[claim{r.verb, s.Object, r.circumstances}] > r.precision()
}

// expandCases returns the cases for the entries of a table. An entry that creates or updates a
// directory, or a file with several objects, gives a case for each object without one of its own.
// A case without a name is named after the object's file.
func (l *loader) expandCases(table *tree.Node) (cases []*tree.Node) {
	entries := slices.Clone(table.Get("cases").Items)
	requests, claimed, names := make([]request, len(entries)), claims{}, caseNames{}
	for i, entry := range entries {
		r := l.requestOf(entry, "create", "update")
		requests[i] = r
		for _, own := range []request{r, l.firstStepOf(entry)} {
			l.replaceFolderCases(table, own)
			claimed.add(own)
		}
		if r.namesOneObject() {
			entries[i] = withName(entry, r.samples[0].name)
		}
		if name := entries[i].Get("name"); name != nil {
			names[format.KeyOf(name.Text)] = 1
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

// firstStepOf returns the request of the first step of a case, if it has an expectation. Without
// one, it may only prepare the case. Later steps depend on it, as on a setup.
func (l *loader) firstStepOf(entry *tree.Node) request {
	steps := entry.Get("steps")
	if steps == nil || len(steps.Items) == 0 || steps.Items[0].Get("expect") == nil {
		return request{}
	}
	r := l.requestOf(steps.Items[0], "create", "update")
	r.circumstances = circumstancesOf(entry, steps.Items[0])
	return r
}

// caseNames counts how often each name was wanted in a table.
type caseNames map[string]int

// take returns wanted, or the first free name of wanted-2, wanted-3 and so on.
func (n caseNames) take(wanted string) string {
	name := wanted
	for n[name] > 0 {
		n[wanted]++
		name = fmt.Sprint(wanted, "-", n[wanted])
	}
	n[name] = 1
	return name
}

// casesOf returns a case for each object of an entry that needs one.
func (l *loader) casesOf(entry *tree.Node, r request, claimed claims, names caseNames) (cases []*tree.Node) {
	for _, s := range r.samples {
		if claimed.hasOwnCase(r, s) || l.sentByTables.Has(folderCase{s.Object, r.isRejected}) {
			continue
		}
		one := &tree.Node{Kind: tree.Map, Pos: s.Position, Fields: entry.Fields}
		one = one.With(r.verb, tree.Place(s.asRequest(entry).value(), one))
		if !l.dialect.Grow(r.path, one.Size()) {
			return nil
		}
		cases = append(cases, withName(one, names.take(s.name)))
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
