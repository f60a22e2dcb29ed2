package target

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	utilrand "k8s.io/apimachinery/pkg/util/rand"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

// The plain probe is for unfinished servers. It needs no Leases, dry runs, match conditions or updates, no text in
// an error, and only one of the two selectors. A round creates the sentinel, waits until a new ConfigMap is rejected
// or changed, deletes the sentinel, and waits until a new ConfigMap is admitted again.

// errNoPlainProbe means that a request of the plain probe fails that has nothing to do with the mechanism.
var errNoPlainProbe = errors.New("the suite needs to create and delete namespaces, ConfigMaps and configurations")

func (p *prober) plainProbe(m model.Mechanism) probe {
	isPrepared := false // rounds do not run in parallel
	return probe{
		name:      resourcesOf(m)[0].Resource,
		mechanism: m,
		write: func(ctx context.Context, lane, token string) error {
			if !isPrepared {
				if err := p.preparePlainLane(ctx, lane); err != nil {
					return fmt.Errorf("%w: %v", errNoPlainProbe, err)
				}
				isPrepared = true
			}
			return p.writePlainSentinel(ctx, m, lane, token)
		},
		check: func(ctx context.Context, lane, _ string) (bool, string) { return p.createConfigMap(ctx, lane) },
		remove: func(ctx context.Context, lane string) error {
			if err := p.deleteSentinel(ctx, m, lane); err != nil {
				return fmt.Errorf("%w: %v", errNoPlainProbe, err)
			}
			if err := p.waitUntilAdmitted(ctx, lane); err != nil {
				return fmt.Errorf("%w: after the deletion of %s: %v", errNoPlainProbe, describePlainSentinel(m), err)
			}
			return nil
		},
	}
}

// preparePlainLane creates the namespace of a lane, and checks that it admits ConfigMaps without the sentinel.
func (p *prober) preparePlainLane(ctx context.Context, lane string) error {
	namespace := p.namespace()
	namespace.SetName(p.sentinel(lane))
	setLabel(namespace, corev1.LabelMetadataName, namespace.GetName())
	if err := p.store(ctx, namespaces, namespace); err != nil {
		return err
	}
	return p.waitUntilAdmitted(ctx, lane)
}

func (p *prober) waitUntilAdmitted(ctx context.Context, lane string) error {
	err := pollUntil(ctx, func() (bool, string) {
		_, answer := p.createConfigMap(ctx, lane)
		return answer == admitted, answer
	})
	if err != nil {
		return fmt.Errorf("POST /api/v1/namespaces/%s/configmaps: %w", p.sentinel(lane), err)
	}
	return nil
}

// createConfigMap creates a ConfigMap that the lane's sentinel matches, and deletes it again. It reports whether
// the server has rejected it or added data, and returns the answer.
func (p *prober) createConfigMap(ctx context.Context, lane string) (isAffected bool, answer string) {
	resource := p.client.Resource(configMaps).Namespace(p.sentinel(lane))
	object := p.object("v1", "ConfigMap", p.sentinel(lane), "probe-"+utilrand.String(8), nil)
	setLabel(object, laneLabel, p.sentinel(lane))
	created, err := resource.Create(cluster.SendOnce(ctx), object, metav1.CreateOptions{})
	if err != nil {
		return isRejection(err), err.Error()
	}
	_ = resource.Delete(ctx, object.GetName(), metav1.DeleteOptions{}) // or it is deleted with its namespace
	if _, isChanged, _ := unstructured.NestedString(created.Object, "data", "sentinel"); isChanged {
		return true, "the object was changed"
	}
	return false, admitted
}

func (p *prober) writePlainSentinel(ctx context.Context, m model.Mechanism, lane, token string) error {
	spec := map[string]any{"matchConstraints": p.matching("resourceRules", configMaps, p.sentinel(lane), lane)}
	switch m {
	case model.ValidatingPolicies:
		spec["validations"] = []any{map[string]any{"expression": "false"}}
		return p.writePolicy(ctx, validating, lane, spec, nil)
	case model.MutatingPolicies: // a server may have only one type of patch
		spec["mutations"] = []any{
			map[string]any{"patchType": "JSONPatch", "jsonPatch": map[string]any{
				"expression": `[JSONPatch{op: "add", path: "/data", value: {"sentinel": ""}}]`,
			}},
			map[string]any{"patchType": "ApplyConfiguration", "applyConfiguration": map[string]any{
				"expression": `Object{data: {"sentinel": ""}}`,
			}},
		}
		return p.writePolicy(ctx, mutating, lane, spec, nil)
	}
	webhook := merged(p.webhook(lane, token), p.matching("rules", configMaps, p.sentinel(lane), lane))
	delete(webhook, "matchConditions")
	return p.writeWebhooks(ctx, m, lane, webhook)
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
