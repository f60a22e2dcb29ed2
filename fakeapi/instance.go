package fakeapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"

	"k8s.io/apiserver/pkg/authentication/authenticator"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/client-go/kubernetes"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/match"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/audit"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/controllers"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/metrics"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/plugins"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/registry"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/server"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/services"
)

var errStopped = errors.New("the server is stopped")

// instance holds the parts of the server that Restart replaces.
type instance struct {
	registry *registry.Registry
	chain    *admission.Chain
	server   *server.Server
	// configurations are the webhook configurations and policies.
	configurations *plugins.Configurations
	// builtin are the controllers that always run.
	builtin *controllers.Builtin
	// cancel stops the goroutines of the field background, which watch the staticManifestsDir of
	// admission plugins.
	cancel     context.CancelFunc
	background sync.WaitGroup
	// stopCollector stops the garbage collector, if it runs.
	stopCollector func()
}

func (i *instance) stop() {
	i.stopCollector()
	i.server.Stop()
	i.builtin.Stop()
	i.cancel()
	i.background.Wait()
	i.chain.Close()
}

// run builds and starts an instance. For the first instance, it also creates the objects that every
// server starts with. The caller must hold s.mu.
func (s *Server) run(ctx context.Context, first bool) error {
	i, handler, err := s.build(ctx, first)
	if err != nil {
		return err
	}
	if !first || s.continued {
		if err := i.builtin.Resume(ctx); err != nil {
			i.builtin.Stop()
			return err
		}
	}
	if !first {
		i.builtin.Serve()
	}
	background, cancel := context.WithCancel(context.WithoutCancel(ctx))
	i.cancel = cancel
	i.background.Go(func() { i.configurations.Run(background, s.options.Logger) })
	i.server = server.Run(s.listener, s.identity, s.options.Logger, handler)
	i.stopCollector = func() {}
	s.running = i
	return nil
}

// startCollector starts the garbage collector if the options ask for it. The caller must hold s.mu.
func (s *Server) startCollector() error {
	if !s.options.GarbageCollector {
		return nil
	}
	stop, err := controllers.StartGarbageCollector(s.RESTConfig(), s.running.registry.KindsChanged(), s.options.Logger)
	if err != nil {
		return err
	}
	s.running.stopCollector = sync.OnceFunc(stop)
	return nil
}

