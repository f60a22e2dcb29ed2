package preflight

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/version"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/pager"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
)

// snapshotInfo is the first document of a snapshot.
type snapshotInfo struct {
	metav1.TypeMeta `json:",inline"`
	// Version is the Kubernetes version of the cluster.
	Version string `json:"version"`
	// APIVersions lists all API versions that the cluster serves, including built-in ones such as
	// apps/v1. In each group, the preferred version is first.
	APIVersions []string `json:"apiVersions,omitempty"`
	// Omitted lists what Snapshot had to leave out, for example for lack of permission.
	Omitted []omitted `json:"omitted,omitempty"`
}

// omitted is a resource or an object that a snapshot lacks.
type omitted struct {
	Name   string `json:"name"`
	Reason string `json:"reason"`
}

// hasAll reports whether there is a snapshot, and whether it has all objects of a resource.
func (s snapshotInfo) hasAll(resource string) bool {
	return s.Version != "" && !slices.ContainsFunc(s.Omitted, func(o omitted) bool { return o.Name == resource })
}

func (s snapshotInfo) hasAllCRDs() bool { return s.hasAll("customresourcedefinitions") }

// versionsOf returns the versions of a group that the cluster serves.
func (s snapshotInfo) versionsOf(group string) (served []string) {
	for _, name := range s.APIVersions {
		if parsed, err := schema.ParseGroupVersion(name); err == nil && parsed.Group == group {
			served = append(served, name)
		}
	}
	return served
}

const snapshotAPIVersion, snapshotKind = "gatehouse.dev/v1", "Snapshot"

// snapshotKinds are the kinds that Snapshot reads, in addition to those of
// admissionregistration.k8s.io, the params of policies, and Kyverno and Gatekeeper policies.
var snapshotKinds = sets.New(
	"Namespace", "LimitRange", "ResourceQuota", "ServiceAccount", "CustomResourceDefinition.apiextensions.k8s.io",
	"PriorityClass.scheduling.k8s.io", "RuntimeClass.node.k8s.io", "StorageClass.storage.k8s.io",
	"IngressClass.networking.k8s.io", "Role.rbac.authorization.k8s.io", "RoleBinding.rbac.authorization.k8s.io",
	"ClusterRole.rbac.authorization.k8s.io", "ClusterRoleBinding.rbac.authorization.k8s.io",
)

// engineOf returns the name of the policy engine that evaluates objects of a kind, or "".
func engineOf(kind schema.GroupKind) string {
	switch {
	case strings.HasSuffix("."+kind.Group, ".kyverno.io") && strings.HasSuffix(kind.Kind, "Policy"):
		return "Kyverno"
	case kind.Group == "constraints.gatekeeper.sh" || kind.Group == "mutations.gatekeeper.sh":
		return "Gatekeeper"
	}
	return ""
}

// Snapshot writes the version of a cluster and the objects that decide about admission in it, as YAML for
// Options.Cluster. It only reads from the cluster, and never reads Secrets. It returns a description of
// each thing that it had to omit, for example for lack of permission. Check lists these as not checked.
func Snapshot(ctx context.Context, config *rest.Config, w io.Writer) (omissions []string, err error) {
	config = rest.CopyConfig(config)
	config.QPS, config.WarningHandler = -1, rest.NoWarnings{} // it sends one request at a time
	client, err := discovery.NewDiscoveryClientForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("create a client: %w", err)
	}
	info, err := client.ServerVersionWithContext(ctx)
	if err != nil {
		return nil, fmt.Errorf("read the version of the cluster: %w", err)
	}
	s := &snapshot{resources: map[schema.GroupKind]schema.GroupVersionResource{}}
	s.APIVersion, s.Kind, s.Version = snapshotAPIVersion, snapshotKind, info.GitVersion
	if info.EmulationMinor != "" && info.EmulationMinor != info.Minor {
		s.Version = "v" + info.EmulationMajor + "." + info.EmulationMinor
	}
	if s.client, err = dynamic.NewForConfig(config); err != nil {
		return nil, fmt.Errorf("create a client: %w", err)
	}
	lists, err := client.ServerPreferredResourcesWithContext(ctx)
	if err != nil && !discovery.IsGroupDiscoveryFailedError(err) { // an aggregated API server is down
		return nil, fmt.Errorf("discover the kinds of the cluster: %w", err)
	}
	if err := s.read(ctx, lists); err != nil {
		return nil, err
	}
	groups, err := client.ServerGroupsWithContext(ctx)
	if err != nil {
		return nil, fmt.Errorf("discover the groups of the cluster: %w", err)
	}
	for _, group := range groups.Groups {
		for _, served := range group.Versions {
			s.APIVersions = append(s.APIVersions, served.GroupVersion)
		}
	}
	for _, o := range s.Omitted {
		omissions = append(omissions, o.Name+" ("+o.Reason+")")
	}
	return omissions, writeYAML(w, append([]any{s.snapshotInfo}, s.objects...))
}

