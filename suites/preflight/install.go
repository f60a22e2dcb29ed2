package preflight

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/kubernetes/pkg/api/legacyscheme"
	"k8s.io/utils/ptr"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
)

// This file installs what exists before the manifests are applied.

// defaultUser applies the manifests. It is not in system:masters, which many policies exempt.
const defaultUser = "gatehouse:preflight"

// installExisting installs the objects of the cluster and the old manifests.
func (c *checker) installExisting(ctx context.Context) error {
	if err := errors.Join(c.installNamespaces(ctx), c.authorizeUser(ctx)); err != nil {
		return err
	}
	existing, isOld, isApplied := slices.Concat(c.existing, c.old), sets.New(c.old...), idsOf(c.manifests)
	manifest.Sort(existing)
	// Existing objects can be older than the policies that would deny them.
	existing = slices.Concat(without(existing, isValidating), only(existing, isValidating))
	var problems []error
	var quotas []*submission
	for i, o := range existing {
		c.showProgress("existing objects", i, len(existing))
		from := handwritten
		if isOld.Has(o) {
			from = oldManifest
		} else if o.GetUID() != "" {
			from = exported
		}
		s, err := c.install(ctx, o, from)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			problems = append(problems, c.notInstalled(ctx, o, from, err))
			continue
		}
		if from == oldManifest || isApplied.has(o) {
			c.chargeChildren(ctx, s, s.typed, 1)
		}
		if isApplied.has(o) || (from == oldManifest && o.IsReplaced) {
			c.replaced[o.ID()] = s
		}
		if _, isQuota := s.typed.(*corev1.ResourceQuota); isQuota {
			quotas = append(quotas, s)
		}
	}
	if err := errors.Join(problems...); err != nil {
		return &reports.InputError{Err: err}
	}
	c.startBudgets(quotas)
	return nil
}

// provenance says where an existing object comes from.
type provenance int

const (
	// handwritten is an object that somebody has written to describe the cluster.
	handwritten provenance = iota
	// exported is an object that an API server has validated.
	exported
	// oldManifest is an object of Options.From.
	oldManifest
)

// notInstalled returns an error for a handwritten object that is invalid. Another one becomes a gap.
func (c *checker) notInstalled(ctx context.Context, o manifest.Object, from provenance, err error) error {
	if errors.Is(err, manifest.ErrNoCRD) { // a manifest of its kind is a gap
		return nil
	}
	if from == handwritten {
		return fmt.Errorf("%s: %s: %s", place(o), o.ID(), c.messageOf(o, err))
	}
	c.ensureNamespace(ctx, o)
	c.omissions = append(c.omissions, omission{
		reports.Item{Kind: kindCondition, Name: o.ID().String(), Position: o.Position},
		reports.Gap{Reason: "the existing object cannot be installed: " + c.messageOf(o, err)},
	})
	return nil
}

// ensureNamespace stores a plain namespace if an object is one that the API server has rejected, so that the
// objects in it are checked.
func (c *checker) ensureNamespace(ctx context.Context, o manifest.Object) {
	if _, exists := c.stored[o.ID()]; o.GetKind() == "Namespace" && !exists {
		_ = c.store(ctx, newObject(coreID("Namespace", "", o.GetName()), nil)) // fails without a name
	}
}

// messageOf returns the error for an object without the values of Secrets.
func (c *checker) messageOf(o manifest.Object, err error) string {
	if failure, isStatus := errors.AsType[*apierrors.StatusError](err); isStatus {
		return c.redactor.Status(failure.ErrStatus, secrets.Is(o.Object)).Message
	}
	return c.redactor.Text(err.Error())
}

func only(objects []manifest.Object, test func(manifest.Object) bool) []manifest.Object {
	return without(objects, func(o manifest.Object) bool { return !test(o) })
}

func without(objects []manifest.Object, test func(manifest.Object) bool) []manifest.Object {
	return slices.DeleteFunc(slices.Clone(objects), test)
}

func isValidating(o manifest.Object) bool {
	return o.GetKind() == "ValidatingAdmissionPolicyBinding" || o.IsWebhookConfiguration()
}

// installNamespaces creates the namespaces that no file contains, and the objects that controllers create
// in every namespace.
func (c *checker) installNamespaces(ctx context.Context) error {
	all := slices.Concat(c.manifests, c.existing, c.old)
	objects, used := manifest.MissingNamespaces(all), sets.New[string]()
	for _, o := range all {
		if o.GetNamespace() != "" && !used.Has(o.GetNamespace()) {
			used.Insert(o.GetNamespace())
			objects = append(objects,
				newObject(coreID("ServiceAccount", o.GetNamespace(), "default"), nil),
				newObject(coreID("ConfigMap", o.GetNamespace(), "kube-root-ca.crt"), nil))
		}
	}
	for _, o := range objects {
		if o.GetKind() == "Namespace" {
			c.created = append(c.created, o.GetName())
		} else {
			resource := corev1.Resource(strings.ToLower(o.GetKind()) + "s")
			c.budgetOf(o.GetNamespace()).setCharges(o.ID(), newCharge(c.evaluators, resource, nil, 1))
		}
		c.loader.SetExisting(o.ID())
		if err := c.store(ctx, o); err != nil {
			return &reports.InputError{Err: fmt.Errorf("create %s: %w", o.ID(), err)}
		}
	}
	return nil
}

