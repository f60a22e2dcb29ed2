package controllers

import (
	"context"
	"fmt"
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	coreinformers "k8s.io/client-go/informers/core/v1"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/tools/cache"
	"k8s.io/kubernetes/pkg/controller"
)

// newFailureReporter returns a runner that calls Options.PodsNotCreated. All controllers of
// workloads record an event when they cannot create a pod.
func newFailureReporter(m *manager) (runner, error) {
	events := coreinformers.NewFilteredEventInformer(m.adminClient, "", 0, nil, func(options *metav1.ListOptions) {
		options.FieldSelector = fields.OneTermEqualSelector("reason", controller.FailedCreatePodReason).String()
	})
	start := metav1.Now().Rfc3339Copy()
	var reported sync.Map // has the uids of workloads
	l, err := newLoop(func(ctx context.Context, name cache.ObjectName) error {
		object, exists, err := events.GetStore().GetByKey(name.String())
		if !exists || object.(*corev1.Event).LastTimestamp.Before(&start) { // an earlier server has reported it
			return err
		}
		event := object.(*corev1.Event)
		kind, workload, uid, err := m.workloadOf(ctx, event.InvolvedObject)
		if err != nil {
			return unlessGone(err)
		}
		if _, isReported := reported.LoadOrStore(uid, true); !isReported {
			m.PodsNotCreated(fmt.Sprintf("%s %s/%s", kind, event.InvolvedObject.Namespace, workload), event.Message)
		}
		return nil
	}, events)
	return together(l, untilDone(events.RunWithContext)), err
}

// workloadOf returns the controller of an object, such as the Deployment of a ReplicaSet, or else
// the object.
func (m *manager) workloadOf(ctx context.Context, o corev1.ObjectReference) (kind, name string, _ types.UID, _ error) {
	gvk := schema.FromAPIVersionAndKind(o.APIVersion, o.Kind)
	if resource, ok := m.Registry.ForKind(gvk); ok {
		object, err := metadata.NewForConfigOrDie(m.admin).Resource(resource.GVR).Namespace(o.Namespace).
			Get(ctx, o.Name, metav1.GetOptions{})
		if err != nil {
			return "", "", "", err
		}
		if owner := metav1.GetControllerOf(object); owner != nil {
			return owner.Kind, owner.Name, owner.UID, nil
		}
	}
	return o.Kind, o.Name, o.UID, nil
}
