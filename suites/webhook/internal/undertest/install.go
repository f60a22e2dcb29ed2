package undertest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// This file creates the objects of the manifests.

// installManifests creates the objects of the manifests, as kubectl apply does. It postpones those that may need the
// webhook or a CRD that its process creates.
func (w *Webhook) installManifests(ctx context.Context) error {
	if err := w.api.discover(ctx, nil); err != nil {
		return err
	}
	if err := cmp.Or(w.api.addDefaults(ctx, metav1.NamespaceDefault), w.Registration.holdConversions(ctx)); err != nil {
		return err
	}
	var rejected []error
	objects := w.Manifests.Installed
	for ; len(objects) > 0 && manifests.IsBasic(objects[0]); objects = objects[1:] {
		if err := w.installManifest(ctx, objects[0]); err != nil {
			rejected = append(rejected, w.api.rejection(w.Redactor, objects[0].Object, objects[0].Position, err))
		}
	}
	if len(rejected) > 0 {
		return errors.Join(rejected...)
	}
	w.Registration.stored.install(ctx)
	if err := w.api.rediscover(ctx, w.Manifests.CRDs); err != nil {
		return err
	}
	for _, object := range objects {
		if w.installManifest(ctx, object) != nil {
			w.postponed = append(w.postponed, object)
		}
	}
	return w.api.waitUntilInEffect(ctx)
}

// rediscover waits until new CRDs are served, and reads the resources again.
func (a *api) rediscover(ctx context.Context, crds []*apiextensionsv1.CustomResourceDefinition) error {
	return errors.Join(a.waitUntilInEffect(ctx), a.discover(ctx, crds))
}

// isInstallable reports whether the API server serves the kind of an object, and can work with it. It could not
// reach the server of an APIService, without which namespaces are never deleted.
func (a *api) isInstallable(object Object) bool {
	return a.ResourceOf(object) != nil && object["kind"] != "APIService"
}

func (w *Webhook) installManifest(ctx context.Context, o manifest.Object) error {
	if !w.api.isInstallable(o.Object) {
		return fmt.Errorf("it does not serve the kind %s of %s", o.GetKind(), o.GetAPIVersion())
	}
	return w.api.install(ctx, w.api.inNamespace(check.AsWritten(o.Object), w.Manifests.Namespace))
}

// installPostponed creates the rest of the manifests, now that the webhook runs. These requests
// go through it.
func (w *Webhook) installPostponed(ctx context.Context) error {
	if err := w.api.rediscover(ctx, w.Manifests.CRDs); err != nil {
		return err
	}
	for _, o := range w.postponed {
		if !w.api.isInstallable(o.Object) {
			w.Undefined = append(w.Undefined, o)
			continue
		}
		if err := w.api.createAsUser(ctx, w.api.inNamespace(check.AsWritten(o.Object),
			w.Manifests.Namespace)); err != nil {
			rejected, other := manifest.Extract[*manifest.InvalidError](w.api.rejection(w.Redactor, o.Object,
				o.Position, err))
			if other != nil {
				return other
			}
			w.Rejected = append(w.Rejected, rejected...)
		}
	}
	return nil
}

// createAsUser creates an object with the mutations and the validations of the webhook, as its installer would.
func (a *api) createAsUser(ctx context.Context, object Object) error {
	answer := a.send(ctx, *check.Administrator(), http.MethodPost, collectionPath(a.ResourceOf(object), object), object)
	if answer.Status().Reason == metav1.StatusReasonAlreadyExists {
		return nil
	}
	return answer.Err()
}

// rejection returns the error for a manifest that was not created. It is a *manifest.InvalidError, unless
// the API server has not answered.
func (a *api) rejection(redactor secrets.Redactor, object Object, at manifest.Position, err error) error {
	failure, hasAnswered := errors.AsType[*apierrors.StatusError](err)
	if hasAnswered {
		err = errors.New(redactor.Status(failure.ErrStatus, secrets.Is(object)).Message)
	} else if a.ResourceOf(object) != nil {
		return err
	}
	return &manifest.InvalidError{
		Position: at, Object: fmt.Sprint(object["kind"], " ", nameOf(object)),
		Err: fmt.Errorf("the API server rejects the object: %w", err),
	}
}
