package kubeapiserver

import (
	"cmp"
	"context"
	"crypto"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	"k8s.io/apiserver/pkg/audit"
	"k8s.io/apiserver/pkg/audit/policy"
	"k8s.io/apiserver/pkg/authentication/authenticator"
	"k8s.io/apiserver/pkg/authentication/request/anonymous"
	"k8s.io/apiserver/pkg/authentication/request/union"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	genericapiserver "k8s.io/apiserver/pkg/server"
	genericoptions "k8s.io/apiserver/pkg/server/options"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/keyutil"
	cliflag "k8s.io/component-base/cli/flag"
	"k8s.io/klog/v2"
	"k8s.io/kubernetes/cmd/kube-apiserver/app/options"
	"k8s.io/kubernetes/pkg/capabilities"
	"k8s.io/kubernetes/pkg/kubeapiserver/authorizer/modes"
	kubeoptions "k8s.io/kubernetes/pkg/kubeapiserver/options"
	"k8s.io/kubernetes/plugin/pkg/auth/authenticator/token/bootstrap"
	"k8s.io/utils/clock"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
)

// collectorVariable is the environment variable that turns on fakeapi.Options.GarbageCollector, and
// with it the deletion of namespaces. Suites for envtest rely on both being off.
const collectorVariable = "GATEHOUSE_GARBAGE_COLLECTOR"

// outputVariable is the environment variable with which envtest shows the output of its servers. It
// also turns on fakeapi.Options.Explain, which would slow down a server whose output nobody sees.
const outputVariable = "KUBEBUILDER_ATTACH_CONTROL_PLANE_OUTPUT"

// serve runs a server until ctx is done.
func serve(ctx context.Context, flags options.CompletedOptions) error {
	capabilities.Setup(flags.AllowPrivileged, 0) // for the whole process; later calls have no effect
	serving, admission := flags.SecureServing.SecureServingOptions, flags.Admission.GenericAdmission
	server := fakeapi.Options{
		Serving: fakeapi.Serving{
			Address: net.JoinHostPort(serving.BindAddress.String(), strconv.Itoa(serving.BindPort)),
		},
		Admission: fakeapi.Admission{ConfigFile: admission.ConfigFile},
		API: fakeapi.API{
			RuntimeConfig:          flags.APIEnablement.RuntimeConfig,
			ServiceClusterIPRanges: []net.IPNet{flags.PrimaryServiceClusterIPRange},
		},
		Storage: fakeapi.Storage{
			URL: flags.Etcd.StorageConfig.Transport.ServerList[0] + flags.Etcd.StorageConfig.Prefix,
		},
		History: -1, // this command never reads the history of decisions
		Logger:  klog.Background(),
	}
	if os.Getenv(outputVariable) == "true" { // envtest accepts no other spelling
		server.Explain = os.Stdout
	}
	server.Admission.EnablePlugins, server.Admission.DisablePlugins = admission.EnablePlugins, admission.DisablePlugins
	if !slices.Contains(admission.DisablePlugins, "ServiceAccount") { // fakeapi disables it by default
		server.Admission.EnablePlugins = append(server.Admission.EnablePlugins, "ServiceAccount")
	}
	collects, err := strconv.ParseBool(cmp.Or(os.Getenv(collectorVariable), "false"))
	if err != nil {
		return fmt.Errorf("%s is %q: want true or false", collectorVariable, os.Getenv(collectorVariable))
	}
	server.GarbageCollector, server.API.WithoutControllerManager = collects, !collects
	if second := flags.SecondaryServiceClusterIPRange; second.IP != nil {
		server.API.ServiceClusterIPRanges = append(server.API.ServiceClusterIPRanges, second)
	}
	if server.Serving.TLS, err = tlsConfig(serving); err != nil {
		return err
	}
	if server.Access.ServiceAccountTokens, err = serviceAccountTokens(flags); err != nil {
		return err
	}
	objects, err := newInformers(&server)
	if err != nil {
		return err
	}
	if server.Access.Authenticator, err = newAuthenticator(ctx, flags.Authentication, objects); err != nil {
		return err
	}
	synced := make(chan struct{})
	if server.Access.Authorizer, err = newAuthorizer(ctx, flags.Authorization, objects, synced); err != nil {
		return err
	}
	if server.Audit.Policy, err = auditPolicy(flags.Audit.PolicyFile); err != nil {
		return err
	}
	events, stopEvents, err := auditBackend(flags.Audit)
	if err != nil {
		return err
	}
	defer stopEvents()
	if events != nil {
		server.Audit.Sink = events
	}

	running, err := fakeapi.Start(ctx, server)
	if err != nil {
		return err
	}
	defer running.Stop()
	objects.Start(ctx.Done())
	objects.WaitForCacheSync(ctx.Done())
	close(synced)
	<-ctx.Done()
	return nil
}

