package fakeapi

import (
	"crypto"
	"crypto/tls"
	"fmt"
	"io"
	"net"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	"k8s.io/apiserver/pkg/audit"
	"k8s.io/apiserver/pkg/authentication/authenticator"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/utils/clock"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/controllers"
)

// Options configure a [Server]. The zero value starts a server on a free port of the loopback
// interface, with only the objects that every API server creates when it starts.
type Options struct {
	// Address is the TCP address to listen on, in the form "host:port". Port 0 selects a free port.
	// If Address is empty, the server uses "127.0.0.1:0". Address must be empty if InMemory is set.
	Address string

	// TLS has the certificates of the server, and can limit the versions and cipher suites of TLS. If
	// TLS is nil, the server creates a certificate.
	TLS *tls.Config

	// InMemory makes the server listen in memory instead of on a port. Only clients in this process
	// can connect, with a configuration from Server.RESTConfig or Server.UserConfig. Connections use
	// TLS, as on a port. The server can run in a testing/synctest bubble, together with its clients.
	InMemory bool

	// DataDir is the directory of a file in which the server keeps its objects and its credentials. It
	// is created if it does not exist. A later server with the same directory has the same objects,
	// with their uids and resource versions, and accepts the same kubeconfigs and tokens. If Address does
	// not select a port, it also has the same port, unless another process uses it. Clients cannot list or
	// watch from a resource version before the restart.
	//
	// The file has each write before the client gets the answer, so that a killed process loses nothing.
	// But the file can be damaged if the machine itself crashes. If DataDir is empty, the server keeps
	// everything in memory.
	DataDir string

	// DataURL is the address of ServeData in another process, in the form "http://HOST:PORT/PREFIX". The
	// server keeps its objects there instead of in a DataDir, but not its credentials. Several servers can
	// use the same address if each has its own prefix. The default prefix is "registry".
	DataURL string

	// Objects are created through the API, in order, before Start returns. A custom resource can
	// follow the CustomResourceDefinition of its kind. An object without a namespace is created in the
	// namespace default, if its kind is namespaced. An object that every server starts with, such as
	// the namespace default, is replaced. But if DataDir or DataURL has the objects of an earlier server,
	// these stay as they are. Start returns an error if the server rejects an object, or if an object has
	// unknown fields.
	Objects []runtime.Object

	// Load names files and directories in YAML or JSON. Their objects are created in the same way as
	// Objects, and after them: first namespaces and definitions of custom resources, and last webhook
	// configurations. "-" is standard input. A directory with a kustomization is built. In other
	// directories, files that end with .yaml, .yml or .json are read, including subdirectories, and
	// documents that are not Kubernetes objects are ignored. Server.NotLoaded returns the objects of
	// kinds that the server does not serve, such as cert-manager's Certificate.
	Load []string

	// Users can authenticate with their bearer tokens, in addition to the administrator of
	// Server.RESTConfig. Server.UserConfig adds users with client certificates at any time.
	Users []User

	// Authenticator identifies the users of requests that have other credentials than those that this
	// server issues. For example, authenticators in k8s.io/apiserver accept the client certificates of
	// an existing authority. A request is anonymous if Authenticator identifies no user, and it is
	// rejected if Authenticator returns an error.
	Authenticator authenticator.Request

	// ServiceAccountTokens configures the tokens of service accounts.
	ServiceAccountTokens ServiceAccountTokens

	// Authorizer decides what users can do: in requests, in access reviews, and in policy expressions
	// that use the variable authorizer. It also decides for the administrator. If Authorizer is nil,
	// the server uses the roles and role bindings that it stores.
	//
	// To allow everything, use authorizerfactory.NewAlwaysAllowAuthorizer of k8s.io/apiserver. To
	// combine several authorizers, use union.New. SelfSubjectRulesReviews list rules only if
	// Authorizer also implements authorizer.RuleResolver.
	//
	// As on a kube-apiserver, a user who writes roles or role bindings can grant only the permissions
	// that the stored roles give to this user, whatever Authorizer allows. The exceptions are the
	// administrator, and users for whom Authorizer allows the verb escalate on roles or the verb bind
	// on the roles of a binding.
	Authorizer authorizer.Authorizer

	// ServiceAddresses maps services to the addresses where the server can reach them. It is used
	// for admission webhooks and conversion webhooks that have a clientConfig.service. Keys have the
	// form "namespace/name:port", or "namespace/name" for all other ports of the service. Values have
	// the form "host:port".
	//
	// If a service has no entry, the server connects to the external name of the stored Service, or to
	// a loopback address in its EndpointSlices. Without either, the call fails. The server never connects
	// to a cluster IP, which can belong to any machine in your network.
	ServiceAddresses map[string]string

	// SkipUnreachableWebhooks, if not nil, makes the server skip the admission webhooks of Services that
	// have only a cluster IP, whatever their failurePolicy is. The server calls it each time it skips a
	// webhook. It must be safe for concurrent use.
	SkipUnreachableWebhooks func(configuration, webhook string, reason error)

	// EnableAdmissionPlugins names built-in admission plugins to run in addition to the default ones, as
	// the flag --enable-admission-plugins of kube-apiserver does.
	//
	// The default plugins are those of a kube-apiserver, except ServiceAccount. That plugin rejects pods
	// unless their namespace has the service account "default", which only a controller creates. envtest
	// disables it for the same reason.
	EnableAdmissionPlugins []string

	// DisableAdmissionPlugins names default admission plugins that should not run, as the flag
	// --disable-admission-plugins of kube-apiserver does.
	DisableAdmissionPlugins []string

	// AdmissionConfigFile is the path of an AdmissionConfiguration (apiserver.config.k8s.io/v1), as in the
	// flag --admission-control-config-file of kube-apiserver. It configures plugins such as PodSecurity
	// and ResourceQuota.
	AdmissionConfigFile string

	// Controllers are the controllers of a cluster to run, for example
	// []string{"deployment", "replicaset", "pods"}. The names are those of kube-controller-manager, such
	// as deployment-controller, or their short forms. The name "all" selects all controllers, and a name
	// after a minus sign, such as "-pods", removes one. If Controllers is empty, no controllers run. See
	// "Controllers" in the documentation of the package.
	//
	// Controllers also log to klog, for example when they try something again. In a testing/synctest
	// bubble, remove the second of the ErrorHandlers in k8s.io/apimachinery/pkg/util/runtime: it sleeps
	// until the clock of the bubble reaches today's date.
	Controllers []string

	// Faults can delay, change or fail requests and webhook calls.
	Faults Faults

	// AuditPolicy selects the requests that have audit events, and the level of the events. If
	// AuditPolicy is nil, all requests have events of level Request.
	AuditPolicy *auditv1.Policy

	// AuditLog receives each audit event as one line of JSON. If AuditLog is nil, events are only
	// available from Server.AuditEvents.
	AuditLog io.Writer

	// AuditSink also processes the audit events, for example a backend of k8s.io/apiserver/plugin/pkg/audit.
	// If it returns false, the request fails.
	AuditSink audit.Sink

	// Explain receives a text about each admission decision when its request ends: which webhooks and
	// policies the server considered, what they did, and why. See decision.Explain. For Secrets,
	// the text omits the values of changes and expressions.
	Explain io.Writer

	// TraceExpressions records the values of all parts of policy expressions in Server.Decisions.
	// Without it, only false validations and failed expressions have these values. With it, the server
	// evaluates each expression twice. Explain also sets TraceExpressions.
	TraceExpressions bool

	// History is the number of recent requests for which Server.Decisions and Server.AuditEvents have
	// results. If History is 0, it is 4096. If it is negative, the methods have no results, and
	// requests are faster. Decisions and events each use at most about 64 MiB, so the server keeps fewer
	// requests if they are large.
	History int

	// RuntimeConfig enables or disables versions and resources of the API, as the flag --runtime-config
	// of a kube-apiserver: {"resource.k8s.io/v1beta1": "true"} or {"api/all": "true"}.
	RuntimeConfig map[string]string

	// ServiceClusterIPRanges are the ranges of the cluster IPs of Services: one range, or one for IPv4
	// and one for IPv6. If it is empty, the range is 10.0.0.0/24.
	ServiceClusterIPRanges []net.IPNet

	// WithoutControllers turns off what the server does in place of kube-controller-manager. Then a
	// deleted namespace stays and keeps its objects, ClusterRoles are not aggregated, and policies have no
	// results of type checks. A kube-apiserver that envtest starts behaves like this.
	WithoutControllers bool

	// V1beta1Configurations also serves webhook configurations in admissionregistration.k8s.io/v1beta1,
	// with the defaults and the validation of that version, as a kube-apiserver up to v1.21 did.
	V1beta1Configurations bool

	// LegacyWorkloads also serves Deployments, ReplicaSets, DaemonSets, StatefulSets and
	// ControllerRevisions in apps/v1beta2, apps/v1beta1 and extensions/v1beta1, as a kube-apiserver up
	// to v1.15 did. Each version has the kinds and the defaults that it had then. Other kinds of
	// extensions/v1beta1 are not served.
	LegacyWorkloads bool

	// RawStore enables Server.StoreRaw, which stores objects that the API would reject.
	RawStore bool

	// Clock provides the times in metadata of objects, the times in audit events, and the durations of
	// webhook calls in Server.Decisions. Other times, such as those in status, always come from the wall
	// clock. If Clock is nil, all times do.
	Clock clock.Clock

	// FirstResourceVersion is the resource version of the first write. Each later write gets the next
	// number. The first writes create the objects that every server starts with. Clients cannot list
	// or watch from an earlier resource version. If FirstResourceVersion is 0, it is 2. It has no effect
	// if DataDir or DataURL has the objects of an earlier server.
	FirstResourceVersion uint64

	// UIDs returns the uid of a new object, or the uid of the request in an AdmissionReview. It must be
	// safe for concurrent use. If UIDs is nil, the server uses random UUIDs.
	UIDs func() types.UID

	// Logger receives messages about errors inside the server. The zero Logger discards them. The
	// Kubernetes libraries that the server uses also write a few messages to klog, which has settings
	// for the whole process.
	Logger logr.Logger

	// dialWebhook lets tests record the connections to webhooks.
	dialWebhook utilnet.DialFunc
}

