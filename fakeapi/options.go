package fakeapi

import (
	"context"
	"crypto"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

// Options configure a [Server]. The zero value starts a server on a free port of the loopback
// interface, with only the objects that every API server creates when it starts.
type Options struct {
	// Objects are created through the API, in order, before Start returns. They can use the namespaces
	// and CustomResourceDefinitions of Load, and those that come earlier in Objects. An object without
	// a namespace is created in the namespace default, if its kind is namespaced. An object keeps its
	// status: the server writes it after it has created the object.
	//
	// An object that every server starts with, such as the namespace default, is patched. But if
	// Storage.Dir or Storage.URL has the objects of an earlier server, these stay as they are. Start
	// returns an error if the server rejects an object, or if an object has unknown fields. As with
	// kubectl, each object gets a new uid, so the garbage collector deletes one whose ownerReferences
	// have an old uid.
	Objects []runtime.Object

	// Scheme has the kinds of the Objects that lack an apiVersion and a kind, such as typed custom
	// resources. CRDs and the types in the global scheme of client-go do not need it.
	Scheme *runtime.Scheme

	// Load names files and directories in YAML or JSON. Their objects are created like Objects, but in
	// the order of manifest.Sort and, as with kubectl, without their status. Namespaces and CRDs come
	// before Objects, and the rest after them. Missing namespaces are created.
	// In a directory and its subdirectories, the files that end with .yaml, .yml or .json are read.
	// Server.NotLoaded returns the objects of kinds without a CRD, such as cert-manager's Certificate.
	Load []string

	// Manifests are loaded like the objects in Load. Package suites/source reads them from
	// kustomizations, from the output of Helm, and from untrusted files.
	Manifests []manifest.Object

	// ServiceAddresses maps services to the addresses where the server can reach them. It is used
	// for admission webhooks and conversion webhooks that have a clientConfig.service. Keys have
	// the form "namespace/name:port", or "namespace/name" for all other ports of the service.
	// Values have the form "host:port". A key of the form "host:port" redirects the webhooks whose
	// url has this host and port.
	//
	// If a service has no entry, the server connects to the external name of the stored Service, or to
	// a loopback address in its EndpointSlices. Without either, the call fails. The server never connects
	// to a cluster IP, which can belong to any machine in your network.
	ServiceAddresses map[string]string

	// GarbageCollector runs the garbage collector of kube-controller-manager, which deletes an
	// object when its owners are gone, and completes deletions in the foreground.
	//
	// To use it in a testing/synctest bubble, remove the second element of ErrorHandlers in
	// k8s.io/apimachinery/pkg/util/runtime. That handler limits the rate of errors, and would sleep
	// until the fake clock of the bubble reaches today's date.
	GarbageCollector bool

	// Explain receives a text about each admission decision when its request ends: which webhooks and
	// policies the server considered, what they did, and why. See decision.Explain. For Secrets,
	// the text omits the values of changes and expressions.
	Explain io.Writer

	// History is the number of recent requests for which Server.Decisions and Server.AuditEvents have
	// results. If History is 0, it is 4096. If it is negative, the methods have no results, and
	// requests are faster. Decisions and events each use at most about 64 MiB, so the server keeps fewer
	// requests if they are large.
	History int

	// InMemory makes the server listen in memory instead of on a port. Only clients in this process
	// can connect, with a configuration from Server.RESTConfig or Server.UserConfig. Connections use
	// TLS, as on a port. The server can run in a testing/synctest bubble, together with its clients.
	InMemory bool

	// DialWebhook, if not nil, opens the connections to webhooks, such as those that listen in memory.
	DialWebhook func(ctx context.Context, network, address string) (net.Conn, error)

	// Logger receives messages about errors inside the server. The zero Logger discards them. For some
	// errors, Kubernetes' libraries use only klog, which has one logger for the whole process. This
	// package leaves it alone: to redirect these messages, call klog.SetLogger in TestMain.
	Logger logr.Logger

	// The other options are needed less often. Their types describe them.
	Serving   Serving
	Access    Access
	Admission Admission
	Audit     Audit
	API       API
	Storage   Storage
}

// withDefaults returns the options with default values for Address and History. It returns an error if
// options are invalid.
func (o Options) withDefaults() (Options, error) {
	if o.InMemory && o.Serving.Address != "" {
		return o, fmt.Errorf("options: Serving.Address is %q, but must be empty with InMemory", o.Serving.Address)
	}
	if o.Storage.Dir != "" && o.Storage.URL != "" {
		return o, fmt.Errorf("options: Storage.Dir is %q and Storage.URL is %q: want only one of them",
			o.Storage.Dir, o.Storage.URL)
	}
	if o.Serving.Address == "" {
		o.Serving.Address = "127.0.0.1:0"
	}
	if o.History == 0 {
		o.History = 4096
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
	// MaxExpiration shortens the lifetime of the tokens of TokenRequests. The default is no limit.
	MaxExpiration time.Duration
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
