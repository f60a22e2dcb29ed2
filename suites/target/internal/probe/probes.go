package probe

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilrand "k8s.io/apimachinery/pkg/util/rand"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

// probe finds out when changes of one resource are in effect.
type probe struct {
	// name identifies the probe, also in error messages. It is usually the name of the resource.
	name string
	// mechanism is the admission mechanism that the resource configures. It is "" for other
	// resources, such as namespaces.
	mechanism model.Mechanism
	// workers is the number of rounds that can run at the same time; 0 means one.
	workers int
	// writeTwice makes a worker's first round write the sentinel twice, so that every round ends
	// with a change of an existing sentinel.
	writeTwice bool
	// canBeLost means that the server may miss an update of the sentinel, so a round repeats a
	// write that had no effect within rewriteDelay. Each call of write must then change the
	// sentinel, even if the token is the same.
	canBeLost bool
	// write sets the sentinel's token, and creates the sentinel if necessary.
	write func(ctx context.Context, worker, token string) error
	// check reports whether the sentinel is in effect with this token, and returns the server's
	// response.
	check func(ctx context.Context, worker, token string) (effective bool, response string)
	// discard deletes a sentinel. If it is nil, rounds do not create the temporary second sentinel
	// that the package comment describes.
	discard func(ctx context.Context, worker string) error
	// remove, if not nil, deletes the sentinel at the end of each round.
	remove func(ctx context.Context, worker string) error
}

// The resources of sentinels and of the requests that check them.
var (
	namespaces          = schema.GroupVersionResource{Version: "v1", Resource: "namespaces"}
	leases              = schema.GroupVersionResource{Group: "coordination.k8s.io", Version: "v1", Resource: "leases"}
	configMaps          = corev1.SchemeGroupVersion.WithResource("configmaps")
	pods                = schema.GroupVersionResource{Version: "v1", Resource: "pods"}
	priorityClasses     = schedulingv1.SchemeGroupVersion.WithResource("priorityclasses")
	validatingWebhooks  = admissionregistrationv1.SchemeGroupVersion.WithResource("validatingwebhookconfigurations")
	mutatingWebhooks    = admissionregistrationv1.SchemeGroupVersion.WithResource("mutatingwebhookconfigurations")
	validatingPolicies  = admissionregistrationv1.SchemeGroupVersion.WithResource("validatingadmissionpolicies")
	validatingBindings  = admissionregistrationv1.SchemeGroupVersion.WithResource("validatingadmissionpolicybindings")
	mutatingPolicies    = admissionregistrationv1.SchemeGroupVersion.WithResource("mutatingadmissionpolicies")
	mutatingBindings    = admissionregistrationv1.SchemeGroupVersion.WithResource("mutatingadmissionpolicybindings")
	roles               = rbacv1.SchemeGroupVersion.WithResource("roles")
	roleBindings        = rbacv1.SchemeGroupVersion.WithResource("rolebindings")
	clusterRoles        = rbacv1.SchemeGroupVersion.WithResource("clusterroles")
	clusterRoleBindings = rbacv1.SchemeGroupVersion.WithResource("clusterrolebindings")
	crds                = apiextensionsv1.SchemeGroupVersion.WithResource("customresourcedefinitions")
)

// dryRun makes the server check a request without storing the object.
var dryRun = metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}}

// probesOf returns the probes for the resources, without duplicates.
func (p *Prober) probesOf(ctx context.Context, resources []schema.GroupResource) ([]probe, error) {
	byName := map[string]probe{}
	add := func(probes ...probe) {
		for _, added := range probes {
			byName[added.name] = added
		}
	}
	var params []schema.GroupResource
	for _, resource := range resources {
		if m := model.MechanismOf(resource); m != "" {
			add(p.probesOfMechanism(m)...)
			continue
		}
		switch resource {
		case namespaces.GroupResource():
			add(namespaceProbe(p.sentinels, cluster.BestWebhooks(p.found)))
		case clusterRoles.GroupResource(), clusterRoleBindings.GroupResource():
			add(clusterRoleProbe(p.sentinels))
		case roles.GroupResource(), roleBindings.GroupResource():
			add(roleProbe(p.sentinels))
		case priorityClasses.GroupResource():
			add(priorityProbe(p.sentinels))
		case crds.GroupResource():
			add(crdProbe(p.sentinels))
		default:
			params = append(params, resource)
		}
	}
	if len(params) > 0 {
		probes, err := p.paramProbes(ctx, params)
		if err != nil {
			return nil, err
		}
		add(probes...)
	}
	return slices.Collect(maps.Values(byName)), nil
}

// dryRunLease sends a dry-run request to create a Lease that matches the worker's sentinel, and
// returns the server's response. If the sentinel is in effect, its match condition fails, and the
// error message names the annotation that the condition reads.
func (s *sentinels) dryRunLease(ctx context.Context, worker, round string) string {
	return s.dryRunLeaseIn(ctx, s.name, worker, round)
}

