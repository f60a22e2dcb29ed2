package registry

import (
	"context"
	"net/http"

	"github.com/google/uuid"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/authentication/user"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
)

// ServerAgent is the user agent of the server's own requests, and so its name in managedFields.
const ServerAgent = "kube-apiserver"

// ServerUser returns the user of the server's own requests.
func ServerUser() user.Info {
	return &user.DefaultInfo{
		Name: user.APIServerUser, UID: StableUID(user.APIServerUser),
		Groups: []string{user.AllAuthenticated, user.SystemPrivilegedGroup},
	}
}

// StableUID returns a UUID that is the same for a name in each run.
func StableUID(name string) string { return uuid.NewSHA1(uuid.Nil, []byte(name)).String() }

// Client returns the configuration of a client whose requests go to the handlers without a
// connection. The handlers get the values of the caller's context. The client can send requests
// after Bind.
func (r *Registry) Client(who user.Info, agent string) (*rest.Config, *http.Client) {
	config := &rest.Config{
		Host: "http://localhost", QPS: -1, WarningHandlerWithContext: rest.NoWarnings{},
		ContentConfig: rest.ContentConfig{ContentType: runtime.ContentTypeProtobuf},
	}
	return config, &http.Client{Transport: roundTripFunc(func(req *http.Request) (*http.Response, error) {
		req = req.Clone(req.Context())
		req.Header.Set("User-Agent", agent)
		return r.hooks.Transport(who).RoundTrip(req)
	})}
}

// Loopback returns the configuration of a client for the server itself. Registries, authenticators
// and admission plugins use it while they handle another request, from which its requests inherit
// nothing but the deadline.
func (r *Registry) Loopback() (*rest.Config, *http.Client) {
	config, client := r.Client(ServerUser(), ServerAgent)
	return config, &http.Client{Transport: roundTripFunc(func(req *http.Request) (*http.Response, error) {
		return client.Transport.RoundTrip(req.WithContext(withoutValues{req.Context()}))
	})}
}

type roundTripFunc func(*http.Request) (*http.Response, error)

func (f roundTripFunc) RoundTrip(req *http.Request) (*http.Response, error) { return f(req) }

type withoutValues struct{ context.Context }

func (withoutValues) Value(any) any { return nil }

func (r *Registry) coreClient() corev1client.CoreV1Interface {
	client, err := corev1client.NewForConfigAndClient(r.Loopback())
	if err != nil {
		panic(err) // fails only for an invalid configuration
	}
	return client
}
