package controllers

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/go-logr/logr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/discovery/cached/memory"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/metadata/metadatainformer"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/restmapper"
	"k8s.io/client-go/tools/cache"
	"k8s.io/controller-manager/pkg/informerfactory"
	"k8s.io/klog/v2"
	"k8s.io/kubernetes/pkg/controller/garbagecollector"
)

// These are the defaults of kube-controller-manager.
const (
	resyncPeriod    = 12 * time.Hour
	discoveryPeriod = 30 * time.Second
)

// StartGarbageCollector starts the controller that deletes objects when their owners are gone. admin
// configures a client for the administrator of the server. kindsChanged receives a value after the
// served kinds have changed. stop returns when all goroutines have ended.
//
// fakeapi.Access.Authorizer sees the collector's requests. The collector never stops the informer
// of a deleted CRD, so each CRD name keeps about ten goroutines until stop is called:
// https://github.com/kubernetes/kubernetes/issues/79610
func StartGarbageCollector(
	admin *rest.Config, kindsChanged <-chan struct{}, logger logr.Logger,
) (stop func(), _ error) {
	const workers = 5
	tls, err := rest.TLSConfigFor(admin)
	if err != nil {
		return nil, err
	}
	tls.InsecureSkipVerify = true // the server is in this process, and its certificate can be for other hosts
	connection := &http.Transport{TLSClientConfig: tls, DialContext: admin.Dial, ForceAttemptHTTP2: true}
	config := collectorConfig(admin, connection)
	client, metadataClient := kubernetes.NewForConfigOrDie(config), metadata.NewForConfigOrDie(config)
	mapper := restmapper.NewDeferredDiscoveryRESTMapper(memory.NewMemCacheClient(client.Discovery()))
	builtin := informers.NewSharedInformerFactory(client, resyncPeriod)
	custom := metadatainformer.NewSharedInformerFactory(metadataClient, resyncPeriod)
	factory := informerfactory.NewInformerFactory(builtin, custom)

	ctx, cancel := context.WithCancel(klog.NewContext(context.Background(), logger))
	started := make(chan struct{})
	collector, err := garbagecollector.NewGarbageCollector(ctx, client, metadataClient, mapper,
		garbagecollector.DefaultIgnoredResources(), factory, started)
	if err != nil {
		cancel()
		return nil, fmt.Errorf("create the garbage collector: %w", err)
	}
	var running, syncing sync.WaitGroup
	running.Go(func() { collector.Run(ctx, workers, discoveryPeriod) })
	startInformers := func() { // unlike factory.Start, this gives them the logger
		builtin.StartWithContext(ctx)
		custom.(interface{ StartWithContext(context.Context) }).StartWithContext(ctx) // its interface omits it
	}
	syncCtx, cancelSync := context.WithCancel(ctx)
	syncing.Go(func() {
		// Sync discovers new kinds when it starts, and then only every discoveryPeriod. Restart it
		// for a new kind, so that tests do not have to wait.
		restartOn(syncCtx, kindsChanged, func(round context.Context) {
			collector.Sync(round, cachingDiscovery{client.Discovery(), factory, startInformers, round}, discoveryPeriod)
		})
	})
	close(started)
	return func() {
		cancelSync() // first, because Sync logs an error if the caches are gone
		syncing.Wait()
		cancel()
		running.Wait()
		builtin.Shutdown()
		custom.Shutdown()
		connection.CloseIdleConnections()
	}, nil
}

// cachingDiscovery fills the caches of resources before it returns them to GarbageCollector.Sync.
// Otherwise Sync would wait for the caches, and log an error to klog if it is restarted meanwhile.
//
// It lacks the methods that take a context, so a discovery ends normally at a restart, and the
// server logs no canceled request.
type cachingDiscovery struct {
	discovery.ServerResourcesInterface
	factory        informerfactory.InformerFactory
	startInformers func()
	round          context.Context // that of Sync
}

// ServerPreferredResources implements discovery.ServerResourcesInterface.
func (d cachingDiscovery) ServerPreferredResources() ([]*metav1.APIResourceList, error) {
	const limit = 5 * time.Second // a cache stays empty while a conversion webhook is down
	lists, err := d.ServerResourcesInterface.ServerPreferredResources()
	deletable := discovery.FilteredBy(discovery.SupportsAllVerbs{Verbs: []string{"delete", "list", "watch"}}, lists)
	resources, _ := discovery.GroupVersionResources(deletable) // the server's versions are valid
	var caches []cache.DoneChecker
	for resource := range resources {
		if _, isIgnored := garbagecollector.DefaultIgnoredResources()[resource.GroupResource()]; !isIgnored {
			informer, _ := d.factory.ForResource(resource) // it has an informer for any resource
			caches = append(caches, informer.Informer().HasSyncedChecker())
		}
	}
	d.startInformers()
	ctx, cancel := context.WithTimeout(d.round, limit)
	defer cancel()
	cache.WaitFor(ctx, "", caches...)
	if d.round.Err() != nil {
		return nil, d.round.Err()
	}
	return lists, err
}

// collectorConfig configures a client with the service account that the collector has in a cluster.
func collectorConfig(admin *rest.Config, connection http.RoundTripper) *rest.Config {
	const serviceAccount = "generic-garbage-collector"
	who := serviceAccountOf(serviceAccount)
	return &rest.Config{
		Host: admin.Host, BearerToken: admin.BearerToken, Transport: connection, QPS: -1,
		WarningHandlerWithContext: rest.NoWarnings{}, // it watches deprecated kinds too
		UserAgent:                 managerAgent + "/" + serviceAccount,
		Impersonate: rest.ImpersonationConfig{
			UserName: who.Name, UID: who.UID, Groups: who.Groups, Extra: who.Extra,
		},
		ContentConfig: rest.ContentConfig{ContentType: runtime.ContentTypeProtobuf},
	}
}

// restartOn runs a function until ctx is done. It stops it and starts it again after each change.
func restartOn(ctx context.Context, changes <-chan struct{}, run func(context.Context)) {
	for ctx.Err() == nil {
		round, cancel := context.WithCancel(ctx)
		var running sync.WaitGroup
		running.Go(func() { run(round) })
		select {
		case <-changes:
		case <-ctx.Done():
		}
		cancel()
		running.Wait()
	}
}