// dryRunLeaseIn is like dryRunLease, for any namespace.
func (s *sentinels) dryRunLeaseIn(ctx context.Context, namespace, worker, round string) string {
	lease := s.object(leases.GroupVersion().String(), "Lease", namespace, s.name, nil)
	setLabel(lease, workerLabel, s.sentinel(worker))
	setLabel(lease, roundLabel, round)
	lease.SetAnnotations(map[string]string{"settle.gatehouse.dev/none": ""})
	_, err := s.client.Resource(leases).Namespace(namespace).Create(cluster.SendOnce(ctx), lease, dryRun)
	if err == nil {
		return admitted
	}
	// The message may come from another policy that also rejects the request. The sentinel's error
	// is then in details.causes, so return the whole Status.
	if status := apierrors.APIStatus(nil); errors.As(err, &status) {
		if whole, err := json.Marshal(status.Status()); err == nil {
			return string(whole)
		}
	}
	return err.Error()
}

const admitted = "the request was admitted"

// isOld reports whether a response from dryRunLease shows the state before the last write: the
// request was admitted, or a sentinel rejected it. The caller has already ruled out the new token.
func isOld(response string) bool {
	return response == admitted || strings.Contains(response, markOf(""))
}

// markOf returns the text by which an error is recognized as coming from the sentinel with this
// token. The text is in the names of the webhook and its match condition, and in the expression,
// because servers differ in which of these they quote in an error.
func markOf(token string) string { return "settled-" + token }

// failingCondition returns a match condition that fails because an annotation does not exist.
func failingCondition(token string) []any {
	return []any{map[string]any{
		"name":       markOf(token),
		"expression": fmt.Sprintf("object.metadata.annotations['%s'] == ''", markOf(token)),
	}}
}

// matching returns the fields that make a sentinel match only the objects that its worker creates
// in a namespace. rules is the name of the field that lists the resources: "rules" in a webhook,
// and "resourceRules" in a policy.
func (s *sentinels) matching(
	rules string, resource schema.GroupVersionResource, namespace, worker string,
) map[string]any {
	return map[string]any{
		rules: []any{map[string]any{
			"apiGroups":   []any{resource.Group},
			"apiVersions": []any{resource.Version},
			"operations":  []any{"CREATE"},
			"resources":   []any{resource.Resource},
		}},
		"namespaceSelector": map[string]any{"matchLabels": map[string]any{corev1.LabelMetadataName: namespace}},
		"objectSelector":    map[string]any{"matchLabels": map[string]any{workerLabel: s.sentinel(worker)}},
	}
}

// closedPort is a URL that an API server cannot call.
const closedPort = "https://127.0.0.1:1/"

// webhookSuffix follows markOf(token) in the name of a sentinel's webhook, which must be a fully
// qualified name.
const webhookSuffix = ".settle.gatehouse.dev"

// webhook returns a webhook that rejects requests with an error that contains the token. It is
// never called, because its match condition fails. On a server without match conditions, the call
// fails instead.
func (s *sentinels) webhook(worker, token string) map[string]any {
	webhook := map[string]any{
		"name":                    markOf(token) + webhookSuffix,
		"clientConfig":            map[string]any{"url": closedPort},
		"failurePolicy":           "Fail",
		"sideEffects":             "None",
		"timeoutSeconds":          int64(1),
		"admissionReviewVersions": []any{"v1"},
	}
	if s.hasMatchConditions {
		webhook["matchConditions"] = failingCondition(token)
	}
	return merged(webhook, s.matching("rules", leases, s.name, worker))
}

// isRejectedBy reports whether the response comes from the webhook or policy with this token.
func isRejectedBy(response, token string) bool { return strings.Contains(response, markOf(token)) }

// checkToken is the check function for sentinels whose condition reads an annotation named like the
// token.
func (s *sentinels) checkToken(ctx context.Context, worker, token string) (bool, string) {
	response := s.dryRunLease(ctx, worker, token)
	return isRejectedBy(response, token), response
}

// writeWebhooks writes a worker's sentinel configuration. It is a validating one unless m is
// MutatingWebhooks.
func (s *sentinels) writeWebhooks(ctx context.Context, m model.Mechanism, worker string, webhooks ...any) error {
	resource, kind := validatingWebhooks, "ValidatingWebhookConfiguration"
	if m == model.MutatingWebhooks {
		resource, kind = mutatingWebhooks, "MutatingWebhookConfiguration"
	}
	return s.write(ctx, resource, kind, "", s.sentinel(worker), map[string]any{"webhooks": webhooks})
}

// webhookProbe waits for webhook configurations of one kind.
//
// A busy kube-apiserver can lose an update of a configuration: one request lists the old object, the event of the
// update clears the cache of compiled webhooks, and the request then fills it from its list. See
// configurationsCache in k8s.io/apiserver/pkg/admission/configuration, and the rule server.lost-update.
func webhookProbe(s *sentinels, m model.Mechanism) probe {
	return probe{
		name:       resourcesOf(m)[0].Resource,
		mechanism:  m,
		writeTwice: true,
		canBeLost:  true,
		write: func(ctx context.Context, worker, token string) error {
			webhook := s.webhook(worker, token)
			// Use a random URL, because an update that changes nothing causes no watch event.
			webhook["clientConfig"] = map[string]any{"url": closedPort + utilrand.String(8)}
			return s.writeWebhooks(ctx, m, worker, webhook)
		},
		check: s.checkToken,
	}
}

