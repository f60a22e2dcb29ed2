package undertest

import (
	"context"
	"net/http"
	"slices"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/apiproxy"
)

// WaitUntilIdle waits a short time until the webhook's process sends no more requests to the API server.
func (p *Program) WaitUntilIdle(ctx context.Context) {
	p.options.Waits.Until(ctx, p.options.Waits.Idle, func() bool {
		requests := p.Proxy.Follow()
		p.options.Waits.Sleep(ctx, p.options.Waits.Interval)
		return len(requests()) == 0
	})
}

// waitForCaches waits until the caches of the program can have all that Gatehouse has written. No program says
// when they have, and a controller may have to work on an object first.
func (p *Program) waitForCaches(ctx context.Context) {
	if left := p.options.Waits.Caches - time.Since(p.lastCachedWrite()); left > 0 {
		p.options.Waits.Sleep(ctx, left)
		p.WaitUntilIdle(ctx)
	}
}

// lastCachedWrite returns when Gatehouse has last written a resource that the program lists or watches.
func (p *Program) lastCachedWrite() time.Time { return p.api.writes.latest(p.Proxy.HasListed) }

// readsObjects reports whether the program has read anything but webhook configurations and discovery.
func (p *Program) readsObjects() bool {
	return slices.ContainsFunc(p.Proxy.Requests(), func(request apiproxy.Request) bool {
		r := request.GroupResource()
		return request.Method == http.MethodGet && !r.Empty() && r.Group != admissionregistrationv1.GroupName
	})
}

// managers returns the field managers of the writes of the program.
func (p *Program) managers() sets.Set[string] {
	managers := sets.New[string]()
	for _, request := range p.Proxy.Requests() {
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

// mayWriteWebhooks reports whether the service account of the program may add, change or delete a webhook.
func (p *Program) mayWriteWebhooks(ctx context.Context) bool {
	objects := []Object{newConfiguration("", true), newConfiguration("", false)}
	for _, h := range p.options.Manifests.AllWebhooks() {
		object := newConfiguration(h.Configuration, h.Mutating)
		if h.IsConversion {
			object["apiVersion"], object["kind"] = "apiextensions.k8s.io/v1", "CustomResourceDefinition"
		}
		objects = append(objects, object)
	}
	return slices.ContainsFunc(objects, func(object Object) bool {
		return p.hasAnyVerb(ctx, object, "", "create", "update", "patch", "delete")
	})
}

func (p *Program) hasAnyVerb(ctx context.Context, object Object, subresource string, verbs ...string) bool {
	r := p.api.ResourceOf(object)
	namespace, _ := edit.Get(object, "metadata", "namespace").(string)
	return slices.ContainsFunc(verbs, func(verb string) bool {
		isAllowed, err := p.api.allows(ctx, p.options.Manifests.WebhookAccount(), authorizationv1.ResourceAttributes{
			Verb: verb, Group: r.Group, Resource: r.Resource, Subresource: subresource,
			Namespace: namespace, Name: edit.NameOf(object),
		})
		return isAllowed || err != nil
	})
}
