package sender

import (
	"context"
	"errors"
	"net/http"
	"reflect"
	"slices"
	"time"

	"github.com/google/uuid"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/apiclient"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/program"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/registration"
)

// storage gives the API server the objects that a step needs, and removes those of earlier steps.
type storage struct {
	api          *apiclient.Client
	clock        clock.PassiveClock
	program      *program.Program
	registration *registration.Manager
	// deleteAsUser deletes an object with a request that webhooks get.
	deleteAsUser    func(context.Context, Object)
	needsRealWrites bool
	state           state
	setUpAt         time.Time // when a setup object was last created, or a namespace labeled
	// setupWrites are the writes that have created or removed a setup, or labeled a namespace.
	setupWrites program.Writes
	// namespaces is the field Namespaces of the last step. undoPatches revert it, by their URL paths.
	namespaces  []Object
	undoPatches map[string]Object
	// uids maps each uid that is written in a setup object to the uid that the API server assigned.
	// Requests use the assigned uids and results use the written ones, so that the results of a
	// step stay the same when its setup is created again.
	uids map[string]string
}

// state is what steps have stored on the API server, besides the manifests.
type state struct {
	setup      []Object
	object     Object      // at most one, so that inputs do not affect each other
	user       *check.User // of the step, or nil
	isDeleting bool
	isChanged  bool // the stored object may differ from object, so it cannot be reused
	// gap says why a valid object could not be stored.
	gap reports.Gap
}

// hasSetup reports whether the API server has the setup and the namespaces of a step.
func (s *storage) hasSetup(step check.Step) bool {
	return areEqual(step.Setup, s.state.setup) && areEqual(step.Namespaces, s.namespaces)
}

func areEqual(a, b []Object) bool {
	return slices.EqualFunc(a, b, func(x, y Object) bool { return reflect.DeepEqual(x, y) })
}

// isArranged reports whether the API server has the state that a step needs.
func (s *storage) isArranged(step check.Step) bool {
	return s.hasSetup(step) && !s.state.isChanged && reflect.DeepEqual(step.Old, s.state.object) &&
		step.IsDeleting == s.state.isDeleting
}

// arrange gives the API server the state that a step needs. It reports whether that is possible: the
// API server may reject the objects.
func (s *storage) arrange(ctx context.Context, step check.Step) bool {
	if s.isArranged(step) {
		return true
	}
	s.removeObject(ctx)
	isArranged := true
	if !s.hasSetup(step) {
		s.labelNamespaces(ctx, step.Namespaces)
		isArranged = s.replaceSetup(ctx, step.Setup) == nil
		if object := step.Subject(); object != nil && len(step.Setup) > 0 {
			s.program.AwaitKind(ctx, object)
		}
	}
	if step.Old != nil && isArranged {
		isArranged = s.store(ctx, step.Old, step.IsDeleting)
	}
	return isArranged && s.api.Err() == nil
}

// labelNamespaces gives namespaces the metadata of a step, in place of that of the last step.
func (s *storage) labelNamespaces(ctx context.Context, namespaces []Object) {
	if areEqual(namespaces, s.namespaces) {
		return
	}
	for path, patch := range s.undoPatches {
		s.api.Fail(s.api.Do(ctx, http.MethodPatch, path, patch).Err())
	}
	s.namespaces, s.undoPatches = namespaces, map[string]Object{}
	for _, namespace := range namespaces {
		before, _ := s.api.Read(ctx, namespace)
		path := s.api.PathOf(namespace)
		if s.api.Do(ctx, http.MethodPatch, path, namespace).Err() == nil { // the case reports an invalid label
			s.undoPatches[path] = edit.MergePatch(edit.Merged(before, namespace), before)
		}
	}
	s.api.Fail(s.api.WaitUntilInEffect(ctx))
	s.setUpAt = s.clock.Now()
	s.setupWrites[corev1.Resource("namespaces")] = s.setUpAt
}

