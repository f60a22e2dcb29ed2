package capture

import (
	"context"
	"fmt"
	"net/http"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/sample"
	"github.com/gatehouse-dev/gatehouse/suites/webhookserver"
)

// dryRun is a CREATE or UPDATE request for a variation of a sample. It stores nothing.
type dryRun struct {
	sample.Variation
	variant      Variant
	method, path string

	// send sets the field manager and the result if the API server accepts the request.
	manager string
	result  *unstructured.Unstructured
}

func newCreate(path string, variant Variant, v sample.Variation) *dryRun {
	v.Object = v.Object.DeepCopy()
	v.Object.SetResourceVersion("")
	v.Object.SetUID("")
	return &dryRun{Variation: v, variant: variant, method: http.MethodPost, path: path}
}

func newUpdate(path string, variant Variant, v sample.Variation) *dryRun {
	return &dryRun{Variation: v, variant: variant, method: http.MethodPut, path: path}
}

// sendDryRuns makes requests concurrently, and collects the reviews of the valid ones in order. Each
// request has its own field manager, which identifies its reviews.
func (s *sampleRequests) sendDryRuns(ctx context.Context, runs ...*dryRun) error {
	const concurrency = 4
	var requests errgroup.Group
	requests.SetLimit(concurrency)
	for i, run := range runs {
		requests.Go(func() error { return run.send(ctx, s.requester.api, i) })
	}
	if err := requests.Wait(); err != nil {
		return err
	}
	calls, err := s.requester.servers.Drain(ctx)
	if err != nil {
		return err
	}
	byManager := map[string][]webhookserver.Call{}
	for _, call := range calls {
		if manager, found, _ := unstructured.NestedString(call.Review, "request", "options", "fieldManager"); found {
			byManager[manager] = append(byManager[manager], call)
		}
	}
	for _, run := range runs {
		s.requester.addVaried(byManager[run.manager], s.sample, run.variant, run.Title)
	}
	return nil
}

// send makes the request and retries after a conflict. It returns an error if there is no answer.
func (d *dryRun) send(ctx context.Context, api *apiClient, id int) error {
	for attempt := range maxAttempts {
		manager := fmt.Sprintf("gatehouse-%d-%d", id, attempt)
		answer, err := api.do(ctx, d.method, d.path+"?dryRun=All&fieldManager="+manager, d.Object)
		if err != nil {
			return err
		}
		rejection := answer.err()
		// The name is checked last, so an object whose name exists is valid.
		if rejection == nil || apierrors.IsAlreadyExists(rejection) {
			d.manager, d.result = manager, answer.object
			return nil
		}
		if d.method != http.MethodPut || !apierrors.IsConflict(rejection) {
			break
		}
		current, err := api.do(ctx, http.MethodGet, d.path, nil)
		if err != nil || current.err() != nil {
			return err
		}
		d.Object.SetResourceVersion(current.object.GetResourceVersion())
	}
	return nil
}
