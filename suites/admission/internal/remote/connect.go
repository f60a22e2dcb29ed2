package remote

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// Connect returns the target of another process. Its Stop method only closes the connection.
func Connect(h Handover) (*Target, error) {
	config, err := clientcmd.RESTConfigFromKubeConfig(h.Kubeconfig)
	if err != nil {
		return nil, fmt.Errorf("connect to the target: %w", err)
	}
	transport := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "unix", h.Socket)
	}}
	return &Target{handover: h, config: config, client: &http.Client{Transport: transport}}, nil
}

// Target is a target that runs in another process.
type Target struct {
	handover Handover
	config   *rest.Config
	client   *http.Client
}

func (c *Target) Info() reports.TargetInfo         { return c.handover.Info }
func (c *Target) RESTConfig() *rest.Config         { return rest.CopyConfig(c.config) }
func (c *Target) Abilities() sets.Set[format.Need] { return sets.New(c.handover.Needs...) }
func (c *Target) WebhookAddress() string           { return c.handover.WebhookAddress }
func (c *Target) Labels() map[string]string        { return c.handover.Labels }
func (c *Target) StaticDir() string                { return c.handover.StaticDir }

func (c *Target) WaitUntilEffective(ctx context.Context, resources ...schema.GroupResource) error {
	return c.call(ctx, waitPath, resources, nil)
}

func (c *Target) AuditEvents(ctx context.Context, auditID string) ([]auditv1.Event, error) {
	var events []auditv1.Event
	err := c.call(ctx, auditPath, auditID, &events)
	return events, err
}

func (c *Target) StoreRaw(ctx context.Context, object []byte) error {
	return c.call(ctx, storePath, json.RawMessage(object), nil)
}

func (c *Target) Restart(ctx context.Context) error {
	return c.call(ctx, restartPath, struct{}{}, nil)
}

func (c *Target) Explain(auditID string) string {
	var text string
	if err := c.call(context.Background(), explainPath, auditID, &text); err != nil {
		return err.Error()
	}
	return text
}

func (c *Target) Logs() string {
	var text string
	if err := c.call(context.Background(), logsPath, struct{}{}, &text); err != nil {
		return err.Error()
	}
	return text
}

func (c *Target) Stop() error {
	c.client.CloseIdleConnections()
	return nil
}

// call sends a request to the process that runs the target. It decodes the response into out,
// unless out is nil.
func (c *Target) call(ctx context.Context, path string, in, out any) error {
	body, err := json.Marshal(in)
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://target"+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	response, err := c.client.Do(request)
	if err != nil {
		return fmt.Errorf("call the process that runs the target: %w", err)
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	switch {
	case err != nil:
		return fmt.Errorf("call the process that runs the target: %w", err)
	case response.StatusCode != http.StatusOK:
		return errors.New(strings.TrimSpace(string(answer)))
	case out == nil:
		return nil
	}
	return json.Unmarshal(answer, out)
}
