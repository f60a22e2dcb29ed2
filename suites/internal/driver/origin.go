package driver

import (
	"path/filepath"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/version"
	baseversion "k8s.io/component-base/version"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// This file decides whether a run has tested an entry of the baseline again. The key alone cannot
// show that: it names no sample, and several commands can have it. So an entry records its origin.
//
// --write-baseline removes an entry that accepts nothing if the run has the command and all items
// of its origin. It removes an entry without an origin only if the key names a case that ran, or
// the gap of an item that was checked. It never removes a sporadic entry. All standard inputs look
// the same, so each pipeline needs its own baseline.

// Scope says what a run has tested, beyond what its result lists.
type Scope struct {
	// WouldFind reports whether the options of the run let it find what a baseline key is about. If
	// not, for example because --focus left it out, the entry stays and gets no note. If WouldFind is
	// nil, a whole run would find each key, and a selection would find no key.
	WouldFind func(r reports.Result, key string) bool
	// Arguments are those of the command on which all its findings depend, such as the file with the
	// objects of a cluster. With other arguments, it counts as another command.
	Arguments []string
	// Items were tested, although the result may not list them as checked.
	Items []reports.Item
}

func (s Scope) wouldFind(r reports.Result, key string) bool {
	if s.WouldFind == nil {
		return !r.Selection.Partial()
	}
	return s.WouldFind(r, key)
}

// command returns the first element of an origin.
func (s Scope) command(r reports.Result) string {
	words := []string{"gatehouse", r.Name}
	if r.Target.Name != "" && r.Target.Name != reports.FakeAPI {
		words = append(words, "--target", r.Target.Name)
	}
	if emulated := emulatedBy(r.Target); emulated != "" {
		words = append(words, "--kubernetes-version", emulated)
	}
	return strings.Join(append(words, s.Arguments...), " ")
}

// emulatedBy returns the older version that a server emulates, or "". fakeapi reports it as its own.
func emulatedBy(t reports.TargetInfo) string {
	own, err := version.ParseMajorMinor(t.Version)
	if err == nil && t.Name == reports.FakeAPI && own.String() != baseversion.DefaultKubeBinaryVersion {
		return own.String()
	}
	return t.EmulatedVersion
}

// originOf returns the origin of an entry that a command adds for some items.
func originOf(command string, items []reports.Item) []string {
	origin := []string{command}
	for _, item := range items {
		if item != (reports.Item{}) {
			origin = append(origin, nameOf(item))
		}
	}
	return origin
}

// itemsOf returns the items without which a run may not show a finding.
func itemsOf(f reports.Finding) []reports.Item {
	if f.Rule == reports.ValidRule().ID { // an object that cannot be installed has no item of its own
		return []reports.Item{FileItem(f.Position.File)}
	}
	return []reports.Item{f.Item, f.Input}
}

// nameOf returns an item as an element of an origin. It names the file, because the files for staging
// and for production have objects with the same names.
func nameOf(item reports.Item) string {
	if item.Position.File == "" || item.Kind == reports.KindFile {
		return item.String()
	}
	return item.String() + " in " + filepath.ToSlash(filepath.Clean(item.Position.File))
}

// tested is what a run has tested.
type tested struct {
	// names has the command and the items, as elements of an origin.
	names sets.Set[string]
	// keys has the keys that say by themselves what they are about.
	keys sets.Set[string]
}

func (s Scope) tested(r reports.Result) tested {
	t := tested{names: sets.New(s.command(r)), keys: sets.New[string]()}
	items := slices.Concat(r.Checked, s.Items)
	for _, c := range r.Cases {
		if c.Outcome.IsExecuted() {
			items = append(items, c.Item())
			t.keys.Insert(c.Keys()...)
		}
	}
	for _, item := range items {
		t.names.Insert(item.String(), nameOf(item), nameOf(FileItem(item.Position.File)))
	}
	for _, item := range r.Checked {
		t.keys.Insert(reports.GapRule().ID + " " + item.String())
	}
	return t
}

// has reports whether the run has tested an entry. People write entries without an origin.
func (t tested) has(e baselineEntry) bool {
	if len(e.Origin) > 0 {
		return t.names.HasAll(e.Origin...)
	}
	return t.keys.Has(e.Key)
}

// describe returns the message of the note for an entry that accepts nothing.
func (t tested) describe(e baselineEntry) string {
	if missing := slices.DeleteFunc(slices.Clone(e.Origin), t.names.Has); len(missing) > 0 {
		return "not tested without " + reports.JoinAnd(missing) + ": " + e.Key
	}
	return "no longer occurs: " + e.Key
}
