package controllers

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/discovery/cached/memory"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/metadata/metadatainformer"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/restmapper"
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

	ctx, cancel := context.WithCancel(klog.NewContext(context.Background(), logger))
	started := make(chan struct{})
	collector, err := garbagecollector.NewGarbageCollector(ctx, client, metadataClient, mapper,
		garbagecollector.DefaultIgnoredResources(), informerfactory.NewInformerFactory(builtin, custom), started)
	if err != nil {
		cancel()
		return nil, fmt.Errorf("create the garbage collector: %w", err)
	}
	var running sync.WaitGroup
	running.Go(func() { collector.Run(ctx, workers, discoveryPeriod) })
	running.Go(func() {
		// Sync discovers new kinds when it starts, and then only every discoveryPeriod. Restart it
		// for a new kind, so that tests do not have to wait. Without its methods that take a context,
		// a discovery ends normally at a restart, and the server logs no canceled request.
		kinds := struct {
			discovery.ServerResourcesInterface
		}{client.Discovery()}
		restartOn(ctx, kindsChanged, func(ctx context.Context) { collector.Sync(ctx, kinds, discoveryPeriod) })
	})
	close(started)
	return func() {
		cancel()
		running.Wait()
		builtin.Shutdown()
		custom.Shutdown()
		connection.CloseIdleConnections()
	}, nil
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
