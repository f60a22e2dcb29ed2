package target

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/version"
	"k8s.io/apimachinery/pkg/util/wait"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/discovery/cached/memory"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/restmapper"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
	"github.com/gatehouse-dev/gatehouse/suites/internal/process"
	"github.com/gatehouse-dev/gatehouse/suites/target/internal/probe"
)

const (
	// startTimeout is how long etcd, and then kube-apiserver, may take to start. It is long enough
	// for a busy machine.
	startTimeout = 5 * time.Minute
	stopTimeout  = time.Minute
)

// envtestTarget is a kube-apiserver with its own etcd, started by controller-runtime's envtest.
type envtestTarget struct {
	*probe.Prober
	shared Shared
	admin  *rest.Config
	store  rawStore
	log    *process.Tail

	// These fields are empty if another target started the server; see Options.Shared.
	processes         *process.Group
	plane             *envtest.ControlPlane
	admission         admissionConfig
	controllerManager string       // the path of the binary; "" if no controllers run
	egress            *egressProxy // nil unless the server is isolated

	mu          sync.Mutex   // held while the API server starts or stops
	stopManager func() error // nil while the controller manager does not run
	stopped     bool
}

func openEnvtest(ctx context.Context, options Options) (Target, error) {
	t := &envtestTarget{log: &process.Tail{}}
	var err error
	if options.Shared != nil {
		t.shared = *options.Shared
	} else {
		err = t.launch(ctx, options)
	}
	if err == nil {
		err = t.connect(options)
	}
	if err == nil && options.Shared == nil {
		t.shared.Info.Probes, err = t.TryMechanisms(ctx, options.Mechanisms)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("target %s: %w", Envtest, err), t.Stop())
	}
	return t, nil
}

// launch starts the processes, and describes them in t.shared.
func (t *envtestTarget) launch(ctx context.Context, options Options) error {
	found, err := findAssets(options.Assets)
	if err != nil {
		return err
	}
	release, err := versionOf(ctx, found.apiServer)
	if err != nil {
		return err
	}
	if t.processes, err = process.NewGroup(Envtest); err != nil {
		return err
	}
	t.shared = Shared{Dir: t.processes.Dir, Abilities: []format.Need{
		format.NeedHooks, format.NeedAudit, format.NeedRawStore, format.NeedRestart, format.NeedInTreePlugins,
		format.NeedMetrics, format.NeedDisposable,
	}}
	// In older releases, kube-controller-manager lacks one of the controllers that we enable.
	hasControllers := found.controllerManager != "" && release.AtLeast(version.MustParse(format.OldestVersion))
	if options.Needs.Has(format.NeedControllers) && hasControllers {
		t.controllerManager = found.controllerManager
		t.shared.Abilities = append(t.shared.Abilities, format.NeedControllers)
	}
	flags, err := t.configure(options, release)
	if err != nil {
		return err
	}
	if err := t.start(found, flags); err != nil {
		return err
	}
	if err := t.waitUntilReady(ctx); err != nil {
		return err
	}
	if err := t.describe(ctx, options, flags); err != nil {
		return err
	}
	return t.startControllers()
}

// configure returns the flags of kube-apiserver, and writes the files that they name.
func (t *envtestTarget) configure(options Options, release *version.Version) (map[string][]string, error) {
	auditPolicyFile := filepath.Join(t.processes.Dir, "audit-policy.yaml")
	policy, err := tree.Marshal(auditPolicy())
	if err != nil {
		return nil, err
	}
	if err = os.WriteFile(auditPolicyFile, policy, 0o600); err != nil {
		return nil, err
	}
	flags := apiServerFlags(auditPolicyFile, release)
	if options.EmulatedVersion != nil {
		release = options.EmulatedVersion
		flags["emulated-version"] = []string{release.String()}
	}
	t.admission = admissionConfig{
		Dir: t.StaticDir(), CredentialsPort: options.CredentialsPort, HasManifests: release.AtLeast(staticSince),
	}
	if len(t.admission.abilities()) > 0 {
		config, err := t.admission.write()
		if err != nil {
			return nil, err
		}
		flags["admission-control-config-file"] = []string{config}
		t.shared.Abilities = append(t.shared.Abilities, t.admission.abilities()...)
	}
	if options.Isolated {
		if t.egress, err = startEgressProxy(t.processes, options.Reachable); err != nil {
			return nil, err
		}
		flags["egress-selector-config-file"] = []string{t.egress.configFile}
		flags["kubelet-preferred-address-types"] = []string{""} // keeps nodes/proxy from sending DNS queries
	}
	return flags, nil
}

