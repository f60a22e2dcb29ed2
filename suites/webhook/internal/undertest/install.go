package undertest

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// This file creates the objects of the manifests.

// installManifests creates the objects of the manifests, as kubectl apply does. It postpones those that may need the
// webhook or a CRD that its process creates.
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

// rediscover waits until new CRDs are served, and reads the resources again.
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

// installPostponed creates the rest of the manifests, now that the webhook runs. These requests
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
	return nil
}

// createAsUser creates an object with the mutations and the validations of the webhook.
func (w *Webhook) createAsUser(ctx context.Context, object Object) error {
	answer := w.send(ctx, userOfCases(), http.MethodPost, collectionPath(w.ResourceOf(object), object), object)
	if answer.Status().Reason == metav1.StatusReasonAlreadyExists {
		return nil
	}
	return answer.Err()
}
