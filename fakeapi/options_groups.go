package fakeapi

import (
	"crypto/tls"
	"io"
	"net"
	"net/http"

	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	"k8s.io/apiserver/pkg/audit"
	"k8s.io/apiserver/pkg/authentication/authenticator"
	"k8s.io/apiserver/pkg/authorization/authorizer"
)

// Serving says where and how the server listens.
type Serving struct {
	// Address is the TCP address to listen on, in the form "host:port". Port 0 selects a free port.
	// If Address is empty, the server uses "127.0.0.1:0". Address must be empty with Options.InMemory.
	Address string

	// TLS has the certificates of the server, and can limit the versions and cipher suites of TLS. If
	// TLS is nil, the server creates a certificate.
	TLS *tls.Config
}

// Access configures authentication and authorization.
type Access struct {
	// Users can authenticate with their bearer tokens, in addition to the administrator of
	// Server.RESTConfig. Server.UserConfig adds users with client certificates at any time.
	Users []User

	// Authenticator identifies the users of requests that have other credentials than those that this
	// server issues. For example, authenticators in k8s.io/apiserver accept the client certificates of
	// an existing authority. A request is anonymous if Authenticator identifies no user, and it is
	// rejected if Authenticator returns an error.
	Authenticator authenticator.Request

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

	// ServiceAccountTokens configures the tokens of service accounts.
	ServiceAccountTokens ServiceAccountTokens
}

// Admission configures the admission plugins, and what decisions record.
type Admission struct {
	// SkipUnreachableWebhooks, if not nil, makes the server skip the admission webhooks of Services that
	// have only a cluster IP, whatever their failurePolicy is. The server calls it each time it skips a
	// webhook. It must be safe for concurrent use.
	SkipUnreachableWebhooks func(configuration, webhook string, reason error)

	// OnlyServiceAddresses makes the server skip all admission webhooks that have no entry in
	// Options.ServiceAddresses or Handlers, also those with a url. See decision.Step.Unreachable. The
	// server then connects to no other address, so calls of other conversion webhooks fail, and so do
	// redirects.
	OnlyServiceAddresses bool

	// Handlers maps the addresses of admission webhooks and conversion webhooks to handlers in this
	// process. The server calls them without a connection, so they need no port and no certificate. The
	// address of a Service is "name.namespace.svc:port", and that of a url is "host:port". The port is
	// 443 if the clientConfig has none. A handler must return when the context of its request is done.
	Handlers map[string]http.Handler

	// NoSideEffects makes the server tell each webhook that declares side effects that the request is a
	// dry run. The server itself still stores the object.
	NoSideEffects bool

	// RecordAllDenials makes the validating phase continue after a denial, so that Server.Decisions
	// lists all denials. The client still gets the first one, but webhooks and quotas see requests
	// that they would not see in a cluster.
	RecordAllDenials bool

	// BriefDecisions makes requests faster by recording less. Server.Decisions may then omit
	// changes to the object, webhooks and policies that do not match, and all CEL evaluations
	// except validations that are false.
	BriefDecisions bool

	// EnablePlugins names built-in admission plugins to run in addition to the default ones, as
	// the flag --enable-admission-plugins of kube-apiserver does.
	//
	// The default plugins are those of a kube-apiserver, except ServiceAccount. That plugin rejects pods
	// unless their namespace has the service account "default", which only a controller creates. envtest
	// disables it for the same reason.
	EnablePlugins []string

	// AssumeServiceAccounts enables the plugin ServiceAccount, and makes it treat a missing service
	// account as if it existed with default settings. Pods then get their tokens as in a cluster.
	AssumeServiceAccounts bool

	// DisablePlugins names default admission plugins that should not run, as the flag
	// --disable-admission-plugins of kube-apiserver does.
	DisablePlugins []string

	// ConfigFile is the path of an AdmissionConfiguration (apiserver.config.k8s.io/v1), as in the
	// flag --admission-control-config-file of kube-apiserver. It configures plugins such as PodSecurity
	// and ResourceQuota.
	ConfigFile string

	// ReverseMutatingPolicies runs the mutating policies and their bindings in descending instead
	// of ascending order of their names. A kube-apiserver has no fixed order, so a test should pass
	// with both orders. The order of params does not change.
	ReverseMutatingPolicies bool

	// TraceExpressions records the values of all parts of policy expressions in Server.Decisions.
	// Without it, only false validations and failed expressions have these values. With it, the server
	// evaluates each expression twice. Options.Explain also sets TraceExpressions.
	TraceExpressions bool
}

// Audit configures audit events.
type Audit struct {
	// Policy selects the requests that have audit events, and the level of the events. If
	// Policy is nil, all requests have events of level Request.
	Policy *auditv1.Policy

	// Log receives each audit event as one line of JSON. If Log is nil, events are only
	// available from Server.AuditEvents.
	Log io.Writer

	// Sink also processes the audit events, for example a backend of k8s.io/apiserver/plugin/pkg/audit.
	// If it returns false, the request fails.
	Sink audit.Sink
}

// API selects versions of the API, and other settings of a kube-apiserver.
type API struct {
	// RuntimeConfig enables or disables versions and resources of the API, as the flag --runtime-config
	// of a kube-apiserver: {"resource.k8s.io/v1beta1": "true"} or {"api/all": "true"}.
	RuntimeConfig map[string]string

	// ServiceClusterIPRanges are the ranges of the cluster IPs of Services: one range, or one for IPv4
	// and one for IPv6. If it is empty, the range is 10.0.0.0/24.
	ServiceClusterIPRanges []net.IPNet

	// WithoutControllerManager turns off what the server does in place of kube-controller-manager.
	// Then a deleted namespace stays and keeps its objects, ClusterRoles are not aggregated, and
	// policies have no results of type checks. A kube-apiserver that envtest starts behaves like
	// this.
	WithoutControllerManager bool

	// V1beta1Configurations also serves webhook configurations in admissionregistration.k8s.io/v1beta1,
	// with the defaults and the validation of that version, as a kube-apiserver up to v1.21 did.
	V1beta1Configurations bool

	// LegacyWorkloads also serves Deployments, ReplicaSets, DaemonSets, StatefulSets and
	// ControllerRevisions in apps/v1beta2, apps/v1beta1 and extensions/v1beta1, as a kube-apiserver up
	// to v1.15 did. Each version has the kinds and the defaults that it had then. Other kinds of
	// extensions/v1beta1 are not served.
	LegacyWorkloads bool
}

// Storage says where objects are kept.
type Storage struct {
	// Dir is the directory of a file in which the server keeps its objects and its credentials. It
	// is created if it does not exist. A later server with the same directory has the same objects,
	// with their uids and resource versions, and accepts the same kubeconfigs and tokens. If
	// Serving.Address does not select a port, it also has the same port, unless another process
	// uses it. Clients cannot list or watch from a resource version before the restart.
	//
	// Each write is on the disk before the client gets the response, so that a crash loses nothing.
	// If Dir is empty, the server keeps everything in memory.
	Dir string

	// URL is the address of ServeData in another process, in the form "http://HOST:PORT/PREFIX". The
	// server keeps its objects there instead of in a Dir, but not its credentials. Several servers can
	// use the same address if each has its own prefix. The default prefix is "registry".
	URL string

	// Raw enables Server.StoreRaw, which stores objects that the API would reject.
	Raw bool
}
