package samples

import (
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
	// Moved are the namespaces whose samples are in another one, which has the labels of their
	// case.
	Moved []string
	// Unserved has the kind and the name of each object that a setup lacks, because the API server
	// does not serve its kind.
	Unserved []string

	namespaces namespaces
}

// Written is a sample of the author, and what the run does with it.
type Written struct {
	*check.Sample
	Role Role
	// Rejection says why the role is Rejected.
	Rejection error
	// EarlyRejection says why the object was rejected until a later sample existed, or is "".
	EarlyRejection string
	// IsInvalid means that the API server has rejected a usable sample. A check reports that.
	IsInvalid bool
}

// Role says what a run does with a sample of the author.
type Role int

const (
	// Usable means that the checks send the sample.
	Usable Role = iota
	// OnlySetup means that no webhook gets its kind. The object exists for the other samples.
	OnlySetup
	// Rejected means that the API server does not accept the object, so the run leaves it out.
	Rejected
)

// Unprepared returns the set of a run that sends no samples. It has only Written.
func Unprepared(p *project.Project) (set Set) {
	for _, sample := range p.Written {
		set.Written = append(set.Written, Written{Sample: sample})
	}
	return set
}

// Namespace returns the Namespace with a name, with the labels that it has for the samples.
func (s Set) Namespace(name string) Object { return s.namespaces.get(name) }

// AsSample returns an object of a setup as the author has written it.
func (s Set) AsSample(object Object) Object {
	for _, sample := range s.Written {
		if edit.IsSameAs(object)(sample.Object) && sample.Object["apiVersion"] == object["apiVersion"] {
			return sample.Object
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
