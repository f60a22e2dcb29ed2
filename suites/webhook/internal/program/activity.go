package program

import (
	"context"
	"net/http"
	"slices"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/apiproxy"
)

// AwaitKind gives the program time to create the CRD for an object, as Gatekeeper does for a
// ConstraintTemplate. The time counts from Gatehouse's last write. AwaitKind does not wait if the
// kind was already served after the installation, or if the program may not create CRDs.
func (p *Program) AwaitKind(ctx context.Context, object Object) {
	if !p.api.IsLateKind(object) || !p.mayDefineKinds(ctx, p.project.Manifests.WebhookServiceAccount()) {
		return
	}
	p.WaitForCaches(ctx) // the program may still have to remove the CRD of an earlier setup
	waits, lastWrite := p.project.Waits, p.api.LastWrite(func(schema.GroupResource) bool { return true })
	waits.Until(ctx, waits.Rules-waits.Clock.Since(lastWrite), func() bool {
		if !p.api.ServesNow(ctx, object) {
			return false
		}
		// The API server lists a new API group only a moment later, when its APIService exists.
		p.api.Fail(p.api.Rediscover(ctx, p.project.Manifests.CRDs))
		return p.api.ResourceOf(object) != nil
	})
}

// OtherCRDCreators returns the kinds and the names of the workloads in the manifests that do not
// run, and whose service accounts may create CRDs.
func (p *Program) OtherCRDCreators(ctx context.Context) (names []string) {
	server := p.project.Manifests.ServerWorkload()
	for _, w := range p.project.Manifests.Workloads {
		isServer := server != nil && w.Object == server.Object
		if !isServer && p.mayDefineKinds(ctx, w.ServiceAccount()) {
			names = append(names, w.Kind+" "+w.Name)
		}
	}
	return names
}

func (p *Program) mayDefineKinds(ctx context.Context, serviceAccount installation.ServiceAccount) bool {
	isAllowed, err := p.api.Allows(ctx, serviceAccount, authorizationv1.ResourceAttributes{
		Verb: "create", Group: apiextensionsv1.GroupName, Resource: "customresourcedefinitions",
	})
	return isAllowed || err != nil
}

// ReadsObjects reports whether the program has read anything but webhook configurations and
// discovery.
func (p *Program) ReadsObjects() bool {
	return slices.ContainsFunc(p.proxy.Requests(), func(request apiproxy.Request) bool {
		r := request.GroupResource()
		return request.Method == http.MethodGet && !r.Empty() && r.Group != admissionregistrationv1.GroupName
	})
}

// Managers returns the field managers of the writes of the program.
func (p *Program) Managers() sets.Set[string] {
	managers := sets.New[string]()
	for _, request := range p.proxy.Requests() {
		if request.IsWrite() {
			managers.Insert(request.Manager)
		}
	}
	return managers
}

// MayChange reports whether the service account of the program may update or patch an object.
func (p *Program) MayChange(ctx context.Context, object Object, subresource string) bool {
	return p.hasAnyVerb(ctx, object, subresource, "update", "patch")
}

// MayWriteWebhooks reports whether the service account of the program may add, change or delete a
// webhook.
func (p *Program) MayWriteWebhooks(ctx context.Context) bool {
	const admission = "admissionregistration.k8s.io/v1"
	const mutating, validating = "MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"
	var objects []Object
	add := func(apiVersion, kind, name string) {
		objects = append(objects, Object{"apiVersion": apiVersion, "kind": kind, "metadata": Object{"name": name}})
	}
	add(admission, mutating, "")
	add(admission, validating, "")
	for _, h := range p.project.Manifests.AllWebhooks() {
		switch {
		case h.IsConversion:
			add("apiextensions.k8s.io/v1", "CustomResourceDefinition", h.Configuration)
		case h.Mutating:
			add(admission, mutating, h.Configuration)
		default:
			add(admission, validating, h.Configuration)
		}
	}
	return slices.ContainsFunc(objects, func(object Object) bool {
		return p.hasAnyVerb(ctx, object, "", "create", "update", "patch", "delete")
	})
}

// MayRegister reports whether the program could register a webhook that the manifests lack: in a webhook
// configuration, in a CRD, or after it has granted itself the permission. Without manifests, it is an
// administrator.
func (p *Program) MayRegister(ctx context.Context) bool {
	crds := []string{""}
	for _, crd := range p.project.Manifests.CRDs {
		crds = append(crds, crd.Name)
	}
	mayConvert := func(name string) bool {
		crd := Object{
			"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": Object{"name": name},
		}
		return p.hasAnyVerb(ctx, crd, "", "create", "update", "patch")
	}
	role := Object{"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole"}
	return len(p.project.Config.Manifests) == 0 || p.MayWriteWebhooks(ctx) || slices.ContainsFunc(crds, mayConvert) ||
		p.hasAnyVerb(ctx, role, "", "bind", "escalate")
}

func (p *Program) hasAnyVerb(ctx context.Context, object Object, subresource string, verbs ...string) bool {
	r := p.api.ResourceOf(object)
	namespace, _ := edit.Get(object, "metadata", "namespace").(string)
	serviceAccount := p.project.Manifests.WebhookServiceAccount()
	return slices.ContainsFunc(verbs, func(verb string) bool {
		isAllowed, err := p.api.Allows(ctx, serviceAccount, authorizationv1.ResourceAttributes{
			Verb: verb, Group: r.Group, Resource: r.Resource, Subresource: subresource,
			Namespace: namespace, Name: edit.NameOf(object),
		})
		return isAllowed || err != nil
	})
}
