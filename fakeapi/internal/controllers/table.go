package controllers

import (
	"context"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagemigrationv1 "k8s.io/api/storagemigration/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apiextensionsclient "k8s.io/apiextensions-apiserver/pkg/client/clientset/clientset/typed/apiextensions/v1"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/quota/v1/generic"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/scale"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/util/flowcontrol"
	"k8s.io/klog/v2"
	"k8s.io/kubernetes/cmd/kube-controller-manager/names"
	"k8s.io/kubernetes/pkg/controller"
	"k8s.io/kubernetes/pkg/controller/certificates/rootcacertpublisher"
	"k8s.io/kubernetes/pkg/controller/clusterroleaggregation"
	"k8s.io/kubernetes/pkg/controller/cronjob"
	"k8s.io/kubernetes/pkg/controller/daemon"
	"k8s.io/kubernetes/pkg/controller/deployment"
	"k8s.io/kubernetes/pkg/controller/disruption"
	"k8s.io/kubernetes/pkg/controller/endpoint"
	"k8s.io/kubernetes/pkg/controller/endpointslice"
	"k8s.io/kubernetes/pkg/controller/endpointslicemirroring"
	"k8s.io/kubernetes/pkg/controller/garbagecollector"
	"k8s.io/kubernetes/pkg/controller/job"
	"k8s.io/kubernetes/pkg/controller/namespace"
	"k8s.io/kubernetes/pkg/controller/replicaset"
	"k8s.io/kubernetes/pkg/controller/replication"
	"k8s.io/kubernetes/pkg/controller/resourcequota"
	"k8s.io/kubernetes/pkg/controller/serviceaccount"
	"k8s.io/kubernetes/pkg/controller/servicecidrs"
	"k8s.io/kubernetes/pkg/controller/statefulset"
	"k8s.io/kubernetes/pkg/controller/storageversionmigrator"
	"k8s.io/kubernetes/pkg/controller/ttlafterfinished"
	"k8s.io/kubernetes/pkg/controller/volume/ephemeral"
	"k8s.io/kubernetes/pkg/controller/volume/persistentvolume"
	"k8s.io/kubernetes/pkg/controller/volume/pvcprotection"
	"k8s.io/kubernetes/pkg/controller/volume/pvprotection"
	"k8s.io/kubernetes/pkg/controller/volume/vacprotection"
	quotainstall "k8s.io/kubernetes/pkg/quota/v1/install"
)

// These are the defaults of kube-controller-manager.
const (
	discoveryPeriod      = 30 * time.Second
	namespacePeriod      = 5 * time.Minute
	quotaPeriod          = 5 * time.Minute
	volumePeriod         = 15 * time.Second
	maxEndpointsPerSlice = 100
	maxEndpointsMirrored = 1000
)