// build creates the parts of an instance and connects them.
func (s *Server) build(ctx context.Context, first bool) (*instance, func(context.Context) http.Handler, error) {
	policy, err := audit.NewPolicy(s.options.Audit.Policy)
	if err != nil {
		return nil, nil, fmt.Errorf("options: Audit.Policy: %w", err)
	}
	resolver := services.Resolver{
		Addresses: s.options.ServiceAddresses, OnlyAddresses: s.options.Admission.OnlyServiceAddresses,
		Dial: s.options.DialWebhook, Handlers: &s.handlers,
	}
	registryOptions := registry.Options{
		OnlyAPIServer: s.options.API.WithoutControllerManager,
		Store:         s.store, RuntimeConfig: s.options.API.RuntimeConfig,
		V1beta1Configurations: s.options.API.V1beta1Configurations, LegacyWorkloads: s.options.API.LegacyWorkloads,
		Services: resolver, Tokens: s.serviceAccountTokens,
		ServiceRanges: s.options.API.ServiceClusterIPRanges,
	}
	reg, err := registry.New(registryOptions)
	if err != nil {
		return nil, nil, fmt.Errorf("options: %w", err)
	}
	s.registry.Store(reg)
	authorizer := s.authorizer(reg)
	sources := reg.Sources()
	client, err := kubernetes.NewForConfigAndClient(reg.Loopback())
	if err != nil {
		return nil, nil, err
	}
	counts := metrics.New(s.listener.Address())
	enabled, configurations, err := plugins.New(plugins.Options{
		Enable: s.options.Admission.EnablePlugins, Disable: s.options.Admission.DisablePlugins,
		ConfigFile: s.options.Admission.ConfigFile, Objects: sources, Configurations: sources,
		Client: client, Authorizer: authorizer, Metrics: counts,
		AssumeServiceAccounts: s.options.Admission.AssumeServiceAccounts,
	})
	if err != nil {
		return nil, nil, fmt.Errorf("options: %w", err)
	}
	chainOptions := admission.Options{
		Namespaces:       sources,
		Configurations:   configurations,
		Objects:          sources,
		Services:         resolver,
		SkipUnreachable:  s.options.Admission.SkipUnreachableWebhooks,
		NoSideEffects:    s.options.Admission.NoSideEffects,
		RecordAllDenials: s.options.Admission.RecordAllDenials,
		Plugins:          enabled,
		Authorizer:       authorizer,
		TypeConverter:    sources.TypeConverter,
		Metrics:          counts,
		TraceExpressions: s.options.Admission.TraceExpressions || s.options.Explain != nil,

		ReverseMutatingPolicies: s.options.Admission.ReverseMutatingPolicies,
	}
	chain := admission.New(chainOptions)
	handlers, err := s.serviceAccountTokens.OpenIDHandlers(s.listener.Address())
	if err != nil {
		return nil, nil, err
	}
	handlers["/metrics"] = counts
	router := server.NewRouter(reg, chain, s.listener.Address(), handlers)
	serviceAccounts, err := reg.TokenAuthenticator()
	if err != nil {
		return nil, nil, err
	}
	audiences := s.serviceAccountTokens.Audiences()
	users := authenticator.WrapAudienceAgnosticToken(audiences, s.tokens)
	credentials := server.NewAuthenticator(s.identity, s.options.Access.Authenticator, users, serviceAccounts)
	config := server.Config{
		Authenticator: credentials,
		Audiences:     audiences,
		Authorizer:    authorizer,
		AuditPolicy:   policy,
		AuditSink:     s.recorder,
		Decisions:     s.decisions,
		Logger:        s.options.Logger,
	}
	isLogged := s.options.Audit.Log != nil || s.options.Audit.Sink != nil || s.options.Explain != nil
	builtin := controllers.NewBuiltin(reg, controllers.BuiltinOptions{
		OnlyAPIServer: s.options.API.WithoutControllerManager, Logger: s.options.Logger,
		IsObserved: func(group string) bool {
			return isLogged || match.HasRuleFor(configurations, group)
		},
	})
	err = reg.Bind(registry.Hooks{
		Admission: chain, Authorizer: authorizer, Authenticator: credentials,
		Transport: server.NewTransport(router, config), Changed: builtin.Changed, NotReleased: builtin.NotReleased,
	})
	if err != nil {
		return nil, nil, err
	}
	if first {
		if err := reg.Bootstrap(ctx, s.listener.Address(), s.identity.CertificateAuthority()); err != nil {
			return nil, nil, err
		}
	}
	handler := func(stopping context.Context) http.Handler { return server.NewHandler(stopping, router, config) }
	return &instance{registry: reg, chain: chain, builtin: builtin, configurations: configurations}, handler, nil
}

// authorizer returns Options.Access.Authorizer, or by default an authorizer that uses the stored roles.
func (s *Server) authorizer(reg *registry.Registry) registry.Authorizer {
	switch a := s.options.Access.Authorizer.(type) {
	case nil:
		return reg.Authorizer()
	case registry.Authorizer:
		return a
	default:
		return withoutRules{a}
	}
}

// withoutRules adapts an authorizer that cannot list a user's permissions for a
// SelfSubjectRulesReview.
type withoutRules struct{ authorizer.Authorizer }

// RulesFor implements authorizer.RuleResolver. It reports that the list of rules is incomplete.
func (withoutRules) RulesFor(
	context.Context, user.Info, string,
) ([]authorizer.ResourceRuleInfo, []authorizer.NonResourceRuleInfo, bool, error) {
	return nil, nil, true, errors.New("the authorizer cannot list rules")
}

// StoreRaw stores an object, in JSON, without defaulting, validation or admission, as if an older
// version of the server had stored it. It replaces an object with the same kind, namespace and
// name. It returns an error unless Options.Storage.Raw is set.
func (s *Server) StoreRaw(ctx context.Context, object []byte) error {
	if !s.options.Storage.Raw {
		return errors.New("StoreRaw: Options.Storage.Raw is not set")
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running == nil {
		return fmt.Errorf("StoreRaw: %w", errStopped)
	}
	return s.running.registry.StoreRaw(ctx, object)
}
