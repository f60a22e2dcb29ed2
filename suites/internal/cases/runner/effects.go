package runner

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

// effectTimeout limits the wait for writes to take effect. It matters only if a target hangs:
// targets have a shorter timeout of their own, with a more specific error.
const effectTimeout = 150 * time.Second

// roles returns the resources that role bindings refer to.
func roles() sets.Set[schema.GroupResource] {
	return sets.New(
		schema.GroupResource{Group: rbacv1.GroupName, Resource: "roles"},
		schema.GroupResource{Group: rbacv1.GroupName, Resource: "clusterroles"},
	)
}

var priorityClasses = schema.GroupResource{Group: schedulingv1.GroupName, Resource: "priorityclasses"}

var customResourceDefinitions = apiextensionsv1.Resource("customresourcedefinitions")

// pendingEffects collects the writes of a case that some servers apply with a delay, and waits
// until they are in effect: configurations, policies and their params, roles, changes of
// namespaces, and CRDs.
type pendingEffects struct {
	runner  *Runner
	needs   []format.Need
	params  sets.Set[schema.GroupResource]
	pending sets.Set[schema.GroupResource]
	// hasAny means that the case made at least one write that servers may apply with a delay.
	hasAny bool
	// unconfirmed holds a message for each wait in which the target could only sleep for a fixed
	// time, without confirming that the write was in effect (cluster.ErrUnconfirmed).
	unconfirmed []string
	// missingKinds are the param kinds of policies that the server did not serve when the policy
	// was written.
	missingKinds sets.Set[schema.GroupVersionKind]
}

func newPendingEffects(s *Runner, needs []format.Need) *pendingEffects {
	return &pendingEffects{
		runner: s, needs: needs, params: sets.New[schema.GroupResource](), pending: sets.New[schema.GroupResource](),
		missingKinds: sets.New[schema.GroupVersionKind](),
	}
}

// add records a successful write, so that wait waits for it if servers may apply it with a delay.
// For a CRD, add itself waits until the CRD is served.
func (e *pendingEffects) add(ctx context.Context, a *action, got *client.Response) error {
	resource := a.resource.GroupResource()
	switch {
	case resource == customResourceDefinitions:
		e.hasAny = true
		if e.runner.waitsLong || (a.request.Method != http.MethodPost && a.request.Method != http.MethodDelete) {
			e.pending.Insert(resource) // no wait for new CRDs: waitUntilServed checks them
		}
		return e.waitUntilServed(ctx, a, got)
	case resource.Group == admissionregistrationv1.GroupName:
		if err := e.addPolicy(ctx, got.Object); err != nil {
			return err
		}
		e.pending.Insert(resource)
	case e.params.Has(resource), resource == priorityClasses && slices.Contains(e.needs, format.NeedInTreePlugins):
		e.pending.Insert(resource)
	case resource.Group == rbacv1.GroupName && !(a.request.Method == http.MethodPost && roles().Has(resource)):
		// a new role has no effect without a binding
		e.pending.Insert(resource)
		e.pending = e.pending.Union(roles())
	case resource.Group == "" && resource.Resource == "namespaces" && a.request.Method != http.MethodPost:
		// The server reads a namespace from storage if it is not in the cache. So a new namespace
		// is visible at once, and only changes can be delayed.
		e.pending.Insert(resource)
	}
	return nil
}

// addPolicy calls addParams for the spec.paramKind of object, if it is a policy that has one.
func (e *pendingEffects) addPolicy(ctx context.Context, object any) error {
	m, _ := object.(map[string]any)
	spec, _ := m["spec"].(map[string]any)
	kind, _ := spec["paramKind"].(map[string]any)
	if kind == nil {
		return nil
	}
	apiVersion, _ := kind["apiVersion"].(string)
	name, _ := kind["kind"].(string)
	gv, err := schema.ParseGroupVersion(apiVersion)
	if err != nil {
		return nil // the server accepted the policy, but this kind cannot have objects
	}
	return e.addParams(ctx, gv.WithKind(name))
}

// addParams records that a policy uses this kind for its params, so that the case waits for writes
// of such objects. If the kind is not served yet, it is kept in missingKinds until its CRD is
// created.
func (e *pendingEffects) addParams(ctx context.Context, kind schema.GroupVersionKind) error {
	found, err := e.runner.client.ResourceOf(ctx, kind)
	if _, ok := errors.AsType[*client.NotServedError](err); ok {
		e.missingKinds.Insert(kind)
		return nil
	}
	if err != nil {
		return err
	}
	e.params.Insert(found.GroupResource())
	e.pending.Insert(found.GroupResource())
	return nil
}

// wait waits until all added writes are in effect.
func (e *pendingEffects) wait(ctx context.Context) error {
	if e.pending.Len() == 0 {
		return nil
	}
	e.hasAny = true
	if err := e.waitFor(ctx, e.pending.UnsortedList()...); err != nil {
		return err
	}
	e.pending = sets.New[schema.GroupResource]()
	return nil
}