// withDefaults returns the options with default values for Address and History. It returns an error if
// options are invalid.
func (o Options) withDefaults() (Options, error) {
	if o.InMemory && o.Address != "" {
		return o, fmt.Errorf("options: Address is %q, but must be empty with InMemory", o.Address)
	}
	if o.DataDir != "" && o.DataURL != "" {
		return o, fmt.Errorf("options: DataDir is %q and DataURL is %q: want only one of them", o.DataDir, o.DataURL)
	}
	if o.Address == "" {
		o.Address = "127.0.0.1:0"
	}
	if o.History == 0 {
		o.History = 4096
	}
	if _, err := controllers.Select(o.Controllers); err != nil {
		return o, fmt.Errorf("options: Controllers: %w", err)
	}
	return o, nil
}

// ServiceAccountTokens configures the tokens of service accounts. All fields are optional.
type ServiceAccountTokens struct {
	// Issuers are the accepted issuers. New tokens have the first one. The default is
	// "https://kubernetes.default.svc".
	Issuers []string
	// Audiences are the accepted audiences. The default is Issuers.
	Audiences []string
	// SigningKey signs new tokens. It is an RSA or ECDSA key. The default is a new key.
	SigningKey crypto.Signer
	// PublicKeys verify tokens, in addition to the public key of SigningKey.
	PublicKeys []crypto.PublicKey
}

// User is a user who authenticates with a bearer token. The server adds the group system:authenticated.
type User struct {
	// Token is the bearer token. Requests send it in the header "Authorization: Bearer TOKEN". It is
	// required, and each user must have a different one.
	Token string
	// Name is the username. It is required.
	Name string
	// UID, Groups and Extra are optional. Webhooks get them in userInfo of an AdmissionReview.
	UID    string
	Groups []string
	Extra  map[string][]string
}
