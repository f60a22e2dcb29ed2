package preflight

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	"k8s.io/apiserver/pkg/authorization/authorizerfactory"
	"k8s.io/client-go/transport"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
)

// plan says what to apply to one API server, and how. It knows only what follows from the options
// and the files, and its fields do not change.
type plan struct {
	options Options
	input   *input
	// name, manifests and isComplete are copied from the part that the plan is for.
	name       string
	manifests  []manifest.Object
	isComplete bool
	release    release
}

func newPlan(options Options, in *input, p part) *plan {
	return &plan{
		options: options, input: in, name: p.name, manifests: p.Objects, isComplete: p.isComplete,
		release: newRelease(p.Objects, in.old, in.snapshot),
	}
}

// allObjects returns the objects of the cluster, the old manifests and the manifests.
func (p *plan) allObjects() []manifest.Object {
	return slices.Concat(p.input.cluster, p.input.old, p.manifests)
}

func (p *plan) describesCluster() bool { return len(p.options.Cluster) > 0 }

// newRedactor returns a redactor for the Secrets and the credentials in all files.
func (p *plan) newRedactor() secrets.Redactor {
	var objects []map[string]any
	var credentials []string
	for _, o := range p.allObjects() {
		if secrets.Is(o.Object) {
			objects = append(objects, o.Object)
		} else if o.Object["kind"] != "CustomResourceDefinition" { // it is large, and only describes values
			credentials = append(credentials, secrets.InObjects(o.Object)...)
		}
	}
	return secrets.NewRedactor(objects...).WithCredentials(credentials...)
}

func (p *plan) serverOptions() fakeapi.Options {
	options := fakeapi.Options{
		InMemory: true, History: 16, ServiceAddresses: p.options.ServiceAddresses,
		Admission: fakeapi.Admission{
			EnablePlugins: []string{"ServiceAccount"},
			// This plugin adds a finalizer to PersistentVolumeClaims. The controller that removes
			// it is usually off here (see below), so a claim that is a Helm hook could not be
			// deleted and created again.
			DisablePlugins:       []string{"StorageObjectInUseProtection"},
			OnlyServiceAddresses: true, NoSideEffects: true, RecordAllDenials: true, BriefDecisions: !p.options.Explain,
			TraceExpressions: p.options.Explain,
		},
		API:     fakeapi.API{ServiceClusterIPRanges: serviceRanges(p.manifests)},
		Audit:   fakeapi.Audit{Policy: &auditv1.Policy{Rules: []auditv1.PolicyRule{{Level: auditv1.LevelNone}}}},
		Storage: fakeapi.Storage{Raw: true},
	}
	if !p.describesCluster() { // the storage classes are unknown
		options.Admission.DisablePlugins = append(options.Admission.DisablePlugins, "PersistentVolumeClaimResize")
	}
	if !p.needsRoles() { // RBAC and ClusterRole aggregation get slower with each role
		options.Access.Authorizer = authorizerfactory.NewAlwaysAllowAuthorizer()
		options.API.WithoutControllerManager = true
	}
	return options
}

// serviceRanges returns the Service IP ranges for the API server. The ranges of the real cluster
// are unknown, so it chooses ranges around the spec.clusterIP values in the manifests.
func serviceRanges(manifests []manifest.Object) []net.IPNet {
	ranges := []net.IPNet{
		{IP: net.IP{10, 96, 0, 0}, Mask: net.CIDRMask(12, 32)},
		{IP: net.ParseIP("fd00:10:96::"), Mask: net.CIDRMask(112, 128)},
	}
	for _, o := range manifests {
		address, _, _ := unstructured.NestedString(o.Object, "spec", "clusterIP")
		if ip := net.ParseIP(address); ip.To4() != nil {
			ranges[0].IP = ip.Mask(ranges[0].Mask)
		} else if ip != nil {
			ranges[1].IP = ip.Mask(ranges[1].Mask)
			return []net.IPNet{ranges[1], ranges[0]}
		}
	}
	return ranges
}

// defaultUser applies the manifests. It is not in system:masters, which many policies exempt.
const defaultUser = "gatehouse:preflight"

// user returns the user who applies the manifests.
func (p *plan) user() transport.ImpersonationConfig {
	return transport.ImpersonationConfig{UserName: cmp.Or(p.options.User, defaultUser), Groups: p.options.Groups}
}

func (p *plan) hasPermissionsOfUser() bool {
	isBinding := func(o manifest.Object) bool { return strings.HasSuffix(o.GetKind(), "RoleBinding") }
	return p.options.User != "" && slices.ContainsFunc(p.input.cluster, isBinding)
}