func coreID(kind, namespace, name string) manifest.ID {
	return manifest.ID{GroupKind: schema.GroupKind{Kind: kind}, Namespace: namespace, Name: name}
}

func clusterID(group, kind, name string) manifest.ID {
	return manifest.ID{GroupKind: schema.GroupKind{Group: group, Kind: kind}, Name: name}
}

func (c *checker) hasPermissionsOfUser() bool {
	isBinding := func(o manifest.Object) bool { return strings.HasSuffix(o.GetKind(), "RoleBinding") }
	return c.User != "" && slices.ContainsFunc(c.cluster, isBinding)
}

// needsRoles reports whether roles can affect a request: they limit the user, or an expression can ask for
// permissions.
func (c *checker) needsRoles() bool {
	usesAuthorizer := func(o manifest.Object) bool {
		return o.ID().Group == admissionregistrationv1.GroupName && strings.Contains(fmt.Sprint(o.Object), "authorizer")
	}
	return c.hasPermissionsOfUser() || slices.ContainsFunc(slices.Concat(c.cluster, c.old, c.manifests), usesAuthorizer)
}

// authorizeUser gives the user all permissions, unless the cluster says which permissions it has.
func (c *checker) authorizeUser(ctx context.Context) error {
	if c.hasPermissionsOfUser() {
		return nil
	}
	if c.User != "" {
		c.omissions = append(c.omissions, omission{
			reports.Item{Kind: kindCondition, Name: "permissions"},
			reports.Gap{Reason: "--cluster has no role bindings, so " + c.User + " may do everything"},
		})
	}
	return c.store(ctx, newObject(clusterID(rbacv1.GroupName, "ClusterRoleBinding", defaultUser), map[string]any{
		"roleRef":  rbacv1.RoleRef{Kind: "ClusterRole", Name: "cluster-admin"},
		"subjects": []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: cmp.Or(c.User, defaultUser)}},
	}))
}

// install stores an existing object, even if admission denies it.
func (c *checker) install(ctx context.Context, o manifest.Object, from provenance) (*submission, error) {
	defer c.begin(o)()
	stored, err := c.storeExisting(ctx, o, from)
	if err != nil {
		return nil, err
	}
	if from != oldManifest {
		c.loader.SetExisting(o.ID())
	}
	if kind, isCRD := definedKind(o); isCRD {
		c.isDefined[kind] = true
	}
	s := &submission{Object: o}
	if err := c.register(ctx, s, stored); err != nil {
		return nil, err
	}
	if claim, isClaim := s.typed.(*corev1.PersistentVolumeClaim); isClaim && from != exported {
		return s, c.bind(ctx, claim)
	}
	return s, nil
}

// storeExisting tries the ways in which an object can have come into the cluster.
func (c *checker) storeExisting(ctx context.Context, o manifest.Object, from provenance) (manifest.Result, error) {
	if from == exported { // to validate it again would take long for a CRD
		return c.storeUnchecked(ctx, o)
	}
	if from == oldManifest && c.methodOf(o) == manifest.ServerSide {
		if stored, err := c.load(ctx, o, manifest.ServerSide); err == nil { // or an earlier tool has applied it
			return stored, nil
		}
	}
	stored, err := c.load(ctx, o, manifest.ThreeWay)
	// No cluster has an invalid object of a built-in kind.
	mayBeOlderThanSchema := from == oldManifest && c.isDefined[o.ID().GroupKind]
	if apierrors.IsForbidden(err) || (err != nil && mayBeOlderThanSchema) {
		return c.storeUnchecked(ctx, o)
	}
	return stored, err
}

// storeUnchecked stores an object without validation and admission.
func (c *checker) storeUnchecked(ctx context.Context, o manifest.Object) (stored manifest.Result, err error) {
	if stored.Resource, err = c.loader.Locate(ctx, o); err != nil {
		return stored, err
	}
	content := o.DeepCopy()
	content.SetResourceVersion("")
	if o.GetKind() == "ResourceQuota" {
		delete(content.Object, "status") // it takes effect after all existing objects
	}
	if stored.JSON, err = json.Marshal(content); err != nil {
		return stored, err
	}
	return stored, c.server.StoreRaw(ctx, stored.JSON)
}

// bind marks a claim as bound, because only such a claim can grow.
func (c *checker) bind(ctx context.Context, claim *corev1.PersistentVolumeClaim) error {
	claim.ResourceVersion = ""
	claim.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("PersistentVolumeClaim"))
	claim.Status = corev1.PersistentVolumeClaimStatus{Phase: corev1.ClaimBound, Capacity: claim.Spec.Resources.Requests}
	return c.store(ctx, claim)
}