// store stores the object of a step, and reports whether the API server has accepted it.
func (s *storage) store(ctx context.Context, object Object, isDeleting bool) bool {
	s.registration.AddCandidate(check.Step{Old: object, Setup: s.state.setup})
	response := s.api.Create(ctx, s.withRealUIDs(check.AsInCluster(object)))
	if response.Status().Reason == metav1.StatusReasonAlreadyExists { // it belongs to the manifests or to a controller
		s.state.gap = reports.Gap{
			Key: "name", Reason: "Gatehouse cannot create a sample, because another object has its name",
			Fix: "Give the sample another name, or leave the other object out.",
		}
		return false
	}
	if response.Code >= http.StatusInternalServerError {
		s.state.gap = reports.Gap{
			Key: "store", Reason: "the API server fails to store an object that Gatehouse needs for a test request",
			Fix: "If the conversion webhook of its kind fails, fix that first.",
		}
	}
	if response.Err() == nil && isDeleting {
		response = s.api.Do(ctx, http.MethodDelete, s.api.PathOf(object), apiclient.DeleteNow())
	}
	s.state.object, s.state.isDeleting, s.state.isChanged = object, isDeleting, response.Err() != nil
	return response.Err() == nil
}

// removeObject removes the object that the last step has stored, and lets the webhook undo its side
// effects.
func (s *storage) removeObject(ctx context.Context) {
	if s.state.object != nil && s.needsRealWrites && !s.state.isDeleting {
		s.deleteAsUser(ctx, s.state.object)
	}
	s.discardObject(ctx)
}

// discardObject is like removeObject, but no webhook sees it. It does not wait for the controllers,
// which would cost a tenth of a second for each update; arrangeFor does that before a creation.
func (s *storage) discardObject(ctx context.Context) {
	switch {
	case s.state.object == nil:
	case s.state.isDeleting: // the program has had its moment for finalizers
		s.api.Fail(s.api.Remove(ctx, s.state.object))
	default:
		s.api.Fail(s.program.Discard(ctx, s.state.object))
	}
	s.state = state{setup: s.state.setup}
}

// replaceSetup replaces the objects to which samples may refer.
func (s *storage) replaceSetup(ctx context.Context, setup []Object) error {
	kept, hasLateKind := s.keptFor(setup), false
	for _, object := range slices.Backward(s.state.setup) {
		if !contains(kept, object) {
			delete(s.uids, edit.UIDOf(object))
			s.api.Fail(s.program.Remove(ctx, object))
			s.noteSetupWrite(object)
			hasLateKind = hasLateKind || s.api.IsLateKind(object)
		}
	}
	var errs []error
	var installed []Object
	for _, object := range setup {
		var err error
		if !contains(kept, object) {
			s.program.AwaitKind(ctx, object)
			s.registration.AddCandidate(check.Step{Old: object, Setup: installed})
			err = s.install(ctx, object)
			s.setUpAt = s.clock.Now()
			s.noteSetupWrite(object)
			hasLateKind = hasLateKind || s.api.IsLateKind(object)
		}
		if err == nil {
			installed = append(installed, object)
		}
		errs = append(errs, err)
	}
	s.state.setup = installed
	if hasLateKind { // the program has to start or to stop a watch, which takes longer than an event
		s.program.WaitForCaches(ctx)
	}
	return errors.Join(errs...)
}

func (s *storage) noteSetupWrite(object Object) {
	if r := s.api.ResourceOf(object); r != nil {
		s.setupWrites[r.GroupResource()] = s.clock.Now()
	}
}

// keptFor returns the objects of the current setup that can stay for the next setup. An object
// whose CRD the program created at run time cannot stay if an earlier object is removed, because
// the program may then delete the CRD.
func (s *storage) keptFor(next []Object) (kept []Object) {
	for i, object := range s.state.setup {
		mayLoseKind := len(kept) < i && s.api.IsLateKind(object)
		if contains(next, object) && !mayLoseKind {
			kept = append(kept, object)
		}
	}
	return kept
}

func contains(list []Object, object Object) bool {
	return slices.ContainsFunc(list, func(other Object) bool { return reflect.DeepEqual(object, other) })
}

// install creates an object of the setup, and remembers its uid if others can refer to it.
func (s *storage) install(ctx context.Context, object Object) error {
	err := s.api.Install(ctx, s.withRealUIDs(object))
	if err != nil || uuid.Validate(edit.UIDOf(object)) != nil {
		return err
	}
	if stored, err := s.api.Read(ctx, object); err == nil {
		s.uids[edit.UIDOf(object)] = edit.UIDOf(stored)
	}
	return nil
}

// withRealUIDs returns an object that refers to the setup by the uids that the API server has chosen.
func (s *storage) withRealUIDs(object Object) Object { return edit.ReplaceTexts(object, s.uids) }

// withWrittenUIDs is the opposite of withRealUIDs.
func (s *storage) withWrittenUIDs(object Object) Object {
	written := map[string]string{}
	for own, chosen := range s.uids {
		written[chosen] = own
	}
	return edit.ReplaceTexts(object, written)
}