// waitFor waits until the writes of some resources are in effect.
func (e *pendingEffects) waitFor(ctx context.Context, resources ...schema.GroupResource) error {
	ctx, cancel := context.WithTimeout(ctx, effectTimeout)
	defer cancel()
	switch err := e.runner.waitUntilEffective(ctx, resources...); {
	case errors.Is(err, cluster.ErrUnconfirmed):
		e.unconfirmed = slices.Compact(append(e.unconfirmed, err.Error()))
		return nil
	case err == nil, errors.Is(err, cluster.ErrNoEffect), errors.Is(err, cluster.ErrTooSlow):
		return err
	default:
		return fmt.Errorf("%w: %w", ErrCannotWait, err)
	}
}

var (
	// ErrCannotWait means that the suite could not check whether a write is in effect, because the
	// check itself failed. In contrast, cluster.ErrNoEffect means that the check worked and saw no
	// effect.
	ErrCannotWait = errors.New("the suite cannot find out when changes take effect")
)

// WaitForConfigurations waits until all earlier changes of webhook configurations and policies are
// in effect. A deleted policy still applies for up to a second.
func (s *Runner) WaitForConfigurations(ctx context.Context) error {
	served, err := s.client.Discover(ctx, admissionregistrationv1.SchemeGroupVersion)
	if err != nil {
		return err
	}
	effects := newPendingEffects(s, nil)
	for _, r := range served {
		if slices.Contains(s.Mechanisms, model.MechanismOf(r.GroupResource())) {
			effects.pending.Insert(r.GroupResource())
		}
	}
	return effects.wait(ctx)
}

// waitUntilServed waits until the server serves all versions of a CRD.
func (e *pendingEffects) waitUntilServed(ctx context.Context, a *action, got *client.Response) error {
	crd := apiextensionsv1.CustomResourceDefinition{}
	object, _ := got.Object.(map[string]any)
	if object["kind"] != "CustomResourceDefinition" {
		return nil // a deletion returns a Status
	}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object, &crd); err != nil {
		return fmt.Errorf("decode the CRD: %w", err)
	}
	e.runner.client.Forget(crd.Spec.Group)
	if a.request.Method == http.MethodDelete {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, cluster.EstablishTimeout)
	defer cancel()
	path := a.objectPath(got)
	for i, v := range crd.Spec.Versions {
		if !v.Served {
			continue
		}
		served := schema.GroupVersionResource{Group: crd.Spec.Group, Version: v.Name,
			Resource: crd.Spec.Names.Plural}
		waitFor := e.waitForResource
		if i > 0 {
			waitFor = e.waitForLaterVersion
		}
		if err := waitFor(ctx, path, served); err != nil {
			return fmt.Errorf("wait until %s is served: %w", served, err)
		}
	}
	// A policy whose paramKind this CRD defines could not work until now. Wait for its params too,
	// because the server needs a moment to load them.
	for kind := range e.missingKinds {
		if kind.Group != crd.Spec.Group {
			continue
		}
		if err := e.addParams(ctx, kind); err != nil {
			return err
		}
	}
	return nil
}

// waitForResource waits until a resource is in discovery and can be listed. It also returns if the
// server will never serve it.
func (e *pendingEffects) waitForResource(
	ctx context.Context, crd string, gvr schema.GroupVersionResource,
) error {
	return wait.PollUntilContextCancel(ctx, 50*time.Millisecond, true, func(ctx context.Context) (bool, error) {
		_, listed, err := e.runner.client.Find(ctx, gvr.GroupVersion(),
			func(r client.Resource) bool { return r.Resource == gvr.Resource })
		if err != nil {
			return false, err
		}
		if listed {
			path := client.Resource{GroupVersionResource: gvr}.Path("", "", "")
			isServed, err := e.runner.exists(cluster.SendOnce(ctx), path) // a 429 is usual while its cache starts
			if isServed || err != nil {
				return isServed, err
			}
		}
		reason, err := e.whyNeverServed(ctx, crd) // it can be deleted after discovery has listed it
		return reason != "", err
	})
}

// whyNeverServed returns why the CRD at this path is not served, if it is gone, has the names of
// another custom resource, or has an invalid caBundle. Otherwise, it returns "".
func (e *pendingEffects) whyNeverServed(ctx context.Context, path string) (string, error) {
	got, err := e.runner.client.Do(ctx, &client.Request{Method: http.MethodGet, Path: path})
	if err == nil && got.Code == http.StatusNotFound {
		return "it was deleted", nil
	} else if err != nil || got.Code != http.StatusOK {
		return "", err
	}
	crd := apiextensionsv1.CustomResourceDefinition{}
	object, _ := got.Object.(map[string]any)
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object, &crd); err != nil {
		return "", fmt.Errorf("decode the CRD: %w", err)
	}
	for _, c := range crd.Status.Conditions {
		if (c.Type == apiextensionsv1.NamesAccepted && c.Status == apiextensionsv1.ConditionFalse) ||
			(c.Type == apiextensionsv1.Established && c.Reason == "InvalidCABundle") {
			return c.Reason + ": " + c.Message, nil
		}
	}
	return "", nil
}
