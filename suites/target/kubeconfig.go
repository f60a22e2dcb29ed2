package target

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/version"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
	"github.com/gatehouse-dev/gatehouse/suites/target/internal/probe"
)

// clusterTarget is an existing cluster.
type clusterTarget struct {
	*probe.Prober
	ofAllServers   *probe.Prober // see WaitOnAllServers
	run            string
	config         *rest.Config
	resending      *rest.Config // retries after temporary errors; not for the requests of cases
	info           reports.TargetInfo
	can            sets.Set[format.Need]
	webhookAddress string
	readyPath      string
	isShared       bool // see Options.Shared
}

// Cluster is an existing cluster in a kubeconfig file.
type Cluster struct {
	// Context is the name of the context. It is empty for the cluster that this pod runs in.
	Context string
	// Config has the address of the API server and the user's credentials.
	Config *rest.Config
}

// LoadKubeconfig returns the cluster for the kubeconfig file and context in the options. It does not
// connect to it.
func LoadKubeconfig(options Options) (Cluster, error) {
	if options.Config != nil {
		return Cluster{Config: forSuite(options.Config)}, nil
	}
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	rules.ExplicitPath = options.Kubeconfig
	overrides := &clientcmd.ConfigOverrides{CurrentContext: options.Context}
	loader := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(rules, overrides)
	config, err := loader.ClientConfig()
	if clientcmd.IsEmptyConfig(err) {
		return Cluster{}, errors.New("found no kubeconfig with a current context: set --kubeconfig or --context")
	}
	if err != nil {
		return Cluster{}, err
	}
	file, err := loader.RawConfig()
	return Cluster{Context: cmp.Or(options.Context, file.CurrentContext), Config: forSuite(config)}, err
}

func forSuite(config *rest.Config) *rest.Config {
	config = unthrottled(rest.CopyConfig(config))
	config.ContentType = runtime.ContentTypeJSON // not every server reads protobuf
	return config
}

func openKubeconfig(ctx context.Context, options Options) (_ Target, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("target %s: %w", Kubeconfig, err)
		}
	}()
	existing, err := LoadKubeconfig(options)
	if err != nil {
		return nil, err
	}
	config, server := existing.Config, reports.RedactURL(existing.Config.Host)
	shared := options.Shared
	if shared == nil {
		shared = &Shared{Run: cluster.NewRunID()}
		if shared.ReadyPath, err = cluster.FindReadyPath(ctx, config); err != nil {
			return nil, err
		}
	}
	monitor, err := cluster.NewClusterMonitor(config, shared.ReadyPath, options.OnIncident)
	if err != nil {
		return nil, err
	}
	resending, err := monitor.Wrap(config)
	if err != nil {
		return nil, err
	}
	client, err := kubernetes.NewForConfig(resending)
	if err != nil {
		return nil, err
	}
	served, err := client.Discovery().ServerVersion()
	if err != nil {
		return nil, fmt.Errorf("get the version of %s: %w", server, err)
	}
	parsed, err := version.ParseGeneric(served.GitVersion)
	if err != nil {
		return nil, fmt.Errorf("parse the version of %s: %w", server, err)
	}
	if parsed.LessThan(oldestServer) {
		return nil, fmt.Errorf("%s has version %s: the suite needs version %s or later",
			server, served.GitVersion, format.OldestVersion)
	}
	if err := checkPermissions(ctx, client); err != nil {
		return nil, err
	}
	can, err := findAbilities(ctx, client, options)
	if err != nil {
		return nil, fmt.Errorf("find out what %s supports: %w", server, err)
	}
	info := describe(Kubeconfig, served)
	info.Server = server
	info.Probes, info.Cluster.Undeletable = shared.Info.Probes, shared.Info.Cluster.Undeletable
	prober, err := probe.New(config, monitor, shared.Run, info)
	if err != nil {
		return nil, err
	}
	t := &clusterTarget{
		Prober:         prober,
		run:            shared.Run,
		config:         config,
		resending:      resending,
		info:           info,
		can:            can,
		webhookAddress: options.WebhookAddress,
		readyPath:      shared.ReadyPath,
		isShared:       options.Shared != nil,
	}
	if err := t.tryOut(ctx, client, options); err != nil {
		return nil, errors.Join(err, t.Stop())
	}
	return t, nil
}

// tryOut finds out what the cases can do on the cluster: delete objects, create namespaces and
// pods, impersonate users, use CRDs with several versions, and use each admission mechanism. It adds
// the results to t.info.
func (t *clusterTarget) tryOut(ctx context.Context, client kubernetes.Interface, options Options) error {
	namespaceLabels, err := options.namespaceLabels()
	if err == nil && !t.isShared {
		err = t.TryDeletions(ctx, options.ClusterKinds, namespaceLabels)
	}
	if err != nil {
		return err
	}
	found, err := t.TryCluster(ctx, client, namespaceLabels)
	if err != nil {
		return err
	}
	t.info.Cluster = found.ClusterInfo
	if found.HasInTreePlugins {
		t.can.Insert(format.NeedInTreePlugins)
	}
	if t.isShared {
		t.info.Cluster.UserDenial = options.Shared.Info.Cluster.UserDenial
		t.info.Cluster.UnservedVersion = options.Shared.Info.Cluster.UnservedVersion
	} else if err := t.tryFeatures(ctx, options); err != nil {
		return err
	}
	t.ofAllServers, err = t.ForAllServers(t.config, t.run, t.info)
	return err
}

