package undertest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/deploy/manifests"
)

// This file creates the objects of the manifests and of samples.setup.

// installManifests creates the objects of the manifests, as kubectl apply does. It postpones those that may need the
// webhook or a definition that its process creates.
func (w *Webhook) installManifests(ctx context.Context) error {
	if err := w.discover(ctx, nil); err != nil {
		return err
	}
	if err := w.holdConversions(ctx); err != nil {
		return err
	}
	var rejected []error
	objects := w.Manifests.Installed
	for ; len(objects) > 0 && manifests.IsBasic(objects[0]); objects = objects[1:] {
		if err := w.installManifest(ctx, objects[0]); err != nil {
			rejected = append(rejected, w.rejection(objects[0].Object, objects[0].Position, err))
		}
	}
	if len(rejected) > 0 {
		return errors.Join(rejected...)
	}
	w.installConfigurations(ctx)
	if err := w.rediscover(ctx); err != nil {
		return err
	}
	for _, object := range objects {
		if w.installManifest(ctx, object) != nil {
			w.postponed = append(w.postponed, object)
		}
	}
	return w.waitUntilInEffect(ctx)
}

// rediscover waits until new definitions are served, and reads the resources again.
func (w *Webhook) rediscover(ctx context.Context) error {
	return errors.Join(w.waitUntilInEffect(ctx), w.discover(ctx, w.Manifests.CRDs))
}

// isInstallable reports whether the API server serves the kind of an object, and can work with it. It could not
// reach the server of an APIService, without which namespaces are never deleted.
func (w *Webhook) isInstallable(object Object) bool {
	return w.ResourceOf(object) != nil && object["kind"] != "APIService"
}

func (w *Webhook) installManifest(ctx context.Context, o manifest.Object) error {
	if !w.isInstallable(o.Object) {
		return fmt.Errorf("it does not serve the kind %s of %s", o.GetKind(), o.GetAPIVersion())
	}
	return w.install(ctx, w.inNamespace(check.AsWritten(o.Object), w.Manifests.Namespace))
}

// installPostponed creates the rest of the manifests and of samples.setup, now that the webhook runs. These requests
// go through it.
func (w *Webhook) installPostponed(ctx context.Context) error {
	if err := w.rediscover(ctx); err != nil {
		return err
	}
	for _, o := range w.postponed {
		if !w.isInstallable(o.Object) {
			w.Undefined = append(w.Undefined, o)
			continue
		}
		if err := w.createAsUser(ctx, w.inNamespace(check.AsWritten(o.Object), w.Manifests.Namespace)); err != nil {
			rejected, other := manifest.Extract[*manifest.InvalidError](w.rejection(o.Object, o.Position, err))
			if other != nil {
				return other
			}
			w.Rejected = append(w.Rejected, rejected...)
		}
	}
	for _, s := range w.postponedSetup {
		if w.ResourceOf(s.Object) == nil {
			return unservedSample(s)
		}
		if w.installSetup(ctx, s) == nil {
			continue
		}
		if err := w.createAsUser(ctx, s.Object); err != nil {
			return w.rejection(s.Object, s.Position, err)
		}
	}
	return nil
}

// createAsUser creates an object with the mutations and the validations of the webhook.
func (w *Webhook) createAsUser(ctx context.Context, object Object) error {
	answer := w.send(ctx, administrator(), http.MethodPost, collectionPath(w.ResourceOf(object), object), object)
	if answer.Status().Reason == metav1.StatusReasonAlreadyExists {
		return nil
	}
	return answer.Err()
}

func unservedSample(s *check.Sample) error {
	return &reports.InputError{Err: fmt.Errorf("%s: the API server does not serve the kind %v of %v: "+
		"add its CustomResourceDefinition to the manifests", s.Position, s.Object["kind"], s.Object["apiVersion"])}
}

// prepareSetup creates the objects in samples.setup, as far as that is possible without the webhook.
func (w *Webhook) prepareSetup(ctx context.Context) error {
	if err := w.install(ctx, w.NewNamespace(Namespace)); err != nil {
		return err
	}
	for _, s := range w.Written {
		if s.Source != "" {
			continue
		}
		if w.ResourceOf(s.Object) == nil { // an earlier object may be its definition
			if err := w.rediscover(ctx); err != nil {
				return err
			}
		}
		if w.ResourceOf(s.Object) == nil || w.installSetup(ctx, s) != nil {
			w.postponedSetup = append(w.postponedSetup, s)
		}
	}
	return nil
}

// installSetup creates an object of samples.setup. Steps can remove it, unless others depend on it.
func (w *Webhook) installSetup(ctx context.Context, s *check.Sample) error {
	s.Object = w.inNamespace(s.Object, w.setupNamespace())
	object := s.Object
	path := objectPath(w.ResourceOf(object), object)
	if w.prepare(ctx, http.MethodGet, path, nil).Err() == nil { // users may add labels to objects of the manifests
		return w.prepare(ctx, http.MethodPatch, path, object).Err()
	}
	if err := w.install(ctx, object); err != nil {
		return err
	}
	isInside := func(s *check.Sample) bool { return get(s.Object, "metadata", "namespace") == nameOf(object) }
	if kind := object["kind"]; kind != "CustomResourceDefinition" && nameOf(object) != "" &&
		(kind != "Namespace" || !slices.ContainsFunc(w.Written, isInside)) {
		w.Setup = append(w.Setup, object)
		w.state.setup = w.Setup
	}
	return nil
}

// setupNamespace returns the namespace for objects in samples.setup that name none: that of the first such sample.
func (w *Webhook) setupNamespace() string {
	for _, s := range w.Written {
		r := w.ResourceOf(s.Object)
		if s.Source != "" && r != nil && r.IsNamespaced && get(s.Object, "metadata", "namespace") == nil {
			return w.namespaceFor(r)
		}
	}
	return Namespace
}

// namespaceFor returns the namespace for a sample of a resource that names none. It is Namespace, unless the
// webhooks for the resource select others by their names.
func (w *Webhook) namespaceFor(r *check.Resource) string {
	name := Namespace
	for _, s := range w.selections() {
		if s.names(r) && s.namespace() == Namespace {
			return Namespace
		} else if s.names(r) && name == Namespace {
			name = s.namespace()
		}
	}
	return name
}