// table returns all controllers.
func table() []Controller {
	return []Controller{
		{names.ClusterRoleAggregationController, []string{"clusterrole-aggregation"}, func(m *manager) (runner, error) {
			return clusterroleaggregation.NewClusterRoleAggregation(m.Rbac().V1().ClusterRoles(),
				m.client("clusterrole-aggregation-controller").RbacV1()), nil
		}},
		{names.CronJobController, []string{"cronjob"}, func(m *manager) (runner, error) {
			return cronjob.NewControllerV2(m.ctx, m.Batch().V1().Jobs(), m.Batch().V1().CronJobs(),
				m.client("cronjob-controller"))
		}},
		{names.DaemonSetController, []string{"daemonset"}, func(m *manager) (runner, error) {
			return daemon.NewDaemonSetsController(m.ctx, m.Apps().V1().DaemonSets(),
				m.Apps().V1().ControllerRevisions(), m.Core().V1().Pods(), m.Core().V1().Nodes(),
				m.client("daemon-set-controller"), flowcontrol.NewBackOff(time.Second, 15*time.Minute))
		}},
		{names.DeploymentController, []string{"deployment"}, func(m *manager) (runner, error) {
			return deployment.NewDeploymentController(m.ctx, m.Apps().V1().Deployments(), m.Apps().V1().ReplicaSets(),
				m.Core().V1().Pods(), m.client("deployment-controller"))
		}},
		{names.DisruptionController, []string{"disruption"}, newDisruption},
		{names.EndpointsController, []string{"endpoint"}, func(m *manager) (runner, error) {
			return endpoint.NewEndpointController(m.ctx, m.Core().V1().Pods(), m.Core().V1().Services(),
				m.Core().V1().Endpoints(), m.client("endpoint-controller"), 0), nil
		}},
		{names.EndpointSliceController, []string{"endpointslice"}, func(m *manager) (runner, error) {
			return endpointslice.NewController(m.ctx, m.Core().V1().Pods(), m.Core().V1().Services(),
				m.Core().V1().Nodes(), m.Discovery().V1().EndpointSlices(), maxEndpointsPerSlice,
				m.client("endpointslice-controller"), 0), nil
		}},
		{names.EndpointSliceMirroringController, []string{"endpointslicemirroring"}, func(m *manager) (runner, error) {
			return endpointslicemirroring.NewController(m.ctx, m.Core().V1().Endpoints(),
				m.Discovery().V1().EndpointSlices(), m.Core().V1().Services(), maxEndpointsMirrored,
				m.client("endpointslicemirroring-controller"), 0), nil
		}},
		{names.EphemeralVolumeController, []string{"ephemeral-volume"}, func(m *manager) (runner, error) {
			return ephemeral.NewController(m.ctx, m.client("ephemeral-volume-controller"), m.Core().V1().Pods(),
				m.Core().V1().PersistentVolumeClaims())
		}},
		{names.GarbageCollectorController, []string{"gc", "garbagecollector"}, newGarbageCollector},
		{names.JobController, []string{"job"}, func(m *manager) (runner, error) {
			return job.NewController(m.ctx, m.client("job-controller"), m.Core().V1().Pods(), m.Batch().V1().Jobs(),
				m.Scheduling().V1beta1().Workloads(), m.Scheduling().V1beta1().PodGroups())
		}},
		{"load-balancers", []string{"load-balancers"}, newLoadBalancers},
		{names.NamespaceController, []string{"namespace"}, func(m *manager) (runner, error) {
			const account = "namespace-controller"
			client := m.client(account)
			return namespace.NewNamespaceController(m.ctx, client, metadata.NewForConfigOrDie(m.config(account)),
				client.Discovery().ServerPreferredNamespacedResources, m.Core().V1().Namespaces(), namespacePeriod,
				corev1.FinalizerKubernetes), nil
		}},
		{names.PersistentVolumeBinderController, []string{"persistentvolume-binder"}, newVolumeBinder},
		{names.PersistentVolumeProtectionController, []string{"pv-protection"}, func(m *manager) (runner, error) {
			return pvprotection.NewPVProtectionController(klog.FromContext(m.ctx), m.Core().V1().PersistentVolumes(),
				m.client("pv-protection-controller"))
		}},
		{names.PersistentVolumeClaimProtectionController, []string{"pvc-protection"}, func(m *manager) (runner, error) {
			return pvcprotection.NewPVCProtectionController(klog.FromContext(m.ctx),
				m.Core().V1().PersistentVolumeClaims(), m.Core().V1().Pods(), m.client("pvc-protection-controller"))
		}},
		{"pods", []string{"pods"}, newPods},
		{names.ReplicaSetController, []string{"replicaset"}, func(m *manager) (runner, error) {
			return replicaset.NewReplicaSetController(m.ctx, m.Apps().V1().ReplicaSets(), m.Core().V1().Pods(),
				m.client("replicaset-controller"), replicaset.BurstReplicas), nil
		}},
		{names.ReplicationControllerController, []string{"replicationcontroller"}, func(m *manager) (runner, error) {
			return replication.NewReplicationManager(m.ctx, m.Core().V1().Pods(),
				m.Core().V1().ReplicationControllers(), m.client("replication-controller"),
				replication.BurstReplicas), nil
		}},
		{names.ResourceQuotaController, []string{"resourcequota"}, newQuota},
		{names.RootCACertificatePublisherController, []string{"root-ca-cert-publisher"},
			func(m *manager) (runner, error) {
				return rootcacertpublisher.NewPublisher(m.Core().V1().ConfigMaps(), m.Core().V1().Namespaces(),
					m.client("root-ca-cert-publisher"), m.Admin.CAData)
			}},
		{names.ServiceAccountController, []string{"serviceaccount"}, func(m *manager) (runner, error) {
			return serviceaccount.NewServiceAccountsController(klog.FromContext(m.ctx),
				m.Core().V1().ServiceAccounts(), m.Core().V1().Namespaces(), m.client("service-account-controller"),
				serviceaccount.DefaultServiceAccountsControllerOptions())
		}},
		{names.ServiceAccountTokenController, []string{"serviceaccount-token"}, newTokens},
		{names.ServiceCIDRController, []string{"service-cidr"}, func(m *manager) (runner, error) {
			return servicecidrs.NewController(m.ctx, m.Networking().V1().ServiceCIDRs(),
				m.Networking().V1().IPAddresses(), m.client("service-cidrs-controller")), nil
		}},
		{names.StatefulSetController, []string{"statefulset"}, func(m *manager) (runner, error) {
			return statefulset.NewStatefulSetController(m.ctx, m.Core().V1().Pods(), m.Apps().V1().StatefulSets(),
				m.Core().V1().PersistentVolumeClaims(), m.Apps().V1().ControllerRevisions(),
				m.client("statefulset-controller")), nil
		}},
		{names.StorageVersionMigratorController, []string{"storage-version-migrator"}, newMigrator},
		{names.TTLAfterFinishedController, []string{"ttl-after-finished"}, func(m *manager) (runner, error) {
			return ttlafterfinished.New(m.ctx, m.Batch().V1().Jobs(), m.client("ttl-after-finished-controller")), nil
		}},
		{names.ValidatingAdmissionPolicyStatusController, []string{"validatingadmissionpolicy-status"}, nil},
		{names.VolumeAttributesClassProtectionController, []string{"vac-protection"}, func(m *manager) (runner, error) {
			return vacprotection.NewVACProtectionController(klog.FromContext(m.ctx),
				m.client("volumeattributesclass-protection-controller"), m.Core().V1().PersistentVolumeClaims(),
				m.Core().V1().PersistentVolumes(), m.Storage().V1().VolumeAttributesClasses())
		}},
		{"volumes", []string{"volumes"}, newVolumes},
	}
}

