package target

import (
	"cmp"
	"context"
	"errors"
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

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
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
	// laneLabel holds the name of a lane's sentinel. A sentinel matches only requests of its own lane.
	laneLabel = "settle.gatehouse.dev/lane"
	// roundLabel holds the token of the round.
	roundLabel = "settle.gatehouse.dev/round"
)

// prober waits until writes are in effect.
type prober struct {
	client  dynamic.Interface
	monitor *cluster.Monitor
	mapper  *restmapper.DeferredDiscoveryRESTMapper
	name    string            // the name of the namespace and the prefix of the sentinels' names; unique
	labels  map[string]string // of all objects that the prober creates
	// namespaceLabels are the further labels of its namespace. Set them before the first wait.
	namespaceLabels labels.Set
	// undeletable has the kinds that the prober must not create. Set it before the first wait.
	undeletable []reports.Undeletable

	// found has the results of tryMechanisms, which must not run at the same time as a wait.
	found map[model.Mechanism]reports.Probe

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
func newProber(config *rest.Config, monitor *cluster.Monitor, run string, server reports.TargetInfo) (*prober, error) {
	release, err := server.Release()
	if err != nil {
		return nil, fmt.Errorf("parse the server's version: %w", err)
	}
	if config, err = monitor.Wrap(config); err != nil {
		return nil, err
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
		client:  client,
		monitor: monitor,
		mapper:  restmapper.NewDeferredDiscoveryRESTMapper(memory.NewMemCacheClient(discoveryClient)),
		// The server calls webhooks of different configurations in the order of their names. The
		// name starts with a digit, so that a sentinel rejects the dry-run request before other
		// webhooks are called.
		name:   "0-gatehouse-settle-" + utilrand.String(8),
		labels: cluster.RunLabels(run),
		found:  server.Probes,
		ctx:    ctx,
		cancel: cancel,
		lanes:  map[string]*lanes{},

		hasMatchConditions: release.Emulated.AtLeast(matchConditionsSince),
	}, nil
}

// Monitor implements runner.Monitored.
func (p *prober) Monitor() *cluster.Monitor { return p.monitor }

// WaitUntilEffective implements Target.
func (p *prober) WaitUntilEffective(ctx context.Context, resources ...schema.GroupResource) error {
	group, ctx := errgroup.WithContext(ctx)
	probes, err := p.probesOf(ctx, resources)
	if err != nil {
		return fmt.Errorf("find the probes: %w", err)
	}
	errs := make([]error, len(probes))
	for i, probe := range probes {
		group.Go(func() error {
			errs[i] = p.lanesFor(probe).wait(ctx)
			if errors.Is(errs[i], cluster.ErrUnconfirmed) {
				return nil // the other probes go on
			}
			return errs[i]
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	return cmp.Or(errs...)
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
	if err := p.store(ctx, namespaces, p.namespace()); err != nil {
		return err
	}
	p.namespaceCreated = true
	return nil
}

// write creates or updates an object with this content.
func (p *prober) write(
	ctx context.Context, gvr schema.GroupVersionResource, kind, namespace, name string, content map[string]any,
) error {
	return p.store(ctx, gvr, p.object(gvr.GroupVersion().String(), kind, namespace, name, content))
}

// store creates an object, or updates it. It needs no kind of patch, which an unfinished server may lack.
func (p *prober) store(ctx context.Context, gvr schema.GroupVersionResource, object *unstructured.Unstructured) error {
	if err := cluster.CheckDeletable(p.undeletable, object.GetKind()); err != nil {
		return err
	}
	// A mutating policy of the cluster's owner is unavailable for some seconds if the kind is new.
	forNewKinds := wait.Backoff{Duration: time.Second, Steps: 30}
	// Controllers write the status of policies and CRDs.
	forConflicts := wait.Backoff{Duration: probePauseMax, Jitter: 1, Steps: 30}
	return retry.OnError(forNewKinds, cluster.IsUnknownKind, func() error {
		return retry.RetryOnConflict(forConflicts, func() error { return p.storeOnce(ctx, gvr, object) })
	})
}

// storeOnce is one attempt of store. An update keeps the metadata that others have added.
func (p *prober) storeOnce(
	ctx context.Context, gvr schema.GroupVersionResource, object *unstructured.Unstructured,
) error {
	resource := p.client.Resource(gvr).Namespace(object.GetNamespace())
	verb := "get"
	stored, err := resource.Get(ctx, object.GetName(), metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		verb = "create"
		_, err = resource.Create(ctx, object, metav1.CreateOptions{})
	} else if err == nil {
		verb = "update"
		stored.SetLabels(labels.Merge(stored.GetLabels(), object.GetLabels()))
		stored.Object = merged(stored.Object, object.Object, map[string]any{"metadata": stored.Object["metadata"]})
		_, err = resource.Update(ctx, stored, metav1.UpdateOptions{})
	}
	if err != nil {
		return fmt.Errorf("%s %s %s: %w", verb, gvr.GroupResource(), object.GetName(), err)
	}
	return nil
}
