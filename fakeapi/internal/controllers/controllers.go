package controllers

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/client-go/discovery/cached/memory"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/metadata/metadatainformer"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/restmapper"
	"k8s.io/controller-manager/pkg/informerfactory"
	"k8s.io/klog/v2"
	"k8s.io/kubernetes/pkg/controller/garbagecollector"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/registry"
)

const (
	// workers is the number of objects that a controller works on at the same time.
	workers = 5
	// resyncPeriod is the time after which controllers look at all objects again, as in a cluster.
	resyncPeriod = 12 * time.Hour
)

// All selects all controllers.
const All = "all"

// Controller is a controller that Start can run.
type Controller struct {
	// name is the name in kube-controller-manager.
	name string
	// aliases are other names, the shortest first.
	aliases []string
	// create prepares the controller. It is nil if Builtin always does the work.
	create func(*manager) (runner, error)
}

// runner runs a controller until ctx is done.
type runner interface {
	Run(ctx context.Context, workers int)
}

type runFunc func(ctx context.Context, workers int)

func (f runFunc) Run(ctx context.Context, workers int) { f(ctx, workers) }

// untilDone returns the runner of a controller that has a fixed number of workers.
func untilDone(run func(context.Context)) runner {
	return runFunc(func(ctx context.Context, _ int) { run(ctx) })
}

// together returns a runner that runs several at the same time.
func together(runners ...runner) runner {
	return runFunc(func(ctx context.Context, workers int) {
		var running sync.WaitGroup
		for _, r := range runners {
			running.Go(func() { r.Run(ctx, workers) })
		}
		running.Wait()
	})
}

// Select returns the controllers with the given names or aliases. The name "all" selects all of
// them. A name after a minus sign, such as "-pods", removes a controller that was selected before.
func Select(names []string) ([]Controller, error) {
	known := table()
	selected := map[string]bool{}
	for _, name := range names {
		wanted, removes := strings.CutPrefix(name, "-")
		found := false
		for _, c := range known {
			if wanted == All || wanted == c.name || slices.Contains(c.aliases, wanted) {
				selected[c.name], found = !removes, true
			}
		}
		if !found {
			valid := []string{All}
			for _, c := range known {
				valid = append(valid, c.aliases[0])
			}
			return nil, fmt.Errorf("unknown controller %q: want %s", name, strings.Join(valid, ", "))
		}
	}
	return slices.DeleteFunc(known, func(c Controller) bool { return !selected[c.name] }), nil
}

// Options configure the controllers that Start runs.
type Options struct {
	// Registry is that of the server. Admin is the configuration of a client for its administrator.
	Registry *registry.Registry
	Admin    *rest.Config
	// PodsNotCreated, if not nil, is called once for each workload whose pods are rejected.
	PodsNotCreated func(workload, reason string)
	Logger         logr.Logger
}

// Start runs controllers until ctx is done. The returned function waits until all goroutines have
// ended.
func Start(ctx context.Context, controllers []Controller, options Options) (func(), error) {
	m, err := newManager(klog.NewContext(ctx, options.Logger), options)
	if err != nil {
		return nil, err
	}
	if options.PodsNotCreated != nil {
		controllers = append(slices.Clip(controllers), Controller{name: "reporter", create: newFailureReporter})
	}
	var runners []runner
	for _, c := range controllers {
		if c.create == nil {
			continue
		}
		created, err := c.create(m)
		if err != nil {
			return nil, fmt.Errorf("create the %s: %w", c.name, err)
		}
		runners = append(runners, created)
	}
	var running sync.WaitGroup
	for _, r := range runners {
		running.Go(func() { r.Run(m.ctx, workers) })
	}
	m.SharedInformerFactory.StartWithContext(m.ctx)
	m.metadata.Start(m.ctx.Done())
	close(m.started)
	return func() {
		running.Wait()
		m.SharedInformerFactory.Shutdown()
		m.metadata.Shutdown()
		m.connection.CloseIdleConnections()
	}, nil
}

// manager has what the controllers share.
type manager struct {
	Options
	ctx context.Context
	// SharedInformerFactory creates the informers of built-in kinds.
	informers.SharedInformerFactory
	// metadata creates the informers of custom resources.
	metadata metadatainformer.SharedInformerFactory
	// all creates the informers of built-in kinds and of custom resources.
	all informerfactory.InformerFactory
	// started is closed when the informers that the controllers created have been started.
	started chan struct{}
	// mapper finds the resources of kinds.
	mapper *restmapper.DeferredDiscoveryRESTMapper
	// collector is the garbage collector, or nil if it does not run.
	collector *garbagecollector.GarbageCollector

	admin       *rest.Config
	adminClient kubernetes.Interface
	connection  *http.Transport
}

func newManager(ctx context.Context, options Options) (*manager, error) {
	admin := options.Admin
	tls, err := rest.TLSConfigFor(admin)
	if err != nil {
		return nil, err
	}
	tls.InsecureSkipVerify = true // the server is in this process, and its certificate can be for other hosts
	m := &manager{
		ctx:        ctx,
		started:    make(chan struct{}),
		Options:    options,
		connection: &http.Transport{TLSClientConfig: tls, DialContext: admin.Dial, ForceAttemptHTTP2: true},
	}
	m.admin = &rest.Config{
		Host: admin.Host, BearerToken: admin.BearerToken, Transport: m.connection, QPS: -1,
		ContentConfig: rest.ContentConfig{ContentType: runtime.ContentTypeProtobuf},
	}
	client := kubernetes.NewForConfigOrDie(m.admin)
	m.adminClient = client
	m.mapper = restmapper.NewDeferredDiscoveryRESTMapper(memory.NewMemCacheClient(client.Discovery()))
	m.SharedInformerFactory = informers.NewSharedInformerFactoryWithOptions(client, resyncPeriod,
		informers.WithTransform(withoutManagedFields))
	m.metadata = metadatainformer.NewSharedInformerFactoryWithOptions(metadata.NewForConfigOrDie(m.admin),
		resyncPeriod, metadatainformer.WithTransform(withoutManagedFields))
	m.all = informerfactory.NewInformerFactory(m.SharedInformerFactory, m.metadata)
	return m, nil
}

// withoutManagedFields makes the objects in the caches of informers smaller.
func withoutManagedFields(object any) (any, error) {
	if metadata, err := meta.Accessor(object); err == nil {
		metadata.SetManagedFields(nil)
	}
	return object, nil
}

// config returns the configuration of a client with the service account that the controller has in
// a cluster.
func (m *manager) config(account string) *rest.Config {
	return m.configAs(accountOf(account), managerAgent+"/"+account)
}

func (m *manager) configAs(who *user.DefaultInfo, agent string) *rest.Config {
	config := rest.CopyConfig(m.admin)
	config.UserAgent = agent
	config.Impersonate = rest.ImpersonationConfig{UserName: who.Name, UID: who.UID, Groups: who.Groups, Extra: who.Extra}
	return config
}

func (m *manager) client(account string) kubernetes.Interface {
	return kubernetes.NewForConfigOrDie(m.config(account))
}

// direct returns a client for a user without roles, such as a kubelet. The client cannot watch.
func (m *manager) direct(who user.Info, agent string) corev1client.CoreV1Interface {
	client, err := corev1client.NewForConfigAndClient(m.Registry.Client(who, agent))
	if err != nil {
		panic(err) // fails only for an invalid configuration
	}
	return client
}