func tlsConfig(serving *genericoptions.SecureServingOptions) (config *tls.Config, err error) {
	config = &tls.Config{}
	if config.MinVersion, err = cliflag.TLSVersion(serving.MinTLSVersion); err != nil {
		return nil, err
	}
	if config.CipherSuites, err = cliflag.TLSCipherSuites(serving.CipherSuites); err != nil {
		return nil, err
	}
	if config.CurvePreferences, err = cliflag.TLSCurvePreferences(serving.CurvePreferences); err != nil {
		return nil, err
	}
	pairs := []genericoptions.CertKey{serving.ServerCert.CertKey}
	for _, named := range serving.SNICertKeys {
		pairs = append(pairs, genericoptions.CertKey{CertFile: named.CertFile, KeyFile: named.KeyFile})
	}
	for _, pair := range pairs {
		certificate, err := tls.LoadX509KeyPair(pair.CertFile, pair.KeyFile)
		if err != nil {
			return nil, fmt.Errorf("load the serving certificate %s: %w", pair.CertFile, err)
		}
		config.Certificates = append(config.Certificates, certificate)
	}
	return config, nil
}

func serviceAccountTokens(flags options.CompletedOptions) (fakeapi.ServiceAccountTokens, error) {
	tokens := fakeapi.ServiceAccountTokens{
		Issuers: flags.Authentication.ServiceAccounts.Issuers, Audiences: flags.Authentication.APIAudiences,
		MaxExpiration: flags.ServiceAccountTokenMaxExpiration,
	}
	key, err := keyutil.PrivateKeyFromFile(flags.ServiceAccountSigningKeyFile)
	if err != nil {
		return tokens, fmt.Errorf("--service-account-signing-key-file: %w", err)
	}
	tokens.SigningKey = key.(crypto.Signer) // all types of private keys are signers
	for _, file := range flags.Authentication.ServiceAccounts.KeyFiles {
		keys, err := keyutil.PublicKeysFromFile(file)
		if err != nil {
			return tokens, fmt.Errorf("--service-account-key-file: %w", err)
		}
		for _, key := range keys {
			tokens.PublicKeys = append(tokens.PublicKeys, key)
		}
	}
	return tokens, nil
}

// newInformers returns informers that watch the server itself, and adds a privileged user for them
// to the server's options. The authenticators and authorizers of Kubernetes look up objects in
// these informers.
func newInformers(server *fakeapi.Options) (informers.SharedInformerFactory, error) {
	self := fakeapi.User{Token: rand.Text(), Name: user.APIServerUser, Groups: []string{user.SystemPrivilegedGroup}}
	server.Access.Users = append(server.Access.Users, self)
	client, err := kubernetes.NewForConfig(&rest.Config{
		Host: "https://" + server.Serving.Address, BearerToken: self.Token,
		TLSClientConfig: rest.TLSClientConfig{Insecure: true},
	})
	return informers.NewSharedInformerFactory(client, 0), err
}