// needsRoles reports whether RBAC roles can affect a request: either they limit the user who
// applies the manifests, or a CEL expression may use the authorizer variable.
func (p *plan) needsRoles() bool {
	usesAuthorizer := func(o manifest.Object) bool {
		return o.ID().Group == admissionregistrationv1.GroupName &&
			strings.Contains(fmt.Sprint(o.Object), "authorizer")
	}
	return p.hasPermissionsOfUser() || slices.ContainsFunc(p.allObjects(), usesAuthorizer)
}

// inOrder returns the manifests in the order in which they are applied. late lists the objects,
// such as service accounts, that Helm may create only after a hook that needs them.
func (p *plan) inOrder(existing []manifest.Object) (ordered, late []manifest.Object) {
	ordered = slices.Clone(p.manifests)
	manifest.Sort(ordered, slices.Concat(existing, p.input.old)...)
	// Put webhook configurations directly after the namespaces and CRDs, so that they apply to all
	// other objects. In a real cluster they do whenever the manifests are applied again.
	afterCRDs := len(only(ordered, manifest.Object.HoldsObjects))
	webhooks := only(ordered, manifest.Object.IsWebhookConfiguration)
	others := without(ordered, manifest.Object.IsWebhookConfiguration)
	return p.release.inOrder(slices.Insert(others, afterCRDs, webhooks...))
}

// methodOf returns how an object is applied.
func (p *plan) methodOf(o manifest.Object) manifest.Method {
	switch {
	case p.options.Apply == ServerSide || (p.options.Apply == "" && isFromHelm(o)):
		return manifest.ServerSide
	case isFromHelm(o):
		return manifest.ThreeWay
	}
	return manifest.ClientSide
}

// dropped returns the objects that only the old manifests have, except those that Helm keeps.
func (p *plan) dropped() (objects []manifest.Object) {
	isListed := idsOf(p.manifests)
	for _, o := range p.input.old {
		if !isListed.has(o) && !isKeptByHelm(o) && o.GetName() != "" {
			objects = append(objects, o)
			maps.Copy(isListed, idsOf([]manifest.Object{o}))
		}
	}
	return objects
}

func (p *plan) isPruned(o manifest.Object) bool { return p.options.Prune || isFromHelm(o) }

// staying returns the names of the objects that were removed from the manifests, but stay in the
// cluster because Options.Prune is not set.
func (p *plan) staying() (names []string) {
	for _, o := range without(p.dropped(), p.isPruned) {
		names = append(names, o.ID().String())
	}
	return names
}

// lacksVersion reports whether the snapshot shows that the cluster does not serve an object's
// apiVersion, and no CRD could add that version.
func (p *plan) lacksVersion(o manifest.Object) bool {
	kind, snapshot := o.GroupVersionKind(), p.input.snapshot
	served := snapshot.versionsOf(kind.Group)
	defines := func(o manifest.Object) bool {
		defined, isCRD := definedKind(o)
		return isCRD && defined.Group == kind.Group
	}
	isOnlyOurs := served == nil && manifest.BuiltInTypes().Recognizes(kind) && len(snapshot.APIVersions) > 0
	mayBeServed := (served == nil && !isOnlyOurs) || slices.Contains(served, o.GetAPIVersion()) ||
		slices.ContainsFunc(p.allObjects(), defines) ||
		(!snapshot.hasAllCRDs() && !manifest.BuiltInTypes().Recognizes(kind))
	return !mayBeServed
}

// lacksGroup reports whether the snapshot proves that the cluster will not serve an API group.
func (p *plan) lacksGroup(group string) bool {
	if !p.input.snapshot.hasAllCRDs() || p.input.snapshot.versionsOf(group) != nil || !p.isComplete {
		return false
	}
	mayDefine := func(o manifest.Object) bool {
		defined, _, _ := unstructured.NestedString(o.Object, "spec", "group")
		return defined == group || installsManifests(o.ID().GroupKind)
	}
	return !slices.ContainsFunc(p.allObjects(), mayDefine)
}

// isOnlyInCluster reports whether kind is an alpha or beta version of a built-in kind that the real
// cluster serves. Call it for a kind that the fake API server does not serve.
func (p *plan) isOnlyInCluster(kind schema.GroupVersionKind) bool {
	isStable := !strings.Contains(kind.Version, "alpha") && !strings.Contains(kind.Version, "beta")
	return !isStable && manifest.BuiltInTypes().Recognizes(kind) &&
		slices.Contains(p.input.snapshot.APIVersions, kind.GroupVersion().String())
}

// installsManifests reports whether an object of a kind stands for a chart or for other manifests,
// which a controller fetches and applies.
func installsManifests(kind schema.GroupKind) bool {
	return slices.Contains([]string{
		"HelmRelease.helm.toolkit.fluxcd.io", "Kustomization.kustomize.toolkit.fluxcd.io", "HelmChart.helm.cattle.io",
		"Application.argoproj.io", "ApplicationSet.argoproj.io", "Subscription.operators.coreos.com",
	}, kind.String())
}