// describe asks the server for its version, and for the removed API versions that it still serves.
func (t *envtestTarget) describe(ctx context.Context, options Options, flags map[string][]string) error {
	client, err := kubernetes.NewForConfig(t.admin)
	if err != nil {
		return fmt.Errorf("create a client of the control plane: %w", err)
	}
	served, err := client.Discovery().ServerVersion()
	if err != nil {
		return fmt.Errorf("get the server's version: %w", err)
	}
	info := describe(Envtest, served)
	if options.EmulatedVersion != nil && served.EmulationMinor == "" { // servers before v1.33 do not report it
		info.EmulatedVersion = options.EmulatedVersion.String()
	}
	for name, values := range flags {
		info.Flags = append(info.Flags, fmt.Sprintf("--%s=%s", name, values[0]))
	}
	slices.Sort(info.Flags)
	removed, err := findNeeds(ctx, client, removedVersionChecks())
	t.shared.Info, t.shared.Abilities = info, append(t.shared.Abilities, sets.List(removed)...)
	return err
}

func (t *envtestTarget) start(found binaries, flags map[string][]string) error {
	apiServer, err := t.processes.Wrap(found.apiServer)
	if err != nil {
		return err
	}
	etcd, err := t.processes.Wrap(found.etcd)
	if err != nil {
		return err
	}
	certs, data := filepath.Join(t.processes.Dir, "kube-apiserver-certs"), filepath.Join(t.processes.Dir, "etcd-data")
	for _, dir := range []string{certs, data} {
		if err := os.Mkdir(dir, 0o700); err != nil {
			return err
		}
	}
	plane := &envtest.ControlPlane{
		APIServer: &envtest.APIServer{
			Path: apiServer, CertDir: certs, StartTimeout: startTimeout, StopTimeout: stopTimeout,
			Out: t.log, Err: t.log,
		},
		Etcd: &envtest.Etcd{
			Path: etcd, DataDir: data, StartTimeout: startTimeout, StopTimeout: stopTimeout,
			Out: t.log, Err: t.log,
		},
	}
	for name, values := range flags {
		plane.APIServer.Configure().Set(name, values...)
	}
	t.plane = plane
	if err := plane.Start(); err != nil {
		return fmt.Errorf("start the control plane: %w; the end of its log:\n%s", err, t.log)
	}
	t.shared.EtcdURL = plane.Etcd.URL.String()
	if t.shared.Admin, err = t.addAdministrator("gatehouse-admin"); err != nil {
		return err
	}
	if t.shared.Prober, err = t.addAdministrator(probeUser); err != nil {
		return err
	}
	t.admin, err = configOf(t.shared.Admin)
	return err
}

// addAdministrator returns the kubeconfig of a new user.
func (t *envtestTarget) addAdministrator(name string) ([]byte, error) {
	user, err := t.plane.AddUser(envtest.User{Name: name, Groups: []string{"system:masters"}}, nil)
	if err != nil {
		return nil, fmt.Errorf("create a user of the control plane: %w", err)
	}
	return user.KubeConfig()
}

func configOf(kubeconfig []byte) (*rest.Config, error) {
	config, err := clientcmd.RESTConfigFromKubeConfig(kubeconfig)
	if err != nil {
		return nil, err
	}
	return unthrottled(config), nil
}

// connect creates the clients of the running server.
func (t *envtestTarget) connect(options Options) (err error) {
	if t.admin, err = configOf(t.shared.Admin); err != nil {
		return err
	}
	probing, err := configOf(t.shared.Prober)
	if err != nil {
		return err
	}
	monitor, err := cluster.NewMonitor(probing, options.OnIncident)
	if err != nil {
		return err
	}
	if t.Prober, err = probe.New(probing, monitor, cluster.NewRunID(), t.shared.Info); err != nil {
		return err
	}
	client, err := discovery.NewDiscoveryClientForConfig(t.admin)
	if err != nil {
		return fmt.Errorf("create a client of the control plane: %w", err)
	}
	t.store = rawStore{
		etcdURL: t.shared.EtcdURL,
		mapper:  restmapper.NewDeferredDiscoveryRESTMapper(memory.NewMemCacheClient(client)),
	}
	return nil
}