// newAuthenticator returns an authenticator for all credentials except service account tokens,
// which fakeapi verifies.
func newAuthenticator(
	ctx context.Context, flags *kubeoptions.BuiltInAuthenticationOptions, objects informers.SharedInformerFactory,
) (authenticator.Request, error) {
	config, err := flags.ToAuthenticationConfig()
	if err != nil {
		return nil, err
	}
	withoutUser := config.Anonymous
	config.Anonymous.Enabled = false // fakeapi accepts anonymous requests
	config.ServiceAccountPublicKeysGetter = nil
	if config.BootstrapToken {
		secrets := objects.Core().V1().Secrets().Lister().Secrets(metav1.NamespaceSystem)
		config.BootstrapTokenAuthenticator = bootstrap.NewTokenAuthenticator(secrets)
	}
	credentials, _, _, _, err := config.New(ctx)
	if err != nil {
		return nil, err
	}
	if config.RequestHeaderConfig == nil { // a proxy uses one certificate for many users
		credentials = cacheCertificates(credentials, clock.RealClock{})
	}
	allowed := anonymous.NewAuthenticator(withoutUser.Conditions)
	rejectAnonymous := authenticator.RequestFunc(func(req *http.Request) (*authenticator.Response, bool, error) {
		if withoutUser.Enabled {
			if _, ok, _ := allowed.AuthenticateRequest(req); ok {
				return nil, false, nil
			}
		}
		return nil, false, errors.New("anonymous requests are not allowed")
	})
	return union.New(credentials, rejectAnonymous), nil
}

// newAuthorizer returns the authorizer of the flags, or nil for the mode RBAC, which is fakeapi's
// default. It waits until synced is closed before it uses the informers.
func newAuthorizer(
	ctx context.Context, flags *kubeoptions.BuiltInAuthorizationOptions, objects informers.SharedInformerFactory,
	synced <-chan struct{},
) (authorizer.Authorizer, error) {
	if flags.AuthorizationConfigurationFile == "" && slices.Equal(flags.Modes, []string{modes.ModeRBAC}) {
		return nil, nil
	}
	config, err := flags.ToAuthorizationConfig(objects)
	if err != nil {
		return nil, err
	}
	decide, rules, err := config.New(ctx, "")
	whenSynced := func(ctx context.Context, a authorizer.Attributes) (authorizer.Decision, string, error) {
		// Wait until the informers have loaded the RBAC objects. Members of system:masters need no
		// roles and must not wait, because the informers themselves use that group.
		if !slices.Contains(a.GetUser().GetGroups(), user.SystemPrivilegedGroup) {
			select {
			case <-synced:
			case <-ctx.Done():
			}
		}
		return decide.Authorize(ctx, a)
	}
	return struct {
		authorizer.Authorizer
		authorizer.RuleResolver
	}{authorizer.AuthorizerFunc(whenSynced), rules}, err
}

// auditPolicy returns the audit policy in the file. If file is empty, it returns a policy that
// records no events.
func auditPolicy(file string) (*auditv1.Policy, error) {
	if file == "" {
		return &auditv1.Policy{Rules: []auditv1.PolicyRule{{Level: auditv1.LevelNone}}}, nil
	}
	internal, err := policy.LoadPolicyFromFile(file)
	if err != nil {
		return nil, fmt.Errorf("--audit-policy-file: %w", err)
	}
	var versioned auditv1.Policy
	return &versioned, audit.Scheme.Convert(internal, &versioned, nil)
}

// auditBackend starts the log and the webhook for audit events. It returns nil if the flags enable
// neither of them. Call stop after the last event.
func auditBackend(flags *genericoptions.AuditOptions) (backend audit.Backend, stop func(), err error) {
	var config genericapiserver.Config
	if err := flags.ApplyTo(&config); err != nil {
		return nil, nil, err
	}
	if config.AuditBackend == nil {
		return nil, func() {}, nil
	}
	stopping := make(chan struct{})
	stop = func() {
		close(stopping)
		config.AuditBackend.Shutdown()
	}
	return config.AuditBackend, stop, config.AuditBackend.Run(stopping)
}