// tryFeatures is the part of tryOut that only the first process of a run does, because it takes a
// minute to find out that a feature is missing.
func (t *clusterTarget) tryFeatures(ctx context.Context, options Options) (err error) {
	t.info.Cluster.UserDenial = t.TryUsers(ctx)
	var versions sync.WaitGroup
	defer versions.Wait()
	if options.ClusterKinds.Has("CustomResourceDefinition") {
		versions.Go(func() { t.info.Cluster.UnservedVersion = t.TryCRDVersions(ctx) })
	}
	t.info.Probes, err = t.TryMechanisms(ctx, options.Mechanisms)
	return err
}

// WaitOnAllServers implements runner.Replicated.
func (t *clusterTarget) WaitOnAllServers(ctx context.Context, resources ...schema.GroupResource) error {
	return t.ofAllServers.WaitUntilEffective(ctx, resources...)
}

// findAbilities finds out what a cluster supports. It looks for objects that controllers create,
// and for API versions.
func findAbilities(
	ctx context.Context, client kubernetes.Interface, options Options,
) (sets.Set[format.Need], error) {
	can, err := findNeeds(ctx, client, append([]needCheck{
		{format.NeedControllers, hasControllers},
	}, removedVersionChecks()...))
	if err == nil && options.WebhookAddress != "" {
		can.Insert(format.NeedHooks)
	}
	return can, err
}

// needCheck tests whether a server offers one optional feature that cases can require.
type needCheck struct {
	need format.Need
	has  func(context.Context, kubernetes.Interface) (bool, error)
}

func removedVersionChecks() []needCheck {
	return []needCheck{
		{format.NeedLegacyWorkloads, hasLegacyWorkloads},
		{format.NeedV1beta1Configurations, hasV1beta1Configurations},
	}
}

// findNeeds returns the needs whose checks succeed.
func findNeeds(ctx context.Context, client kubernetes.Interface, checks []needCheck) (sets.Set[format.Need], error) {
	can := sets.New[format.Need]()
	for _, c := range checks {
		has, err := c.has(ctx, client)
		if err != nil && !apierrors.IsNotFound(err) { // a server may lack whole kinds, such as Pod and Node
			return nil, fmt.Errorf("%s: %w", c.need, err)
		}
		if has {
			can.Insert(c.need)
		}
	}
	return can, nil
}

func hasControllers(ctx context.Context, client kubernetes.Interface) (bool, error) {
	_, err := client.CoreV1().ConfigMaps(metav1.NamespaceDefault).Get(ctx, "kube-root-ca.crt", metav1.GetOptions{})
	return err == nil, err
}

func hasLegacyWorkloads(_ context.Context, client kubernetes.Interface) (bool, error) {
	for _, groupVersion := range []string{"apps/v1beta1", "apps/v1beta2", "extensions/v1beta1"} {
		if isServed, err := serves(client, groupVersion, "deployments"); !isServed {
			return false, err
		}
	}
	return true, nil
}

func hasV1beta1Configurations(_ context.Context, client kubernetes.Interface) (bool, error) {
	return serves(client, "admissionregistration.k8s.io/v1beta1", "validatingwebhookconfigurations")
}

// serves reports whether discovery lists a resource.
func serves(client kubernetes.Interface, groupVersion, resource string) (bool, error) {
	list, err := client.Discovery().ServerResourcesForGroupVersion(groupVersion)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(list.APIResources, func(r metav1.APIResource) bool { return r.Name == resource }), nil
}

func (t *clusterTarget) Info() reports.TargetInfo { return t.info }

func (t *clusterTarget) RESTConfig() *rest.Config { return rest.CopyConfig(t.config) }

func (t *clusterTarget) Abilities() sets.Set[format.Need] { return t.can.Clone() }

func (t *clusterTarget) WebhookAddress() string { return t.webhookAddress }

func (t *clusterTarget) IsExistingCluster() bool { return true }

func (t *clusterTarget) Labels() map[string]string { return cluster.RunLabels(t.run) }

func (t *clusterTarget) AuditEvents(context.Context, string) ([]auditv1.Event, error) {
	return nil, errExistingServer
}

func (t *clusterTarget) StoreRaw(context.Context, []byte) error { return errExistingServer }

func (t *clusterTarget) StaticDir() string { return "" }

func (t *clusterTarget) Restart(context.Context, format.StaticOrder) error { return errExistingServer }

var errExistingServer = errors.New("target kubeconfig: this is possible only with a server that Gatehouse started")

func (t *clusterTarget) Explain(string) string { return "" }

func (t *clusterTarget) Logs() string { return "" }

func (t *clusterTarget) Share() *Shared {
	return &Shared{Run: t.run, ReadyPath: t.readyPath, Info: t.info}
}

// Stop deletes the objects of the run: those that WaitUntilEffective created, and those that cases
// could not clean up. A target that was opened with Options.Shared deletes nothing.
func (t *clusterTarget) Stop() error {
	t.Close()
	if t.ofAllServers != nil {
		t.ofAllServers.Close()
	}
	if t.isShared {
		return nil
	}
	return cluster.RemoveRun(t.resending, t.run, t.Undeletable())
}