// register records that the API server has stored the object of a submission.
func (c *checker) register(ctx context.Context, s *submission, stored manifest.Result) (err error) {
	if _, isUpdate := c.stored[s.ID()]; s.GetKind() == "LimitRange" && !isUpdate {
		c.limitRanges[s.GetNamespace()] = append(c.limitRanges[s.GetNamespace()], s.ID())
	}
	c.stored[s.ID()] = s.Object
	if s.GetKind() == "CustomResourceDefinition" {
		c.findPodTemplates(s.Object)
		return c.skipConversion(ctx, s, stored.JSON)
	}
	if kind := s.GroupVersionKind(); isCharged(kind.GroupKind()) {
		withDefaults := legacyscheme.Codecs.UniversalDecoder(kind.GroupVersion())
		if s.typed, err = runtime.Decode(withDefaults, stored.JSON); err != nil {
			return err
		}
	}
	s.chargeID = s.ID()
	if s.GetName() == "" {
		s.chargeID.Name += strconv.Itoa(len(c.budgetOf(s.GetNamespace()).charges))
	}
	s.charges = []charge{newCharge(c.evaluators, stored.Resource.GroupResource(), s.typed, 1)}
	c.budgetOf(s.GetNamespace()).setCharges(s.chargeID, s.charges...)
	return nil
}

// isCharged reports whether the content of a kind matters for quotas.
func isCharged(kind schema.GroupKind) bool {
	return workloads.Is(kind) ||
		slices.Contains([]string{"Service", "PersistentVolumeClaim", "ResourceQuota"}, kind.String())
}

// findPodTemplates records the versions of a CRD whose schema has a pod template.
func (c *checker) findPodTemplates(crd manifest.Object) {
	kind, _ := definedKind(crd)
	versions, _ := edit.Path{"spec", "versions"}.Get(crd.Object).([]any)
	for _, version := range versions {
		name, _ := edit.Path{"name"}.Get(version).(string)
		if workloads.HasPodSpec(edit.Path{"schema", "openAPIV3Schema"}.Get(version)) {
			c.withPods.Insert(kind.WithVersion(name))
		}
	}
}

// skipConversion removes the conversion webhook from a stored CRD, unless it has an address.
func (c *checker) skipConversion(ctx context.Context, s *submission, stored []byte) error {
	strategy, _, _ := unstructured.NestedString(s.Unstructured.Object, "spec", "conversion", "strategy")
	if strategy != string(apiextensionsv1.WebhookConverter) {
		return nil
	}
	var crd apiextensionsv1.CustomResourceDefinition
	if err := json.Unmarshal(stored, &crd); err != nil {
		return err
	}
	spec := &crd.Spec
	if webhook := spec.Conversion.Webhook; webhook == nil || c.hasAddress(webhook.ClientConfig) {
		return nil
	}
	for _, version := range spec.Versions {
		if version.Storage {
			c.converted[schema.GroupKind{Group: spec.Group, Kind: spec.Names.Kind}] = version.Name
		}
	}
	spec.Conversion, crd.ResourceVersion = nil, ""
	return c.store(ctx, crd)
}

func (c *checker) hasAddress(config *apiextensionsv1.WebhookClientConfig) bool {
	if config == nil {
		return false
	}
	if service := config.Service; service != nil {
		name := service.Namespace + "/" + service.Name
		port := strconv.Itoa(int(ptr.Deref(service.Port, 443)))
		return c.ServiceAddresses[name] != "" || c.ServiceAddresses[name+":"+port] != ""
	}
	u, err := url.Parse(ptr.Deref(config.URL, ""))
	return err == nil && c.ServiceAddresses[u.Hostname()+":"+cmp.Or(u.Port(), "443")] != ""
}

// chargeChildren charges what controllers have created for an existing workload.
func (c *checker) chargeChildren(ctx context.Context, s *submission, parent runtime.Object, parents int) {
	for _, child := range workloads.Children(ctx, parent) {
		object, _ := c.create(ctx, child) // the pods can run although new ones are denied
		c.charge(s, newCharge(c.evaluators, child.Resource.GroupResource(), object, parents*child.Count))
		c.chargeChildren(ctx, s, object, parents*child.Count)
	}
}

func (c *checker) charge(s *submission, added charge) {
	s.charges = append(s.charges, added)
	c.budgetOf(s.GetNamespace()).setCharges(s.chargeID, s.charges...)
}

// startBudgets puts the existing quotas into effect. They start from the usage in their status, less the
// pods that the manifests replace.
func (c *checker) startBudgets(quotas []*submission) {
	for _, s := range quotas {
		var reported corev1.ResourceQuota
		_ = runtime.DefaultUnstructuredConverter.FromUnstructured(s.Unstructured.Object, &reported) // it is stored
		c.budgetOf(s.GetNamespace()).setQuota(s.typed.(*corev1.ResourceQuota), reported.Status.Used)
	}
	for _, s := range c.replaced {
		c.budgetOf(s.GetNamespace()).setCharges(s.chargeID, s.charges[:min(1, len(s.charges))]...)
	}
}
