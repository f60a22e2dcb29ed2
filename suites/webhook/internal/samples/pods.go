package samples

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"

	"github.com/google/uuid"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// This file derives pods from workloads, as their controllers do. Webhooks get only the first pod,
// and no request for the ReplicaSet, the Job or the claims. Unlike in a cluster, no
// ControllerRevision exists, the label controller-revision-hash has another value, the owners have
// no status, managedFields name Gatehouse, and the pod gets no pull secrets from its service
// account.

// pods returns the pods that controllers create for the workloads in the manifests and in
// the samples. It returns nil if the program serves no webhook for pods.
func (s *Sampler) pods(ctx context.Context, written []*check.Sample) (pods []*check.Sample) {
	if !s.project.GetsNewPods() {
		return nil
	}
	for _, own := range s.project.Manifests.Workloads {
		workload := edit.With(own.Object.Object, own.Namespace, "metadata", "namespace")
		pod := s.podOf(ctx, workload)
		if own.Kind == "Pod" {
			pod = &check.Sample{Object: edit.With(workload, own.Name+"-copy", "metadata", "name")}
		}
		if pod != nil { // or else the workload is reported as rejected
			pod.Source, pod.Position = check.OwnPod, own.Object.Position
			pods = append(pods, pod)
		}
	}
	for _, sample := range written {
		isAllowed := sample.Source == check.Admitted || (sample.Source == check.Unvaried && sample.Case != "")
		if !isAllowed || !s.createsPods(sample.Object) {
			continue
		}
		workload := s.sender.Send(ctx, sample.Creation().InMode(check.DryRun)).Stored()
		if workload == nil { // a check reports that
			workload = sample.Object
		}
		if pod := s.podOf(ctx, workload); pod != nil {
			pod.Source, pod.Position, pod.Workload = check.WorkloadPod, sample.Position, sample
			pod.IsFromCase, pod.Setup = sample.IsFromCase, slices.Concat(sample.Setup, pod.Setup)
			pod.Namespaces = sample.Namespaces
			pods = append(pods, pod)
		}
	}
	return pods
}

// resolvePods finds out which of the author's other samples the pod of each workload needs, and
// adds them to the pod's setup. The order of the samples does not matter here, because controllers
// retry creating a pod.
func (s *Sampler) resolvePods(ctx context.Context, written []*check.Sample) {
	stored := sync.OnceValue(func() (all []Object) {
		for _, sample := range written {
			if r := s.sender.Send(ctx, sample.Creation().InMode(check.DryRun)); r.Allowed() && !r.IsConflict {
				all = append(slices.DeleteFunc(all, edit.IsSameAs(r.Stored())), r.Stored())
			}
		}
		return all
	})
	for _, pod := range s.usable {
		if slices.Contains(written, pod.Workload) {
			isInSetup := func(object Object) bool { return slices.ContainsFunc(pod.Setup, edit.IsSameAs(object)) }
			pod.Setup = s.findSetup(ctx, pod, slices.DeleteFunc(slices.Clone(stored()), isInSetup)).Setup
		}
	}
}

// stopVaryingBarePods turns off the variations of a generated pod, which has no owner, if the
// webhook denies it and the pods of workloads can be varied instead.
func (s *Sampler) stopVaryingBarePods(ctx context.Context) {
	if !slices.ContainsFunc(s.usable, func(sample *check.Sample) bool { return sample.Source == check.WorkloadPod }) {
		return
	}
	for _, sample := range s.usable {
		isBare := sample.Source == check.Builtin && sample.Object["kind"] == "Pod"
		if isBare && s.sender.Send(ctx, sample.Creation().InMode(check.DryRun)).Denied() {
			sample.Source = check.Unvaried
		}
	}
}

func (s *Sampler) createsPods(object Object) bool {
	r := s.api.ResourceOf(object)
	return r != nil && r.Kind != "Pod" && workloads.Is(schema.GroupKind{Group: r.Group, Kind: r.Kind})
}

// podOf returns the first pod that controllers would create for a workload. The pod's owners and
// PersistentVolumeClaims are in its setup, so they exist only during the requests for that pod.
// podOf returns nil for other objects, and if the API server rejects the workload.
func (s *Sampler) podOf(ctx context.Context, workload Object) *check.Sample {
	if !s.createsPods(workload) {
		return nil
	}
	s.sender.Clear(ctx)
	pod := &check.Sample{Object: workload, Name: edit.NameOf(workload) + "-*"}
	for s.createsPods(pod.Object) {
		owner, err := s.api.Read(ctx, pod.Object)
		if err != nil || edit.NameOf(owner) == "" { // it is not among the manifests
			owner = s.asStored(ctx, pod.Object)
			written := edit.With(check.AsWritten(pod.Object), edit.NameOf(owner), "metadata", "name")
			pod.Setup = append(pod.Setup, edit.With(written, edit.UIDOf(owner), "metadata", "uid"))
		}
		typed, err := workloads.Decode(owner)
		if err != nil {
			return nil
		}
		for _, child := range workloads.Children(ctx, typed) { // the pod or its next owner comes last
			pod.Object, pod.User = child.Manifest(), workloads.ServiceAccount(metav1.NamespaceSystem, child.Controller)
			if pod.Object["kind"] == "PersistentVolumeClaim" {
				pod.Setup = append(pod.Setup, pod.Object)
			}
		}
	}
	return pod
}

// asStored returns a workload with the defaults of the API server, and with a uid that is the same in each run
// and namespace. It returns nil if the API server rejects the workload.
func (s *Sampler) asStored(ctx context.Context, workload Object) Object {
	path := s.api.ResourceOf(workload).CollectionPath(workload) + "?dryRun=All"
	stored := s.api.Do(ctx, http.MethodPost, path, check.AsWritten(workload)).Fields()
	if stored == nil {
		return nil
	}
	uid := uuid.NewSHA1(uuid.Nil, fmt.Append(nil, workload["kind"], " ", edit.NameOf(workload))).String()
	return edit.ReplaceTexts(stored, map[string]string{edit.UIDOf(stored): uid}) // a Job also has it in labels
}