// snapshot collects the objects of a cluster.
type snapshot struct {
	snapshotInfo
	client    dynamic.Interface
	resources map[schema.GroupKind]schema.GroupVersionResource
	objects   []any
}

func (s *snapshot) read(ctx context.Context, lists []*metav1.APIResourceList) error {
	var kinds []schema.GroupKind
	for _, list := range lists {
		for _, resource := range list.APIResources {
			kind := schema.FromAPIVersionAndKind(list.GroupVersion, resource.Kind)
			s.resources[kind.GroupKind()] = kind.GroupVersion().WithResource(resource.Name)
			kinds = append(kinds, kind.GroupKind())
		}
	}
	slices.SortFunc(kinds, func(a, b schema.GroupKind) int { return strings.Compare(a.String(), b.String()) })
	var objects []manifest.Object
	isRead := sets.New[schema.GroupKind]()
	for _, kind := range kinds {
		if snapshotKinds.Has(kind.String()) || kind.Group == admissionregistrationv1.GroupName || engineOf(kind) != "" {
			listed, _, err := s.list(ctx, kind)
			if err != nil {
				return err
			}
			objects = append(objects, listed...)
			isRead.Insert(kind)
		}
	}
	params := manifest.ParamsOf(objects)
	for _, kind := range kinds {
		if len(params[kind]) == 0 || isRead.Has(kind) {
			continue
		}
		listed, isComplete, err := s.list(ctx, kind)
		if err != nil {
			return err
		}
		objects = append(objects, only(listed, params.Has)...)
		if !isComplete { // without their params, the bindings would deny everything
			objects = slices.DeleteFunc(objects, func(o manifest.Object) bool { return slices.Contains(params[kind], o) })
			for _, binding := range params[kind] {
				s.Omitted = append(s.Omitted, omitted{binding.ID().String(), "its params cannot be read"})
			}
		}
	}
	for _, o := range objects {
		s.objects = append(s.objects, o)
	}
	return nil
}

// list returns the objects of a kind. ok is false if the user may not list them, and for Secrets,
// which are never read.
func (s *snapshot) list(ctx context.Context, kind schema.GroupKind) (objects []manifest.Object, ok bool, err error) {
	if kind.String() == "Secret" {
		return nil, false, nil
	}
	resource := s.resources[kind]
	err = pager.New(func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
		return s.client.Resource(resource).List(ctx, options)
	}).EachListItem(ctx, metav1.ListOptions{}, func(item runtime.Object) error {
		o := manifest.Object{Unstructured: item.(*unstructured.Unstructured)}
		o.SetManagedFields(nil)
		o.SetResourceVersion("")
		unstructured.RemoveNestedField(o.Object, "metadata", "annotations", corev1.LastAppliedConfigAnnotation)
		objects = append(objects, o)
		return nil
	})
	if apierrors.IsForbidden(err) {
		s.Omitted = append(s.Omitted, omitted{resource.Resource, "no permission to list this resource"})
		return nil, false, nil
	}
	if err != nil {
		return nil, false, fmt.Errorf("list %s: %w", resource.GroupResource(), err)
	}
	return objects, true, nil
}

func writeYAML(w io.Writer, documents []any) error {
	for _, document := range documents {
		text, err := tree.Marshal(document)
		if err != nil {
			return err
		}
		if _, err := fmt.Fprintf(w, "---\n%s", text); err != nil {
			return err
		}
	}
	return nil
}

// cutSnapshotInfo separates the first document of a snapshot from the objects of a cluster.
func cutSnapshotInfo(objects []manifest.Object) (info snapshotInfo, others []manifest.Object, err error) {
	isInfo := func(o manifest.Object) bool {
		return o.GetAPIVersion() == snapshotAPIVersion && o.GetKind() == snapshotKind
	}
	for _, o := range only(objects, isInfo) {
		if info.Version != "" {
			return info, nil, fmt.Errorf("%s: this is the second snapshot: use one cluster at a time", place(o))
		}
		if err = runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &info); err == nil {
			_, err = version.ParseGeneric(info.Version)
		}
		if err != nil {
			return info, nil, fmt.Errorf("%s: want a snapshot with a version such as v1.35.2: %w", place(o), err)
		}
	}
	return info, without(objects, isInfo), nil
}