// startControllers starts the controller manager, if the cases need it.
func (t *envtestTarget) startControllers() (err error) {
	if t.controllerManager != "" {
		t.stopManager, err = startControllerManager(t.processes, t.controllerManager, t.plane)
	}
	return err
}

// stopControllers stops the controller manager, if it runs.
func (t *envtestTarget) stopControllers() error {
	stop := t.stopManager
	if stop == nil {
		return nil
	}
	t.stopManager = nil
	return stop()
}

// waitUntilReady waits until the API server has created its default objects: roles, priority
// classes and namespaces.
func (t *envtestTarget) waitUntilReady(ctx context.Context) error {
	client, err := kubernetes.NewForConfig(t.admin)
	if err != nil {
		return fmt.Errorf("create a client of the control plane: %w", err)
	}
	var last error
	isReady := func(ctx context.Context) (bool, error) {
		last = client.RESTClient().Get().AbsPath("/readyz").Do(ctx).Error()
		if last != nil {
			return false, nil
		}
		_, last = client.CoreV1().Namespaces().Get(ctx, metav1.NamespaceDefault, metav1.GetOptions{})
		if last != nil && !apierrors.IsNotFound(last) {
			return false, last
		}
		return last == nil, nil
	}
	err = wait.PollUntilContextTimeout(ctx, 20*time.Millisecond, startTimeout, true, isReady)
	if err != nil {
		return fmt.Errorf("wait for the API server to be ready: %w (last response: %w); the end of its log:\n%s",
			err, last, t.log)
	}
	return nil
}

func (t *envtestTarget) Info() reports.TargetInfo { return t.shared.Info }

func (t *envtestTarget) RESTConfig() *rest.Config { return rest.CopyConfig(t.admin) }

func (t *envtestTarget) Abilities() sets.Set[format.Need] { return sets.New(t.shared.Abilities...) }

func (t *envtestTarget) WebhookAddress() string { return "127.0.0.1" }

func (t *envtestTarget) IsExistingCluster() bool { return false }

func (t *envtestTarget) Labels() map[string]string { return nil }

func (t *envtestTarget) AuditEvents(ctx context.Context, auditID string) ([]auditv1.Event, error) {
	return readAuditLog(ctx, t.shared.Dir, auditID)
}

func (t *envtestTarget) StoreRaw(ctx context.Context, object []byte) error {
	return t.store.put(ctx, object)
}

func (t *envtestTarget) StaticDir() string { return filepath.Join(t.shared.Dir, "static") }

func (t *envtestTarget) Restart(ctx context.Context, order format.StaticOrder) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.stopped || t.plane == nil {
		return errors.New("restart the API server: the target was stopped, or another target started the server")
	}
	if t.admission.HasManifests {
		t.admission.Order = order
		if err := t.admission.writeConfiguration(); err != nil {
			return fmt.Errorf("set staticOrder: %w", err)
		}
	}
	// Restart the controller manager too. If it kept running, its watches would back off for up to
	// a minute.
	if err := t.stopControllers(); err != nil {
		return err
	}
	if err := t.plane.APIServer.Stop(); err != nil {
		return fmt.Errorf("stop the API server: %w", err)
	}
	if err := t.plane.APIServer.Start(); err != nil {
		return fmt.Errorf("restart the API server: %w; the end of its log:\n%s", err, t.log)
	}
	if err := t.waitUntilReady(ctx); err != nil {
		return err
	}
	return t.startControllers()
}

func (t *envtestTarget) Explain(string) string { return "" }

func (t *envtestTarget) Logs() string { return t.log.String() }

func (t *envtestTarget) Share() *Shared { return new(t.shared) }

func (t *envtestTarget) Stop() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.stopped {
		return nil
	}
	t.stopped = true
	var errs []error
	if t.Prober != nil {
		t.Close()
	}
	errs = append(errs, t.stopControllers())
	if t.plane != nil {
		errs = append(errs, t.plane.Stop())
	}
	if t.egress != nil {
		errs = append(errs, t.egress.stop())
	}
	if t.processes != nil {
		errs = append(errs, t.processes.Close())
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("stop target %s: %w", Envtest, err)
	}
	return nil
}

// unthrottled turns off client-go's rate limit.
func unthrottled(config *rest.Config) *rest.Config {
	config.QPS, config.WarningHandler = -1, rest.NoWarnings{} // only cases look at warnings
	return config
}

var _ Target = (*envtestTarget)(nil)
