package undertest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/permissions"
)

// This file creates the objects of the manifests.

// installManifests creates the objects of the manifests, as kubectl apply does. It postpones those that may need the
// webhook or a CRD that its process creates.
func (w *Webhook) installManifests(ctx context.Context) (postponed []manifest.Object, _ error) {
	if err := w.API.Discover(ctx, nil); err != nil {
		return nil, err
	}
	if err := cmp.Or(w.API.AddDefaults(ctx, metav1.NamespaceDefault), w.Registration.HoldConversions(ctx)); err != nil {
		return nil, err
	}
	reviewer, err := permissions.NewReviewer(ctx, w.API, w.Project)
	if err != nil {
		return nil, err
	}
	var rejected []error
	objects := w.Manifests.Installed
	for ; len(objects) > 0 && installation.IsBasic(objects[0]); objects = objects[1:] {
		if err := w.installManifest(ctx, objects[0]); err != nil {
			rejected = append(rejected, w.rejection(objects[0], err))
		}
	}
	if len(rejected) > 0 {
		return nil, errors.Join(rejected...)
	}
	if w.permissions, err = reviewer.Review(ctx); err != nil {
		return nil, err
	}
	w.Registration.Install(ctx)
	if err := w.API.Rediscover(ctx, w.Manifests.CRDs); err != nil {
		return nil, err
	}
	for _, object := range objects {
		if w.installManifest(ctx, object) != nil {
			postponed = append(postponed, object)
		}
	}
	return postponed, w.API.WaitUntilInEffect(ctx)
}

// checkHasWebhook returns an error if the manifests have no webhook, and no program could register one.
func (w *Webhook) checkHasWebhook(ctx context.Context) error {
	const advice = "add a ValidatingWebhookConfiguration or a MutatingWebhookConfiguration"
	var err error
	switch account := w.Manifests.WebhookServiceAccount(); {
	case len(w.Manifests.AllWebhooks()) > 0:
		return nil
	case w.Config.URL != "":
		err = errors.New("found no webhook in the manifests: " + advice)
	case w.Program.MayRegister(ctx):
		return nil
	default:
		err = fmt.Errorf("found no webhook in the manifests, and no role lets the service account %s/%s register "+
			"one: %s", account.Namespace, account.Name, advice)
	}
	for _, skipped := range w.Skipped {
		err = errors.Join(err, skipped)
	}
	return &reports.InputError{Err: err}
}

// rejection returns the error for an object that the API server has not created. For a value of the wrong
// type, it has the line of the field, which the message of the API server lacks.
func (w *Webhook) rejection(o manifest.Object, err error) error {
	if typed, unknown := manifest.BuiltInTypes().New(o.GroupVersionKind()); unknown == nil {
		if wrong := manifest.Decode(o.Object, typed); wrong != nil {
			return installation.Invalid(o, wrong)
		}
	}
	return w.API.Rejection(w.Redactor(), o.Object, o.Position, err)
}

func (w *Webhook) installManifest(ctx context.Context, o manifest.Object) error {
	if !w.API.IsInstallable(o.Object) {
		return fmt.Errorf("it does not serve the kind %s of %s", o.GetKind(), o.GetAPIVersion())
	}
	return w.API.Install(ctx, w.API.InNamespace(o.Object, w.Manifests.Namespace))
}

// installPostponed creates the rest of the manifests, now that the webhook runs. These requests
// go through it.
func (w *Webhook) installPostponed(ctx context.Context, postponed []manifest.Object) error {
	if err := w.API.Rediscover(ctx, w.Manifests.CRDs); err != nil {
		return err
	}
	defer w.API.EndInstallation()
	isCustom := func(o manifest.Object) bool { return cmp.Or(w.API.ResourceOf(o.Object), &check.Resource{}).CRD != nil }
	mayHaveTemplate := slices.ContainsFunc(w.Manifests.Installed, isCustom) // for which the program defines a kind
	for _, o := range postponed {
		if mayHaveTemplate && w.API.ResourceOf(o.Object) == nil {
			w.Program.AwaitKind(ctx, o.Object)
		}
		if !w.API.IsInstallable(o.Object) {
			w.Undefined = append(w.Undefined, o)
			continue
		}
		if err := w.API.CreateAsUser(ctx, w.API.InNamespace(o.Object, w.Manifests.Namespace)); err != nil {
			rejected, other := manifest.Extract[*manifest.InvalidError](w.rejection(o, err))
			if other != nil {
				return other
			}
			w.Rejected = append(w.Rejected, rejected...)
		}
	}
	return nil
}
