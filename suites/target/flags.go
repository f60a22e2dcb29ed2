package target

import (
	"path/filepath"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/version"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	"k8s.io/apiserver/pkg/authentication/user"
)

// probeUser is the user that sends the requests of WaitUntilEffective. The audit policy leaves them
// out.
const probeUser = "gatehouse-settle"

// auditPolicy is the audit policy of the API servers that the suite starts. It records requests and
// responses completely, with two exceptions: it leaves out the requests of the API server itself,
// of the controllers and of probes, and it does not record the content of secrets.
func auditPolicy() *auditv1.Policy {
	return &auditv1.Policy{
		TypeMeta:   metav1.TypeMeta{APIVersion: auditv1.SchemeGroupVersion.String(), Kind: "Policy"},
		OmitStages: []auditv1.Stage{auditv1.StageRequestReceived},
		Rules: []auditv1.PolicyRule{
			{Level: auditv1.LevelNone, Users: []string{user.APIServerUser, probeUser, controllersUser}},
			{Level: auditv1.LevelMetadata, Resources: []auditv1.GroupResources{{Resources: []string{"secrets"}}}},
			{Level: auditv1.LevelRequestResponse},
		},
	}
}

// apiServerFlags returns the flags for kube-apiserver, without the flags that envtest sets itself:
// ports, certificates, etcd and --authorization-mode=RBAC. No optional API version of a current
// release is enabled, since the fixtures describe a server with default settings. auditPolicyFile
// must contain auditPolicy(). The audit log is written beside it.
func apiServerFlags(auditPolicyFile string, release *version.Version) map[string][]string {
	flags := map[string][]string{
		// ServiceAccount rejects pods until a controller has created the service account "default".
		"disable-admission-plugins": {"ServiceAccount"},
		// Write audit events before the request ends, and keep two files of at most 32 MB.
		"audit-log-path":      {filepath.Join(filepath.Dir(auditPolicyFile), "audit.log")},
		"audit-log-maxsize":   {"32"},
		"audit-log-maxbackup": {"1"},
		"audit-log-mode":      {"blocking"},
		"audit-policy-file":   {auditPolicyFile},
		// The "kubernetes" service needs an address, even on a host without a network. No client
		// uses it.
		"advertise-address": {"127.0.0.1"},
		// Disable features that the suite does not use.
		"endpoint-reconciler-type": {"none"},
		"profiling":                {"false"},
	}
	if release.AtLeast(watchTerminationSince) { // close watches early on a restart instead of waiting for the clients
		flags["shutdown-watch-termination-grace-period"] = []string{"1s"}
	}
	if release.LessThan(legacyWorkloadsRemoved) {
		flags["runtime-config"] = []string{"apps/v1beta1=true,apps/v1beta2=true,extensions/v1beta1/daemonsets=true," +
			"extensions/v1beta1/deployments=true,extensions/v1beta1/replicasets=true"}
	}
	return flags
}

// controllersUser is the user name of kube-controller-manager.
const controllersUser = "system:kube-controller-manager"

// controllers are the controllers that fixtures test. All others are disabled, because they would
// create objects in the fixtures' namespaces, such as service accounts, and so cause webhook calls.
var controllers = []string{
	"namespace-controller",
	"clusterrole-aggregation-controller",
	"validatingadmissionpolicy-status-controller",
}

// controllerManagerFlags returns the flags for kube-controller-manager.
func controllerManagerFlags(kubeconfigFile, dir string) []string {
	return []string{
		"--kubeconfig=" + kubeconfigFile,
		"--controllers=" + strings.Join(controllers, ","),
		"--leader-elect=false",
		"--secure-port=0",
		"--cert-dir=" + filepath.Join(dir, "kube-controller-manager-certs"),
		"--concurrent-namespace-syncs=10",
		"--kube-api-qps=200",
		"--kube-api-burst=400",
	}
}
