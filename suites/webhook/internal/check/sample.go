package check

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"

	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
)

// Namespace is the namespace for samples that do not specify one. It matches the namespace
// selectors of the webhooks under test.
const Namespace = "gatehouse-check"

// Sample is an object from which inputs are made.
type Sample struct {
	Object Object
	// Name, if not "", replaces the object's name in the keys of findings. The name of a workload's
	// pod contains a hash, which would make the key change.
	Name   string
	Source Source
	// Position is where the author has written the object. It is zero for a generated one.
	Position tree.Position
	// IsFromCase means that one of the user's cases sends the object and checks the response.
	IsFromCase bool
	// FromCase is the id of such a case.
	FromCase string
	// Case is the id of the case that expects the object to be allowed, or denied in a creation, or "".
	Case string
	// User creates the object. The default is [Environment.User].
	User *User
	// Setup are the objects that exist during the steps for the sample, and Namespaces has the
	// metadata that its case gives to the namespaces that it names; see Step.
	Setup, Namespaces []Object
	// Workload is set if Source is WorkloadPod. It is the sample, such as a Deployment, that the
	// pod belongs to.
	Workload *Sample
	// Readers is set if Source is Referenced. It lists the samples whose results depend on this
	// object.
	Readers []Reader

	// unshrunk is set if fields were removed from the object to find a smaller input for a finding.
	// It is the original sample.
	unshrunk *Sample
}

// Source says where a sample comes from.
type Source string

// The sources of samples.
const (
	Admitted    Source = "admitted"     // the author expects it to be allowed
	Denied      Source = "denied"       // a case expects it to be denied
	Builtin     Source = "builtin"      // a plain object of a built-in kind
	FromSchema  Source = "schema"       // the smallest object of a custom resource, which may be invalid
	Converted   Source = "converted"    // an admitted sample in another version of its kind
	WorkloadPod Source = "workload-pod" // a pod of a workload among the admitted samples
	OwnPod      Source = "own-pod"      // a pod of a workload in the manifests
	Updated     Source = "updated"      // a case reaches it by an update, but it cannot be created
	Referenced  Source = "referenced"   // an object in the setup of other samples; see [References]
	Unlisted    Source = "unlisted"     // a kustomization leaves it out; see [Options.Unlisted]
	// Unvaried is a sample whose variations would show nothing: it reaches no webhook, is not allowed
	// alone, or repeats another sample.
	Unvaried Source = "unvaried"
)

// String returns the version, the kind and the name of the sample.
func (s *Sample) String() string {
	prefix, _ := edit.Get(s.Object, "metadata", "generateName").(string)
	name := cmp.Or(s.Name, edit.NameOf(s.Object), prefix+"*")
	return fmt.Sprint(s.Object["apiVersion"], " ", s.Object["kind"], " ", name)
}

// Creation returns the step that creates the sample, for checks that have no input.
func (s *Sample) Creation() Step { return s.Complete(Creation(s.Object)) }

// CreationWith is like Creation, but replaces s.Setup[index] with replacement in the step's setup.
// If replacement is nil, it removes that object from the setup.
func (s *Sample) CreationWith(index int, replacement Object) Step {
	step := s.Creation()
	step.Setup, step.Timing = slices.Clone(s.Setup), Early
	switch uid := edit.UIDOf(s.Setup[index]); {
	case replacement == nil:
		step.Setup = slices.Delete(step.Setup, index, index+1)
	case uid != "": // keep the uid, because owner references contain it
		step.Setup[index] = edit.With(replacement, uid, "metadata", "uid")
	default:
		step.Setup[index] = replacement
	}
	return step
}

// Complete fills in the user, the setup and the namespaces of a step from the sample, unless the
// step sets them itself.
func (s *Sample) Complete(step Step) Step {
	step.User = cmp.Or(step.User, s.User)
	if step.Setup == nil {
		step.Setup = s.Setup
	}
	if step.Namespaces == nil {
		step.Namespaces = s.Namespaces
	}
	step.NeedsSetup = s.Source == Denied && len(step.Setup)+len(step.Namespaces) > 0
	return step
}

// IsVaried reports whether the sample is meant to be allowed, and gets variations.
func (s *Sample) IsVaried() bool {
	return slices.Contains([]Source{Admitted, WorkloadPod, Builtin, FromSchema, Converted, Referenced}, s.Source)
}

// IsGenerated reports whether Gatehouse generated the sample instead of taking it from the user's
// files.
func (s *Sample) IsGenerated() bool {
	return slices.Contains([]Source{Builtin, FromSchema, Converted}, s.Source)
}

// mayBeInvalid reports whether an API server might reject the sample even without webhooks, for
// example because it was generated from a schema or has been shrunk.
func (s *Sample) mayBeInvalid() bool {
	return s.unshrunk != nil || slices.Contains([]Source{Denied, FromSchema, Unvaried, Updated}, s.Source)
}

// GroupBySetup returns the selected samples, in groups with equal setups and namespaces.
func GroupBySetup(samples []*Sample, isSelected func(*Sample) bool) [][]*Sample {
	selected := slices.DeleteFunc(slices.Clone(samples), func(s *Sample) bool { return !isSelected(s) })
	return groupBySetup(selected, (*Sample).Creation)
}

// BySetup returns values in an order in which each setup is stored, and waited for, only once.
func BySetup[T any](values []T, stepOf func(T) Step) []T {
	return slices.Concat(groupBySetup(values, stepOf)...)
}

func groupBySetup[T any](values []T, stepOf func(T) Step) (groups [][]T) {
	for _, value := range values {
		step := stepOf(value)
		hasSameSetup := func(group []T) bool {
			first := stepOf(group[0])
			return reflect.DeepEqual(first.Setup, step.Setup) && reflect.DeepEqual(first.Namespaces, step.Namespaces)
		}
		if i := slices.IndexFunc(groups, hasSameSetup); i >= 0 {
			groups[i] = append(groups[i], value)
		} else {
			groups = append(groups, []T{value})
		}
	}
	return groups
}

// Item returns the entry that represents the sample in a report.
func (s *Sample) Item() reports.Item {
	return reports.Item{Kind: reports.KindSample, Name: s.String(), Position: s.Position}
}

// Origin returns the sample or the case of the user that this sample was made from, or the zero value.
func (s *Sample) Origin() reports.Item {
	switch {
	case s.unshrunk != nil:
		return s.unshrunk.Origin()
	case s.Workload != nil:
		return s.Workload.Origin()
	case len(s.Readers) > 0:
		return s.Readers[0].Sample.Origin()
	case s.IsFromCase:
		return reports.Item{Kind: reports.KindCase, Name: s.FromCase}
	case s.IsGenerated(), s.Source == OwnPod:
		return reports.Item{}
	}
	return s.Item()
}

// PlainUser is a user with few permissions, and ControllerGroup is the group that gives service
// accounts access to the resources of the samples. Steps can impersonate both.
const (
	PlainUser       = "jane@example.com"
	ControllerGroup = "gatehouse:controllers"
)

// Administrator returns a member of system:masters, which many webhooks exempt from validation.
func Administrator() *User { return &User{Username: "admin", Groups: []string{"system:masters"}} }

// ServiceAccount returns the user of a service account, with access to the resources of the samples.
func ServiceAccount(namespace, name string) *User {
	serviceAccount := workloads.ServiceAccount(namespace, name)
	serviceAccount.Groups = append(serviceAccount.Groups, ControllerGroup)
	return serviceAccount
}
