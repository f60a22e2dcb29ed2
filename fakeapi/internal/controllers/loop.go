package controllers

import (
	"context"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/klog/v2"
)

// loop runs one of our own controllers. These do the work of programs other than
// kube-controller-manager.
type loop struct {
	sync   func(context.Context, cache.ObjectName) error
	synced []cache.InformerSynced
	queue  workqueue.TypedRateLimitingInterface[cache.ObjectName]
}

// newLoop returns a loop that calls sync for each new or changed object of the informers, and again after each
// error. See unlessGone.
func newLoop(
	sync func(context.Context, cache.ObjectName) error, informers ...cache.SharedIndexInformer,
) (*loop, error) {
	l := &loop{
		sync:  sync,
		queue: workqueue.NewTypedRateLimitingQueue(workqueue.DefaultTypedControllerRateLimiter[cache.ObjectName]()),
	}
	for _, informer := range informers {
		if err := l.handle(informer, l.enqueue); err != nil {
			return nil, err
		}
	}
	return l, nil
}

func (l *loop) enqueue(object any) { l.queue.Add(cache.MetaObjectToName(object.(metav1.Object))) }

// handle calls a function for each new or changed object of an informer.
func (l *loop) handle(informer cache.SharedIndexInformer, changed func(any)) error {
	registration, err := informer.AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc: changed, UpdateFunc: func(_, updated any) { changed(updated) },
	})
	if err != nil {
		return err
	}
	l.synced = append(l.synced, registration.HasSynced)
	return nil
}

// Run implements runner.
func (l *loop) Run(ctx context.Context, workers int) {
	var running sync.WaitGroup
	defer running.Wait()
	defer l.queue.ShutDown()
	if !cache.WaitForNamedCacheSyncWithContext(ctx, l.synced...) {
		return
	}
	for range workers {
		running.Go(func() {
			defer utilruntime.HandleCrash()
			for l.next(ctx) {
			}
		})
	}
	<-ctx.Done()
}

// next handles one name of the queue. It returns false when the queue is shut down.
func (l *loop) next(ctx context.Context) bool {
	name, stopped := l.queue.Get()
	if stopped {
		return false
	}
	defer l.queue.Done(name)
	err := l.sync(ctx, name)
	if err == nil {
		l.queue.Forget(name)
		return true
	}
	klog.FromContext(ctx).V(2).Info("Trying again", "object", name, "err", err)
	l.queue.AddRateLimited(name)
	return true
}
