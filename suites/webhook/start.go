package webhook

import (
	"context"
	"errors"
	"sync"

	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
)

// Instance is a running API server that calls a webhook.
type Instance struct {
	config *rest.Config
	server *fakeapi.Server
	stop   func() error
}

// Start starts an API server and a webhook as Check does, and returns when the webhook is registered. It
// sends no cases and no samples, and does not check the manifests. fakeapi skips the webhooks of other
// servers. ctx limits only the start: both servers run until Stop is called.
// The error is a *reports.InputError if the options or the files that they name are invalid.
func Start(ctx context.Context, o Options) (*Instance, error) {
	o.Focus, o.Inputs = "", 0
	j := newJob(o)
	j.webhook.HandsOver = true
	err := j.launch(ctx)
	for _, rejected := range j.webhook.Rejected {
		err = errors.Join(err, rejected)
	}
	if err == nil {
		err = j.redact(j.webhook.Registration.Unregistered())
	}
	if err == nil {
		err = j.redact(j.webhook.Registration.HandOver(ctx))
	}
	if err != nil {
		return nil, errors.Join(err, j.stop())
	}
	j.webhook.Forwarder.ServeUserClients()
	api := j.webhook.API
	return &Instance{config: api.RESTConfig(), server: api.FakeAPI(), stop: sync.OnceValue(j.stop)}, nil
}

// RESTConfig returns the client configuration of an administrator.
func (s *Instance) RESTConfig() *rest.Config { return rest.CopyConfig(s.config) }

// FakeAPI returns the API server, or nil if the target is not fakeapi. Use it for the decisions of
// admission, for audit events, and for clients of other users. Instance.Stop stops it.
func (s *Instance) FakeAPI() *fakeapi.Server { return s.server }

// Stop stops the webhook and the API server, and waits until they have ended. It may be called again.
func (s *Instance) Stop() error { return s.stop() }