func newDisruption(m *manager) (runner, error) {
	const account = "disruption-controller"
	client := m.client(account)
	scales, err := scale.NewForConfig(m.config(account), m.mapper, dynamic.LegacyAPIPathResolverFunc,
		scale.NewDiscoveryScaleKindResolver(client.Discovery()))
	if err != nil {
		return nil, err
	}
	return disruption.NewDisruptionController(m.ctx, m.Core().V1().Pods(), m.Policy().V1().PodDisruptionBudgets(),
		m.Core().V1().ReplicationControllers(), m.Apps().V1().ReplicaSets(), m.Apps().V1().Deployments(),
		m.Apps().V1().StatefulSets(), client, m.mapper, scales, client.Discovery()), nil
}

// newVolumeBinder returns the controller that binds claims to existing volumes. It has no plugins,
// so it asks the provisioner of the storage class for new volumes.
func newVolumeBinder(m *manager) (runner, error) {
	binder, err := persistentvolume.NewController(m.ctx, persistentvolume.ControllerParameters{
		KubeClient: m.client("persistent-volume-binder"), SyncPeriod: volumePeriod,
		VolumeInformer: m.Core().V1().PersistentVolumes(), ClaimInformer: m.Core().V1().PersistentVolumeClaims(),
		ClassInformer: m.Storage().V1().StorageClasses(), PodInformer: m.Core().V1().Pods(),
		NodeInformer: m.Core().V1().Nodes(), EnableDynamicProvisioning: true,
	})
	return untilDone(binder.Run), err
}

// newTokens returns the controller that writes tokens into the Secrets that ask for one.
func newTokens(m *manager) (runner, error) {
	config := m.configAs(certified(user.KubeControllerManager), managerAgent)
	return serviceaccount.NewTokensController(klog.FromContext(m.ctx), m.Core().V1().ServiceAccounts(),
		m.Core().V1().Secrets(), kubernetes.NewForConfigOrDie(config),
		serviceaccount.TokensControllerOptions{TokenGenerator: m.Registry.SecretTokens(), RootCA: m.Admin.CAData})
}

