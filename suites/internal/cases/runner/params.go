package runner

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

// defineParams creates the CRDs that cases share for policy params (format.ParamCRDs), unless
// another process of the run already did, and waits until they are served. They stay until the
// target stops.
func (s *Runner) defineParams(ctx context.Context) (schema.GroupVersion, error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.EstablishTimeout)
	defer cancel()
	version := format.ParamsVersion(cmp.Or(s.target.Labels()[cluster.RunLabel], "suite"))
	for _, crd := range format.ParamCRDs(version) {
		if err := s.define(ctx, version, crd.Unstructured()); err != nil {
			return version, fmt.Errorf("create the CRD %s for policy params: %w", crd.Unstructured().GetName(), err)
		}
	}
	return version, nil
}

func (s *Runner) define(ctx context.Context, version schema.GroupVersion, crd *unstructured.Unstructured) error {
	crd.SetLabels(s.target.Labels())
	body, err := json.Marshal(crd.Object)
	if err != nil {
		return err
	}
	crds, err := s.client.ResourceOf(ctx, crd.GroupVersionKind())
	if err != nil {
		return err
	}
	got, err := s.client.Do(ctx, &client.Request{
		Method: http.MethodPost, Path: crds.Path("", "", ""), ContentType: runtime.ContentTypeJSON, Body: body,
	})
	if err != nil {
		return err
	}
	if !got.Succeeded() && got.Code != http.StatusConflict {
		return got.CodeErr()
	}
	plural, _, _ := unstructured.NestedString(crd.Object, "spec", "names", "plural")
	path := crds.Path("", crd.GetName(), "")
	return newPendingEffects(s, nil).waitForResource(ctx, path, version.WithResource(plural))
}