// errNoWebhooks means that a probe needs webhooks, but the server has none that can be used.
var errNoWebhooks = errors.New("it needs webhooks that honor their namespaceSelector")

// namespaceProbe waits for changes of namespaces. All admission plugins read namespaces from one
// cache. Odd and even rounds set different labels on the prober's namespace, and a webhook for each
// label shows which one the server uses.
func namespaceProbe(s *sentinels, webhookKind model.Mechanism) probe {
	parity := func(token string) string {
		if strings.ContainsAny(token[len(token)-1:], "02468") {
			return "even"
		}
		return "odd"
	}
	written := false // rounds do not run in parallel
	return probe{
		name:       namespaces.Resource,
		writeTwice: true,
		write: func(ctx context.Context, worker, token string) error {
			if webhookKind == "" {
				return errNoWebhooks
			}
			if !written {
				var webhooks []any
				for _, value := range []string{"even", "odd"} {
					webhook := s.webhook(worker, value)
					webhook["namespaceSelector"] = map[string]any{
						"matchLabels": map[string]any{corev1.LabelMetadataName: s.name, roundLabel: value},
					}
					webhooks = append(webhooks, webhook)
				}
				if err := s.writeWebhooks(ctx, webhookKind, worker, webhooks...); err != nil {
					return err
				}
				written = true
			}
			namespace := s.namespace(s.name)
			setLabel(namespace, roundLabel, parity(token))
			return s.store(ctx, namespaces, namespace)
		},
		check: func(ctx context.Context, worker, token string) (bool, string) {
			response := s.dryRunLease(ctx, worker, token)
			return isRejectedBy(response, parity(token)), response
		},
	}
}

// policyWorkers is the number of policy rounds that can run at the same time. These rounds are long,
// because the server checks for changed policies only once a second.
const policyWorkers = 4

// policyKind describes one of the two kinds of policies and its bindings.
type policyKind struct {
	policies, bindings schema.GroupVersionResource
	policy, binding    string         // kinds
	spec               map[string]any // required fields
	bindingSpec        map[string]any
}

var (
	validating = policyKind{
		policies: validatingPolicies, bindings: validatingBindings,
		policy: "ValidatingAdmissionPolicy", binding: "ValidatingAdmissionPolicyBinding",
		spec:        map[string]any{"validations": []any{map[string]any{"expression": "true"}}},
		bindingSpec: map[string]any{"validationActions": []any{"Deny"}},
	}
	mutating = policyKind{
		policies: mutatingPolicies, bindings: mutatingBindings,
		policy: "MutatingAdmissionPolicy", binding: "MutatingAdmissionPolicyBinding",
		spec: map[string]any{
			"reinvocationPolicy": "Never",
			"mutations": []any{map[string]any{
				"patchType":          "ApplyConfiguration",
				"applyConfiguration": map[string]any{"expression": "Object{}"},
			}},
		},
	}
)

// writePolicy writes a worker's sentinel policy and its binding. It adds the given fields to the
// required ones.
func (s *sentinels) writePolicy(
	ctx context.Context, kind policyKind, worker string, spec, bindingSpec map[string]any,
) error {
	name := s.sentinel(worker)
	err := s.write(ctx, kind.policies, kind.policy, "", name, map[string]any{
		"spec": merged(kind.spec, map[string]any{
			"failurePolicy":    "Fail",
			"matchConstraints": s.matching("resourceRules", leases, s.name, worker),
		}, spec),
	})
	if err != nil {
		return err
	}
	return s.write(ctx, kind.bindings, kind.binding, "", name, map[string]any{
		"spec": merged(kind.bindingSpec, map[string]any{"policyName": name}, bindingSpec),
	})
}

// merged returns a map with the fields of all maps; later maps win.
func merged(all ...map[string]any) map[string]any {
	result := map[string]any{}
	for _, fields := range all {
		maps.Copy(result, fields)
	}
	return result
}

// policyProbe waits for policies and bindings of one kind. The policy's match condition contains
// the token of the round, and the binding matches only requests with that token.
func policyProbe(s *sentinels, kind policyKind) probe {
	return probe{
		name:      kind.policies.Resource,
		mechanism: model.MechanismOf(kind.policies.GroupResource()),
		workers:   policyWorkers,
		write: func(ctx context.Context, worker, token string) error {
			return s.writePolicy(ctx, kind, worker,
				map[string]any{"matchConditions": failingCondition(token)},
				map[string]any{"matchResources": map[string]any{
					"objectSelector": map[string]any{"matchLabels": map[string]any{roundLabel: token}},
				}})
		},
		check: s.checkToken,
	}
}
