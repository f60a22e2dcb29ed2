package samples

import (
	"reflect"
	"slices"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
)

// Set has the samples of a webhook.
type Set struct {
	// Usable are the samples that the checks send: the author's, those of the cases, and generated
	// ones.
	Usable []*check.Sample
	// Written has each of the author's samples, in their order.
	Written []Written
	// Unlisted has copies of the project's unlisted samples. Their Role is Usable if they are sent.
	Unlisted []Written
	// Unserved lists the kind and the name of each object that was left out of a setup, because the
	// API server does not serve its kind.
	Unserved []string
	// Unvaried lists the ids of the cases with an allowed patch whose result is not a sample, because
	// only the API server knows it.
	Unvaried []string

	namespaces namespaces
}

// Written is a sample of the author, and what the run does with it.
type Written struct {
	*check.Sample
	Role Role
	// Rejection says why the run leaves the sample out, or is nil.
	Rejection error
	// EarlyRejection is set if the sample is only accepted after a later sample was created. It is
	// the message with which the sample was first rejected.
	EarlyRejection string
	// IsInvalid means that the API server has rejected a usable sample. A check reports that.
	IsInvalid bool
}

// Role says what a run does with a sample of the author.
type Role int

const (
	// Usable means that the checks send the sample.
	Usable Role = iota
	// OnlySetup means that no webhook matches the sample's kind. The object is only created,
	// because other samples need it.
	OnlySetup
	// Unmatched is like OnlySetup, but no other sample needs the object.
	Unmatched
	// Rejected means that the API server does not accept the object, so the run leaves it out.
	Rejected
	// Foreign means that the object belongs to another project, so the run leaves it out: the API
	// server does not serve its group, and no webhook rule names it.
	Foreign
	// Stray means that the run leaves out an object that merely lies in a directory of samples.
	Stray
)

// Sent returns the usable ones among some samples.
func Sent(all []Written) (sent []*check.Sample) {
	for _, s := range all {
		if s.Role == Usable {
			sent = append(sent, s.Sample)
		}
	}
	return sent
}

// Unprepared returns a Set in which only Written and Unlisted are filled in, for a run that sends no samples.
func Unprepared(p *project.Project) (set Set) {
	for _, sample := range p.Written {
		set.Written = append(set.Written, Written{Sample: sample})
	}
	for _, sample := range p.Unlisted {
		set.Unlisted = append(set.Unlisted, Written{Sample: sample})
	}
	return set
}

// Namespace returns the Namespace with a name, with the labels that it has for the samples.
func (s Set) Namespace(name string) Object { return s.namespaces.get(name) }

// NamespaceFor is like Namespace, but adds the labels and annotations that the case of a sample sets.
func (s Set) NamespaceFor(sample *check.Sample, name string) Object {
	return asLabeledFor(sample, s.Namespace(name))
}

// asLabeledFor returns a Namespace as it is during the steps for a sample.
func asLabeledFor(sample *check.Sample, namespace Object) Object {
	if i := slices.IndexFunc(sample.Namespaces, edit.IsSameAs(namespace)); i >= 0 {
		return edit.Merged(namespace, sample.Namespaces[i])
	}
	return namespace
}

// AsSample returns the author's sample from which an object in the setup of another sample was created,
// without defaults and mutations. It returns any other object itself, also one that a check has changed.
func (s Set) AsSample(object Object) Object {
	var written, setups []Object
	for _, sample := range s.Written {
		written, setups = append(written, sample.Object), append(setups, sample.Setup...)
	}
	if !slices.ContainsFunc(setups, func(other Object) bool { return reflect.DeepEqual(other, object) }) {
		return object
	}
	return originalOf(object, written)
}

// originalOf returns the original from which a setup object was created. If originals does not
// contain it, originalOf returns the object itself.
func originalOf(object Object, originals []Object) Object {
	for _, original := range originals {
		if edit.IsSameAs(object)(original) && original["apiVersion"] == object["apiVersion"] {
			return original
		}
	}
	return object
}

// namespaces has the Namespaces of the samples by their names.
type namespaces map[string]Object

func (n namespaces) get(name string) Object {
	if known := n[name]; known != nil {
		return known
	}
	return edit.NewNamespace(name, nil)
}
