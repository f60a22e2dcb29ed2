// Package olm turns a ClusterServiceVersion into the objects that the Operator Lifecycle Manager
// (OLM) creates for it: Deployments, service accounts with their roles, and for each webhook its
// Service and its configuration. Call [Expand].
//
// The operator is installed for all namespaces. If it does not support that, it is installed for all
// but kube-system.
package olm

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

type object = edit.Object

// serviceVersion is a ClusterServiceVersion.
type serviceVersion struct {
	Spec      specification
	webhooks  []definition
	source    manifest.Object
	namespace string
}

// specification has the fields that decide what OLM installs.
type specification struct {
	InstallModes []installMode `json:"installModes"`
	Install      struct {
		Spec struct {
			Deployments        []deployment `json:"deployments"`
			Permissions        []permission `json:"permissions"`
			ClusterPermissions []permission `json:"clusterPermissions"`
		} `json:"spec"`
	} `json:"install"`
	Webhooks []any `json:"webhookdefinitions"`
}

type installMode struct {
	Type      string `json:"type"`
	Supported bool   `json:"supported"`
}

// IsServiceVersion reports whether an object is a ClusterServiceVersion.
func IsServiceVersion(o manifest.Object) bool {
	return o.ID().GroupKind.String() == "ClusterServiceVersion.operators.coreos.com"
}

// Expand returns the objects, followed by those that OLM creates for each ClusterServiceVersion among
// them. These have their positions in the ClusterServiceVersion. Expand adds no object that is already
// there, as in a dump of a cluster. It writes each conversion webhook into its CRDs.
func Expand(objects []manifest.Object) ([]manifest.Object, error) {
	expanded := slices.Clone(objects)
	for _, o := range objects {
		if !IsServiceVersion(o) {
			continue
		}
		csv := serviceVersion{source: o, namespace: cmp.Or(o.GetNamespace(), "operators")}
		if err := csv.decode(o.Object["spec"], place{"spec"}, &csv.Spec); err != nil {
			return nil, err
		}
		if err := csv.readWebhooks(); err != nil {
			return nil, err
		}
		configurations, err := csv.register(expanded[:len(objects)])
		if err != nil {
			return nil, err
		}
		expanded = append(expanded, configurations...)
		for _, created := range slices.Concat(csv.roles(), csv.workloads()) {
			if !slices.ContainsFunc(objects, func(other manifest.Object) bool { return other.ID() == created.ID() }) {
				expanded = append(expanded, created)
			}
		}
	}
	return expanded, nil
}

// decode fills in a struct from the value at a place.
func (c *serviceVersion) decode(value any, at place, into any) error {
	if err := manifest.Decode(value, into, at...); err != nil {
		return installation.Invalid(c.source, err)
	}
	return nil
}

func (c *serviceVersion) invalid(at manifest.Position, err error) error {
	return &manifest.InvalidError{Position: at, Object: c.source.GetKind() + " " + c.source.GetName(), Err: err}
}

// place is the position of an item in a list of the ClusterServiceVersion, as a path.
type place []string

func inStrategy(list string, index int) place {
	return place{"spec", "install", "spec", list, strconv.Itoa(index)}
}

// newObject returns an object with some fields that OLM makes for the item at a place. namespace is ""
// for a kind without namespaces.
func (c *serviceVersion) newObject(at place, apiVersion, kind, namespace, name string, fields object) manifest.Object {
	o := c.source.Part(edit.Merged(fields, object{"apiVersion": apiVersion, "kind": kind}), at...)
	o.SetName(name)
	o.SetNamespace(namespace)
	return o
}
