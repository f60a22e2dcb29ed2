package runner

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync/atomic"

	"k8s.io/apimachinery/pkg/types"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/webhookserver"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

// writerFor returns the function with which a test webhook patches the step's stored object during
// a call, to provoke a conflict. Only its first call has an effect. writerFor returns nil if the
// step has no object in the case's namespace. The object's path comes from the step and not from
// the review, because anyone who knows the webhook's URL can send a review.
func (r *run) writerFor(a *action) webhookserver.Writer {
	path := a.objectPath(nil)
	if path == "" || !a.resource.IsNamespaced || a.namespace != r.vars.Namespace {
		return nil
	}
	var hasWritten atomic.Bool // sync.Once would block the calls that the write itself causes
	return func(ctx context.Context, patch format.Object) error {
		if hasWritten.Swap(true) {
			return nil
		}
		body, err := json.Marshal(patch)
		if err != nil {
			return fmt.Errorf("write: %w", err)
		}
		got, err := r.runner.client.Do(cluster.SendOnce(ctx), &client.Request{
			Method: http.MethodPatch, Path: path, ContentType: string(types.MergePatchType), Body: body,
		})
		if err != nil {
			return fmt.Errorf("write: %w", err)
		}
		if !got.Succeeded() {
			return fmt.Errorf("write: PATCH %s: %w", path, got.CodeErr())
		}
		return nil
	}
}