// newMigrator returns the controllers of StorageVersionMigrations. They do nothing without the
// garbage collector, whose caches they use, or if the server does not serve the kind.
func newMigrator(m *manager) (runner, error) {
	_, isServed := m.Registry.ForKind(storagemigrationv1.SchemeGroupVersion.WithKind("StorageVersionMigration"))
	if m.collector == nil || !isServed {
		return together(), nil
	}
	const account = names.StorageVersionMigratorController
	config, client := m.config(account), m.client(account)
	migrations := m.Storagemigration().V1().StorageVersionMigrations()
	return together(
		untilDone(storageversionmigrator.NewSVMController(m.ctx, client, dynamic.NewForConfigOrDie(config), migrations,
			account, m.mapper, m.collector.GetDependencyGraphBuilder()).Run),
		untilDone(storageversionmigrator.NewResourceVersionController(m.ctx, client, client.Discovery(),
			metadata.NewForConfigOrDie(config), migrations, m.mapper).Run),
		untilDone(storageversionmigrator.NewCustomResourceController(m.ctx, client, migrations,
			apiextensionsclient.NewForConfigOrDie(config).CustomResourceDefinitions()).Run),
	), nil
}

func newQuota(m *manager) (runner, error) {
	client := m.client("resourcequota-controller")
	configuration, err := quotainstall.NewQuotaConfigurationForControllers(
		generic.ListerFuncForResourceFunc(m.ForResource), m)
	if err != nil {
		return nil, err
	}
	resources := client.Discovery().ServerPreferredNamespacedResources
	quota, err := resourcequota.NewController(m.ctx, &resourcequota.ControllerOptions{
		QuotaClient: client.CoreV1(), ResourceQuotaInformer: m.Core().V1().ResourceQuotas(),
		ResyncPeriod: controller.StaticResyncPeriodFunc(quotaPeriod), InformerFactory: m.all,
		ReplenishmentResyncPeriod: controller.StaticResyncPeriodFunc(resyncPeriod), DiscoveryFunc: resources,
		IgnoredResourcesFunc: configuration.IgnoredResources, InformersStarted: m.started,
		Registry: generic.NewRegistry(configuration.Evaluators()), UpdateFilter: quotainstall.DefaultUpdateFilter(),
	})
	return together(quota, untilDone(func(ctx context.Context) { quota.Sync(ctx, resources, discoveryPeriod) })), err
}

// newGarbageCollector returns the controller that deletes objects when their owners are gone.
func newGarbageCollector(m *manager) (runner, error) {
	const account = "generic-garbage-collector"
	client := m.client(account)
	collector, err := garbagecollector.NewGarbageCollector(m.ctx, client,
		metadata.NewForConfigOrDie(m.config(account)), m.mapper, garbagecollector.DefaultIgnoredResources(), m.all,
		m.started)
	if err != nil {
		return nil, err
	}
	m.collector = collector
	crdsChanged, err := m.watchCRDs()
	if err != nil {
		return nil, err
	}
	return runFunc(func(ctx context.Context, workers int) {
		var running sync.WaitGroup
		running.Go(func() { collector.Run(ctx, workers, discoveryPeriod) })
		// Sync looks for new kinds when it starts, and then once in a period. Start it again when a
		// CustomResourceDefinition changes, so that tests do not have to wait for the period.
		for ctx.Err() == nil {
			round, cancel := context.WithCancel(ctx)
			var syncing sync.WaitGroup
			syncing.Go(func() { collector.Sync(round, client.Discovery(), discoveryPeriod) })
			select {
			case <-crdsChanged:
			case <-ctx.Done():
			}
			cancel()
			syncing.Wait()
		}
		running.Wait()
	}), nil
}

// watchCRDs returns a channel that receives a value after CustomResourceDefinitions changed.
func (m *manager) watchCRDs() (<-chan struct{}, error) {
	changes := make(chan struct{}, 1)
	notify := func() {
		select {
		case changes <- struct{}{}:
		default: // the receiver has not handled the last change yet
		}
	}
	crds := apiextensionsv1.SchemeGroupVersion.WithResource("customresourcedefinitions")
	_, err := m.metadata.ForResource(crds).Informer().AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc: func(any) { notify() }, UpdateFunc: func(_, _ any) { notify() }, DeleteFunc: func(any) { notify() },
	})
	return changes, err
}
