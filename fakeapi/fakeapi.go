package fakeapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync/atomic"

	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	"k8s.io/apiserver/pkg/authentication/authenticator"
	"k8s.io/apiserver/pkg/authentication/token/tokenfile"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/audit"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/registry"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/server"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/services"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/store"
)

// Server is a running API server. Its methods are safe for concurrent use.
type Server struct {
	options  Options
	identity *server.Identity
	tokens   authenticator.Token // of the administrator and of Options.Access.Users
	// serviceAccountTokens signs and verifies the tokens of service accounts.
	serviceAccountTokens *registry.Tokens
	credentials          credentials
	listener             *server.Listener
	data                 data
	store                *store.Store
	// continued is true if the store began with the objects of an earlier server.
	continued bool
	// notLoaded and loadWarnings are the results of NotLoaded and LoadWarnings.
	notLoaded, loadWarnings []string
	// registry is the registry of the running instance. The store calls it on each write.
	registry  atomic.Pointer[registry.Registry]
	recorder  *audit.Recorder
	decisions *server.Decisions
	handlers  services.Handlers

	mu      lock
	running *instance // nil when stopped
}

// lock is a mutex that works with testing/synctest. The holder of this lock may wait for a timer.
// With a sync.Mutex that could deadlock, because the fake clock does not advance while another
// goroutine waits for the mutex.
type lock chan struct{}

func (l lock) Lock()   { l <- struct{}{} }
func (l lock) Unlock() { <-l }

