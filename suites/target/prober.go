package target

import (
	"context"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilrand "k8s.io/apimachinery/pkg/util/rand"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/discovery/cached/memory"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/restmapper"
	"k8s.io/client-go/util/retry"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
)

// An API server reads configurations from caches, which it updates by watches. A webhook
// configuration therefore takes effect a moment after the write, and a policy within about a
// second. A prober finds out when, using only the API. There is one probe for each cache, with a
// sentinel: an object of a kind in that cache that matches only requests for Leases in the prober's
// own namespace. The probe changes the sentinel and then sends dry-run requests until the answers
// show the change. Watch events arrive in order, so all earlier writes of that kind are in effect
// too.
//
// Two rules make this reliable:
//   - Each round changes the existing sentinel instead of creating a new one. kube-apiserver caches
//     compiled webhook configurations and drops them when it handles an event for them. For a new
//     object there is nothing to drop, so it could take effect before the server has handled
//     earlier events.
//   - A round counts only for callers that arrived before it started, because it writes the
//     sentinel after their writes. All callers that arrive later share the next round.
//
// If a load balancer distributes requests to several API servers, the result is valid only for the
// server that answered, unless the prober has confirmations.

const (
	fieldManager = "gatehouse-settle"
	// laneLabel holds the lane. A sentinel matches only requests of its own lane.
	laneLabel = "settle.gatehouse.dev/lane"
	// roundLabel holds the token of the round.
	roundLabel = "settle.gatehouse.dev/round"
)

// prober waits until writes are in effect.
type prober struct {
	client dynamic.Interface
	mapper *restmapper.DeferredDiscoveryRESTMapper
	name   string            // the name of the namespace and the prefix of the sentinels' names; unique
	labels map[string]string // of all objects that the prober creates
	// namespaceLabels are the further labels of its namespace. Set them before the first wait.
	namespaceLabels labels.Set

	// confirmations is the number of further answers in a row that must show a change.
	confirmations int

	hasMatchConditions bool // whether the server supports the match conditions of webhooks

	ctx    context.Context // canceled by close
	cancel context.CancelFunc
	rounds sync.WaitGroup // the lanes that run

	mu    sync.Mutex        // held while a lane starts, and while the prober closes
	lanes map[string]*lanes // by the probe's name

	namespaceMu      sync.Mutex
	namespaceCreated bool
}

// newProber returns a prober whose objects belong to the run with this id.
func newProber(config *rest.Config, run string, server reports.TargetInfo) (*prober, error) {
	release, err := server.Release()
	if err != nil {
		return nil, fmt.Errorf("parse the server's version: %w", err)
	}
	client, err := dynamic.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("create a client for the prober: %w", err)
	}
	discoveryClient, err := discovery.NewDiscoveryClientForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("create a client for the prober: %w", err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	return &prober{
		client: client,
		mapper: restmapper.NewDeferredDiscoveryRESTMapper(memory.NewMemCacheClient(discoveryClient)),
		// The server calls webhooks of different configurations in the order of their names. The
		// name starts with a digit, so that a sentinel rejects the dry-run request before other
		// webhooks are called.
		name:   "0-gatehouse-settle-" + utilrand.String(8),
		labels: runner.RunLabels(run),
		ctx:    ctx,
		cancel: cancel,
		lanes:  map[string]*lanes{},

		hasMatchConditions: release.Emulated.AtLeast(matchConditionsSince),
	}, nil
}

// WaitUntilEffective implements Target.
func (p *prober) WaitUntilEffective(ctx context.Context, resources ...schema.GroupResource) error {
	group, ctx := errgroup.WithContext(ctx)
	probes, err := p.probesOf(ctx, resources)
	if err != nil {
		return fmt.Errorf("find the probes: %w", err)
	}
	for _, probe := range probes {
		group.Go(func() error { return p.lanesFor(probe).wait(ctx) })
	}
	return group.Wait()
}

// close stops all rounds. The sentinels stay. It may be called more than once.
func (p *prober) close() {
	p.mu.Lock()
	p.cancel()
	p.mu.Unlock()
	p.rounds.Wait()
}

// namespace returns the prober's namespace. Servers before v1.21 do not add the label with its name.
func (p *prober) namespace() *unstructured.Unstructured {
	namespace := p.object("v1", "Namespace", "", p.name, nil)
	namespace.SetLabels(labels.Merge(p.namespaceLabels, p.labels))
	setLabel(namespace, corev1.LabelMetadataName, p.name)
	return namespace
}

// createNamespace creates the prober's namespace on the first call.
func (p *prober) createNamespace(ctx context.Context) error {
	p.namespaceMu.Lock()
	defer p.namespaceMu.Unlock()
	if p.namespaceCreated {
		return nil
	}
	if err := p.apply(ctx, namespaces, p.namespace()); err != nil {
		return err
	}
	p.namespaceCreated = true
	return nil
}

// write creates or updates an object with this content.
func (p *prober) write(
	ctx context.Context, gvr schema.GroupVersionResource, kind, namespace, name string, content map[string]any,
) error {
	return p.apply(ctx, gvr, p.object(gvr.GroupVersion().String(), kind, namespace, name, content))
}

// apply creates or updates an object.
func (p *prober) apply(ctx context.Context, gvr schema.GroupVersionResource, object *unstructured.Unstructured) error {
	resource := p.client.Resource(gvr).Namespace(object.GetNamespace())
	// A mutating policy of the cluster's owner is unavailable for some seconds if the kind is new.
	patience := wait.Backoff{Duration: time.Second, Steps: 30}
	err := retry.OnError(patience, apierrors.IsServiceUnavailable, func() error {
		_, err := resource.Apply(ctx, object.GetName(), object,
			metav1.ApplyOptions{FieldManager: fieldManager, Force: true})
		return err
	})
	if err != nil {
		return fmt.Errorf("write %s %s: %w", gvr.GroupResource(), object.GetName(), err)
	}
	return nil
}
