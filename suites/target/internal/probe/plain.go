package probe

import (
	"context"
	"errors"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	utilrand "k8s.io/apimachinery/pkg/util/rand"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

// The plain probe is the fallback for incomplete API server implementations. It does not need
// Leases, dry runs, match conditions, updates, objectSelector or particular error messages. A round
// creates the sentinel, waits until a new ConfigMap is rejected or changed, deletes the sentinel,
// and waits until a new ConfigMap is admitted again.

// errNoPlainProbe means that the setup or cleanup of the plain probe failed, such as the creation
// of its namespace. So it is unknown whether the server has the mechanism.
var errNoPlainProbe = errors.New(
	"the suite needs to create and delete namespaces, ConfigMaps, webhook configurations and policies")

func plainProbe(s *sentinels, m model.Mechanism) probe {
	isPrepared := false // rounds do not run in parallel
	discard := func(ctx context.Context, worker string) error { return s.delete(ctx, "", worker, resourcesOf(m)...) }
	return probe{
		name:      resourcesOf(m)[0].Resource,
		mechanism: m,
		discard:   discard,
		write: func(ctx context.Context, worker, token string) error {
			if !isPrepared {
				if err := s.preparePlainWorker(ctx, worker); err != nil {
					return fmt.Errorf("%w: %v", errNoPlainProbe, err)
				}
				isPrepared = true
			}
			return s.writePlainSentinel(ctx, m, worker, token)
		},
		check: func(ctx context.Context, worker, _ string) (bool, string) {
			return s.createConfigMap(ctx, s.sentinel(worker), worker)
		},
		remove: func(ctx context.Context, worker string) error {
			if err := discard(ctx, worker); err != nil {
				return fmt.Errorf("%w: %v", errNoPlainProbe, err)
			}
			if err := s.waitUntilAdmitted(ctx, worker); err != nil {
				return fmt.Errorf("%w: after the deletion of %s: %v", errNoPlainProbe, describePlainSentinel(m), err)
			}
			return nil
		},
	}
}

// preparePlainWorker creates the namespace of a worker, and checks that it admits ConfigMaps
// without the sentinel.
func (s *sentinels) preparePlainWorker(ctx context.Context, worker string) error {
	if err := s.store(ctx, namespaces, s.namespace(s.sentinel(worker))); err != nil {
		return err
	}
	return s.waitUntilAdmitted(ctx, worker)
}

func (s *sentinels) waitUntilAdmitted(ctx context.Context, worker string) error {
	err := pollUntil(ctx, func() (bool, string) {
		_, response := s.createConfigMap(ctx, s.sentinel(worker), worker)
		return response == admitted, response
	})
	if err != nil {
		return fmt.Errorf("POST /api/v1/namespaces/%s/configmaps: %w", s.sentinel(worker), err)
	}
	return nil
}

// createConfigMap creates a ConfigMap with the label that the worker's sentinel selects, and deletes
// it again. It reports whether the server rejected the ConfigMap or added data to it, and returns
// the response.
func (s *sentinels) createConfigMap(ctx context.Context, namespace, worker string) (isAffected bool, response string) {
	resource := s.client.Resource(configMaps).Namespace(namespace)
	object := s.object("v1", "ConfigMap", namespace, "probe-"+utilrand.String(8), nil)
	setLabel(object, workerLabel, s.sentinel(worker))
	created, err := resource.Create(cluster.SendOnce(ctx), object, metav1.CreateOptions{})
	if err != nil {
		return isRejection(err), err.Error()
	}
	_ = resource.Delete(ctx, object.GetName(), metav1.DeleteOptions{}) // on error, it goes with its namespace
	if _, isChanged, _ := unstructured.NestedString(created.Object, "data", "sentinel"); isChanged {
		return true, "the object was changed"
	}
	return false, admitted
}

func (s *sentinels) writePlainSentinel(ctx context.Context, m model.Mechanism, worker, token string) error {
	spec := map[string]any{"matchConstraints": s.matching("resourceRules", configMaps, s.sentinel(worker), worker)}
	switch m {
	case model.ValidatingPolicies:
		spec["validations"] = []any{map[string]any{"expression": "false"}}
		return s.writePolicy(ctx, validating, worker, spec, nil)
	case model.MutatingPolicies: // use both patch types, because a server may implement only one
		spec["mutations"] = []any{
			map[string]any{"patchType": "JSONPatch", "jsonPatch": map[string]any{
				"expression": `[JSONPatch{op: "add", path: "/data", value: {"sentinel": ""}}]`,
			}},
			map[string]any{"patchType": "ApplyConfiguration", "applyConfiguration": map[string]any{
				"expression": `Object{data: {"sentinel": ""}}`,
			}},
		}
		return s.writePolicy(ctx, mutating, worker, spec, nil)
	}
	webhook := merged(s.webhook(worker, token), s.matching("rules", configMaps, s.sentinel(worker), worker))
	delete(webhook, "matchConditions")
	return s.writeWebhooks(ctx, m, worker, webhook)
}

func describePlainSentinel(m model.Mechanism) string {
	switch m {
	case model.ValidatingPolicies:
		return "a bound policy whose validation is false"
	case model.MutatingPolicies:
		return "a bound policy that adds data"
	}
	return "a webhook that cannot be reached and has failurePolicy Fail"
}