// Start starts a server. The server accepts requests when Start returns. ctx limits only the start:
// the server runs until Stop is called.
func Start(ctx context.Context, options Options) (*Server, error) {
	if err := context.Cause(ctx); err != nil {
		return nil, err
	}
	options, err := options.withDefaults()
	if err != nil {
		return nil, err
	}
	data, err := openData(options)
	if err != nil {
		return nil, err
	}
	s, err := newServer(options, data)
	if err != nil {
		return nil, errors.Join(err, data.Close())
	}
	if err := s.listen(ctx); err != nil {
		return nil, errors.Join(err, data.Close())
	}
	if err := s.start(ctx); err != nil {
		return nil, errors.Join(cmp.Or(s.store.BackendError(), err), s.close())
	}
	if err := s.load(ctx); err != nil {
		s.Stop()
		return nil, cmp.Or(s.store.BackendError(), err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running.builtin.Serve()
	if err := s.startCollector(); err != nil {
		s.running.stop()
		return nil, errors.Join(err, s.close())
	}
	return s, nil
}

// newServer returns a server that is not running yet. It creates the parts that survive a Restart,
// such as the store and the credentials.
func newServer(options Options, data data) (*Server, error) {
	for address := range options.Admission.Handlers {
		if _, _, err := net.SplitHostPort(address); err != nil || strings.Contains(address, "/") {
			return nil, fmt.Errorf("options: Admission.Handlers has the address %q: want a host and a port, such as "+
				"name.namespace.svc:443", address)
		}
	}
	host, _, err := net.SplitHostPort(options.Serving.Address)
	if err != nil {
		return nil, fmt.Errorf("options: Serving.Address %q is not host:port: %w", options.Serving.Address, err)
	}
	credentials, err := data.loadCredentials()
	if err != nil {
		return nil, fmt.Errorf("load credentials: %w", err)
	}
	authority, err := certs.NewAuthorityWithKey("gatehouse-ca", credentials.Authority.PrivateKey)
	if err != nil {
		return nil, err
	}
	identity, err := server.NewIdentity(host, authority, options.Serving.TLS)
	if err != nil {
		return nil, err
	}
	tokens, err := newTokens(credentials.Admin, options.Access.Users)
	if err != nil {
		return nil, err
	}
	recorderOptions := audit.RecorderOptions{
		Requests: options.History, Log: options.Audit.Log, Sink: options.Audit.Sink, Logger: options.Logger,
	}
	if options.Access.ServiceAccountTokens.SigningKey == nil {
		options.Access.ServiceAccountTokens.SigningKey = credentials.Accounts.PrivateKey
	}
	serviceAccountTokens, err := registry.NewTokens(registry.TokenOptions(options.Access.ServiceAccountTokens))
	if err != nil {
		return nil, fmt.Errorf("options: Access.ServiceAccountTokens: %w", err)
	}
	var snapshot store.Snapshot
	if data.objects != nil {
		if snapshot, err = data.objects.Load(); err != nil {
			return nil, fmt.Errorf("load objects: %w", err)
		}
	}
	s := &Server{
		mu:                   make(lock, 1),
		options:              options,
		identity:             identity,
		tokens:               tokens,
		serviceAccountTokens: serviceAccountTokens,
		credentials:          credentials,
		data:                 data,
		continued:            snapshot.Revision > 0,
		recorder:             audit.NewRecorder(recorderOptions),
		decisions:            server.NewDecisions(options.History, options.Explain),
	}
	s.decisions.AreBrief = options.Admission.BriefDecisions
	for address, handler := range options.Admission.Handlers {
		s.HandleWebhooks(address, handler)
	}
	s.store = store.New(store.Options{
		Written:  func(ctx context.Context, change store.Change) { s.registry.Load().Changed(ctx, change) },
		Backend:  data.objects,
		Snapshot: snapshot,
	})
	return s, nil
}

// listen opens the listener and saves the credentials, which contain its port.
func (s *Server) listen(ctx context.Context) (err error) {
	if s.options.InMemory {
		s.listener = server.ListenInMemory()
		return s.data.saveCredentials(s.credentials)
	}
	host, port, _ := net.SplitHostPort(s.options.Serving.Address) // newServer has checked it
	if port == "0" && s.credentials.Port != "" {
		// Try the port of the earlier server first, because old kubeconfigs contain it. This fails
		// if another process uses the port now.
		s.listener, _ = server.Listen(ctx, net.JoinHostPort(host, s.credentials.Port))
	}
	if s.listener == nil {
		if s.listener, err = server.Listen(ctx, s.options.Serving.Address); err != nil {
			return err
		}
	}
	_, s.credentials.Port, _ = net.SplitHostPort(s.listener.Address()) // a TCP address has a port
	if err := s.data.saveCredentials(s.credentials); err != nil {
		return errors.Join(err, s.listener.Close())
	}
	return nil
}

// newTokens returns an authenticator for the tokens of the administrator and of the users.
func newTokens(admin string, users []User) (authenticator.Token, error) {
	infos := map[string]*user.DefaultInfo{admin: {Name: "admin", Groups: []string{user.SystemPrivilegedGroup}}}
	for i, u := range users {
		if u.Token == "" || u.Name == "" {
			return nil, fmt.Errorf("options: Access.Users[%d] needs a Token and a Name", i)
		}
		if _, exists := infos[u.Token]; exists {
			return nil, fmt.Errorf("options: Access.Users[%d] (%s) has the same token as another user", i, u.Name)
		}
		infos[u.Token] = &user.DefaultInfo{Name: u.Name, UID: u.UID, Groups: u.Groups, Extra: u.Extra}
	}
	return tokenfile.New(infos), nil
}

// Stop stops the server and closes all connections, which also ends watches. It returns when all
// goroutines of the server have ended. Calls after the first do nothing.
func (s *Server) Stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running == nil {
		return
	}
	s.running.stop()
	s.running = nil
	_ = s.close() // the server has already stopped using the listener and the storage
}

// close closes the listener and the persistent storage, which stay open during a Restart.
func (s *Server) close() error { return errors.Join(s.listener.Close(), s.data.Close()) }

// start starts the first instance and creates the objects that every server starts with.
func (s *Server) start(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.run(ctx, true)
}

// Restart stops the server and starts it again. The address, the objects and the credentials stay
// the same. All connections are closed. Clients can continue a watch from the resource version that
// they last saw. That includes custom resources, which they would have to list again after a
// kube-apiserver restarts.
func (s *Server) Restart(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running == nil {
		return fmt.Errorf("restart: %w", errStopped)
	}
	s.running.stopCollector()
	s.running.server.NotifyClients()
	s.running.stop()
	s.running = nil
	s.store.ClearDecoded("")
	if err := s.run(ctx, false); err != nil {
		return errors.Join(fmt.Errorf("restart: %w", err), s.close())
	}
	if err := s.startCollector(); err != nil {
		return fmt.Errorf("restart: %w", err)
	}
	return nil
}

// RESTConfig returns a client configuration for the administrator, a user in the group
// system:masters. Each call returns a new copy, which the caller can change.
func (s *Server) RESTConfig() *rest.Config {
	config := s.anonymousConfig()
	config.BearerToken = s.credentials.Admin
	return config
}

// UserConfig returns a client configuration for a user with a client certificate. The user can do
// what Options.Access.Authorizer allows, or by default what the stored roles and role bindings allow.
func (s *Server) UserConfig(name string, groups ...string) (*rest.Config, error) {
	certificate, key, err := s.identity.ClientCertificate(name, groups)
	if err != nil {
		return nil, err
	}
	config := s.anonymousConfig()
	config.CertData, config.KeyData = certificate, key
	return config, nil
}

func (s *Server) anonymousConfig() *rest.Config {
	return &rest.Config{
		Host:            "https://" + s.listener.Address(),
		TLSClientConfig: rest.TLSClientConfig{CAData: s.identity.Trusted()},
		Dial:            s.listener.Dial(),
		// Disable rate limiting in clients: the server does not limit requests either.
		QPS: -1,
	}
}

// HandleWebhooks sets an entry of [Admission.Handlers] while the server runs. Use it for a handler
// that needs a client of the server, such as the webhooks of a manager of controller-runtime.
func (s *Server) HandleWebhooks(address string, handler http.Handler) {
	s.handlers.Set(address, handler)
}

// Decisions returns the admission decisions on a request. auditID is the Audit-ID header of the
// response. The result has one record, or one for each object that a deletecollection request
// deletes. It is empty if the request did not reach admission, or if it is older than the requests
// that Options.History keeps.
func (s *Server) Decisions(auditID string) []decision.Record { return s.decisions.Records(auditID) }

// DecisionsOn returns the admission decisions on the requests for an object, the oldest first, as
// far as Options.History keeps them. kind is a kind without its group, such as "Pod". namespace is
// "" for a cluster-scoped object. With generateName, name is the generated one, or "" if the
// request was rejected before it had one. Package matchers has Gomega matchers for the result.
func (s *Server) DecisionsOn(kind, namespace, name string) []decision.Record {
	return s.decisions.Select(func(r *decision.Request) bool {
		// In a request for a Namespace, the namespace field holds the name of the object itself.
		hasNamespace := r.Namespace == namespace || kind == "Namespace"
		return r.Kind.Kind == kind && r.Name == name && hasNamespace
	})
}

// AuditEvents returns the audit events of a request, in order of their stages. auditID is the
// Audit-ID header of the response. The last event, of stage ResponseComplete, can be recorded
// shortly after the client gets the response.
func (s *Server) AuditEvents(auditID string) []auditv1.Event { return s.recorder.Events(auditID) }

// Version returns the gitVersion that the server reports, such as v1.37.4+gatehouse.
func (s *Server) Version() string { return server.Version().GitVersion }
