package plugins

import (
	"context"
	"io"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/admission/plugin/resourcequota"
	quotaconfig "k8s.io/apiserver/pkg/admission/plugin/resourcequota/apis/resourcequota"
	"k8s.io/apiserver/pkg/admission/plugin/resourcequota/apis/resourcequota/validation"
	quota "k8s.io/apiserver/pkg/quota/v1"
	"k8s.io/apiserver/pkg/quota/v1/generic"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	corev1listers "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/util/retry"
	"k8s.io/kubernetes/pkg/quota/v1/evaluator/core"
	"k8s.io/kubernetes/pkg/quota/v1/install"
)

// quotas implements the admission plugin ResourceQuota with Kubernetes' resourcequota.CheckRequest.
// Kubernetes' complete plugin is not used, because it logs to stderr and starts goroutines that the
// server cannot wait for when it stops.
type quotas struct {
	*admission.Handler
	config     *quotaconfig.Configuration
	evaluators quota.Registry
	stored     corev1listers.ResourceQuotaLister
	client     kubernetes.Interface
	// charging holds the locks of namespaces. It maps a namespace whose quotas are being updated to
	// a channel that is closed when the update ends.
	charging sync.Map
}

var _ admission.ValidationInterface = (*quotas)(nil)

func newQuotas(
	config io.Reader, stored informers.SharedInformerFactory, client kubernetes.Interface,
) (*quotas, error) {
	configuration, err := resourcequota.LoadConfiguration(config)
	if err != nil {
		return nil, err
	}
	if errs := validation.ValidateConfiguration(configuration); len(errs) > 0 {
		return nil, errs.ToAggregate()
	}
	// Leave out ResourceClaims, because their evaluator needs a running informer.
	evaluators, err := core.NewEvaluators(nil, stored, func(resource schema.GroupVersionResource) bool {
		return resource != resourcev1.SchemeGroupVersion.WithResource("resourceclaims")
	})
	if err != nil {
		return nil, err
	}
	return &quotas{
		Handler:    admission.NewHandler(admission.Create, admission.Update),
		config:     configuration,
		evaluators: generic.NewRegistry(evaluators),
		stored:     stored.Core().V1().ResourceQuotas().Lister(),
		client:     client,
	}, nil
}

// Validate implements admission.ValidationInterface.
func (q *quotas) Validate(_ context.Context, a admission.Attributes, _ admission.ObjectInterfaces) error {
	resource := a.GetResource().GroupResource()
	if _, ignored := install.DefaultIgnoredResources()[resource]; ignored || a.GetNamespace() == "" ||
		resource == corev1.Resource("namespaces") {
		return nil
	}
	evaluator := q.evaluators.Get(resource)
	if evaluator == nil {
		evaluator = generic.NewObjectCountEvaluator(resource, nil, "")
	}
	if !evaluator.Handles(a) {
		return nil
	}
	stored, err := q.list(a.GetNamespace())
	if err != nil || (len(stored) == 0 && len(q.config.LimitedResources) == 0) {
		return err
	}
	defer q.lock(a.GetNamespace())()
	charged := sets.New[string]()
	return retry.RetryOnConflict(retry.DefaultRetry, func() error { return q.charge(a, evaluator, charged) })
}

// lock locks the quotas of a namespace against other requests. The wait can be long, because the
// holder's update of a quota's status may call a webhook.
func (q *quotas) lock(namespace string) (unlock func()) {
	done := make(chan struct{})
	for {
		other, isBusy := q.charging.LoadOrStore(namespace, done)
		if !isBusy {
			return func() {
				q.charging.Delete(namespace)
				close(done)
			}
		}
		<-other.(chan struct{})
	}
}

func (q *quotas) list(namespace string) ([]*corev1.ResourceQuota, error) {
	return q.stored.ResourceQuotas(namespace).List(labels.Everything())
}

// charge checks a request against the quotas of its namespace, and adds what it uses to their status.
// It ignores the quotas in charged, and adds the names of those that it has updated.
func (q *quotas) charge(a admission.Attributes, evaluator quota.Evaluator, charged sets.Set[string]) error {
	stored, err := q.list(a.GetNamespace())
	if err != nil {
		return err
	}
	before := make([]corev1.ResourceQuota, 0, len(stored))
	for _, resourceQuota := range stored {
		if !charged.Has(resourceQuota.Name) {
			before = append(before, *resourceQuota)
		}
	}
	after, err := resourcequota.CheckRequest(slices.Clone(before), a, evaluator, q.config.LimitedResources)
	if err != nil || a.IsDryRun() {
		return err
	}
	for i := range after {
		if quota.Equals(before[i].Status.Used, after[i].Status.Used) {
			continue
		}
		// Use a new context: the status update must not inherit values, such as the audit event,
		// from the request that is being admitted.
		_, err := q.client.CoreV1().ResourceQuotas(a.GetNamespace()).UpdateStatus(context.Background(), &after[i],
			metav1.UpdateOptions{})
		if err != nil {
			return err
		}
		charged.Insert(after[i].Name)
	}
	return nil
}
