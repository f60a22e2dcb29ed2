package capture

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/sample"
)

// This file turns reviews into those for objects that the author of a webhook easily forgets: the pods of the cluster
// and of the project itself, and the ingresses of other programs.

// MissingObject is the name of a Secret and a ConfigMap that do not exist.
const MissingObject = "gatehouse-missing"

// changesToOthers returns changes that turn a sample into an object of another program.
func changesToOthers(h *manifests.Webhook, set *manifests.Set) []change {
	list := []change{
		{
			variant: OptionalReferences, title: "with optional references to missing objects", appliesTo: isAllowedPod,
			edit: func(review map[string]any) {
				reference := map[string]any{"name": MissingObject, "optional": true}
				container := containersOf(objectOf(review))[0]
				env, _ := container["env"].([]any)
				container["env"] = append(slices.Clone(env), map[string]any{"name": "GATEHOUSE_OPTIONAL",
					"valueFrom": map[string]any{
						"secretKeyRef": map[string]any{"name": MissingObject, "key": "password", "optional": true}}})
				sources, _ := container["envFrom"].([]any)
				container["envFrom"] = append(slices.Clone(sources), map[string]any{"secretRef": reference},
					map[string]any{"configMapRef": reference})
			},
		},
		{
			variant: ChallengeIngress, title: "of cert-manager, for an ACME challenge",
			appliesTo: func(c *Call) bool { return c.isCreate() && c.Allowed() && isIngress(c) },
			edit: func(review map[string]any) {
				rules, _ := specOf(objectOf(review))["rules"].([]any)
				for _, item := range rules {
					if rule, ok := item.(map[string]any); ok {
						rule["http"] = map[string]any{"paths": []any{map[string]any{
							"path":     "/.well-known/acme-challenge/x4_Rz-7Qm0cT9vKj2LwYb5",
							"pathType": string(networkingv1.PathTypeExact),
							"backend": map[string]any{"service": map[string]any{
								"name": "cm-acme-http-solver-x7k2p", "port": map[string]any{"number": 8089}}},
						}}}
					}
				}
			},
		},
		{
			variant: OtherController, title: "of another controller",
			appliesTo: func(c *Call) bool { return c.Variant == CreateDenied && isIngress(c) && areOfController(set) },
			edit: func(review map[string]any) {
				delete(specOf(objectOf(review)), "ingressClassName")
				ingress := unstructured.Unstructured{Object: objectOf(review)}
				annotations := ingress.GetAnnotations()
				if annotations == nil {
					annotations = map[string]string{}
				}
				annotations["kubernetes.io/ingress.class"] = "gce"
				ingress.SetAnnotations(annotations)
			},
		},
	}
	if h.Mutating {
		list = append(list, change{
			variant: SystemPod, title: "in kube-system, without annotations", appliesTo: isAllowedPod,
			edit: func(review map[string]any) {
				container := containersOf(objectOf(review))[0] // others may refer to objects in their namespace
				setPod(review, metav1.NamespaceSystem, map[string]any{}, map[string]any{
					"containers": []any{map[string]any{"name": "main", "image": container["image"]}},
					// The Priority admission plugin sets these fields in every pod.
					"priority": 0, "preemptionPolicy": string(corev1.PreemptLowerPriority),
				})
			},
		})
	}
	return list
}

func isAllowedPod(c *Call) bool { return isAllowedCreate(c) && c.Resource().Resource == "pods" }

// changesToOwnPods returns changes that turn a sample into each pod of the manifests. It omits pods
// that the API server rejects, for example because their PriorityClass is not in the manifests.
func (s *sender) changesToOwnPods(ctx context.Context, h *manifests.Webhook, calls []*Call) []change {
	if !slices.ContainsFunc(calls, isAllowedPod) {
		return nil
	}
	for _, condition := range h.MatchConditions {
		if strings.Contains(condition.Expression, "ownerReferences") {
			return nil // the check does not create the owners of these pods
		}
	}
	var list []change
	for _, w := range s.manifests.Workloads {
		pod, err := dryRunPod(ctx, s.env.api, w)
		if err != nil {
			continue
		}
		list = append(list, change{
			variant: OwnPod, title: fmt.Sprintf("with the pod template of %s %s/%s", w.Kind, w.Namespace, w.Name),
			appliesTo: isAllowedPod,
			edit: func(review map[string]any) {
				setPod(review, w.Namespace, metadataOf(pod.Object), specOf(pod.Object))
				metadata := metadataOf(objectOf(review))
				metadata["name"], metadata["generateName"] = pod.GetName(), pod.GetGenerateName()
				requestOf(review)["name"] = pod.GetName()
			},
		})
	}
	return list
}

// dryRunPod returns the pod of a workload with the fields that admission plugins set, such as the
// priority. It creates the pod's service account, because webhooks may read it.
func dryRunPod(ctx context.Context, api *apiClient, w manifests.Workload) (*unstructured.Unstructured, error) {
	pod := podOf(w)
	account := cmp.Or(pod.Spec.ServiceAccountName, pod.Spec.DeprecatedServiceAccount, "default")
	if err := api.install(ctx, &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1", "kind": "ServiceAccount",
		"metadata": map[string]any{"namespace": w.Namespace, "name": account},
	}}); err != nil {
		return nil, err
	}
	answer, err := api.doOK(ctx, http.MethodPost, "/api/v1/namespaces/"+w.Namespace+"/pods?dryRun=All", pod)
	return answer.object, err
}

// podOf returns a pod as the controller of a workload creates it, but without an owner.
func podOf(w manifests.Workload) *corev1.Pod {
	template := w.Template.DeepCopy()
	pod := &corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec}
	pod.Name, pod.GenerateName = w.Name+"-x7k2p", w.Name+"-"
	added := map[string]labels.Set{
		"Deployment":  {appsv1.DefaultDeploymentUniqueLabelKey: "5d8f7c9b6"},
		"DaemonSet":   {appsv1.ControllerRevisionHashLabelKey: "5d8f7c9b6"},
		"StatefulSet": {appsv1.ControllerRevisionHashLabelKey: "5d8f7c9b6", appsv1.StatefulSetPodNameLabel: pod.Name},
		"Job":         {batchv1.JobNameLabel: w.Name, "job-name": w.Name},
	}
	pod.Labels = labels.Merge(pod.Labels, added[w.Kind])
	// A StatefulSet adds the volumes of its volumeClaimTemplates.
	for _, container := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
		for _, mount := range container.VolumeMounts {
			if !slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == mount.Name }) {
				claim := &corev1.PersistentVolumeClaimVolumeSource{ClaimName: mount.Name + "-" + pod.Name}
				pod.Spec.Volumes = append(pod.Spec.Volumes,
					corev1.Volume{Name: mount.Name, VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: claim}})
			}
		}
	}
	return pod
}

// setPod replaces the namespace, the labels, the annotations and the spec of the pod in a review.
func setPod(review map[string]any, namespace string, metadata, spec map[string]any) {
	pod := objectOf(review)
	requestOf(review)["namespace"], metadataOf(pod)["namespace"] = namespace, namespace
	for _, field := range []string{"labels", "annotations"} {
		if delete(metadataOf(pod), field); metadata[field] != nil {
			metadataOf(pod)[field] = metadata[field]
		}
	}
	pod["spec"] = spec
	sample.AddServiceAccount(&unstructured.Unstructured{Object: pod})
}

func isIngress(c *Call) bool { return c.Resource() == networkingv1.Resource("ingresses") }

// areOfController reports whether the manifests are those of an ingress controller, which reads the ingress classes.
// Other programs may check the ingresses of all controllers.
func areOfController(set *manifests.Set) bool {
	return slices.ContainsFunc(set.Roles, func(role *rbacv1.ClusterRole) bool {
		return slices.ContainsFunc(role.Rules, func(rule rbacv1.PolicyRule) bool {
			return slices.Contains(rule.Resources, "ingressclasses")
		})
	})
}

// createReplicaSets creates a Deployment without pods and its ReplicaSet in each namespace in which reviews create
// pods: most pods have such owners, and webhooks look for them. It returns the owner references of the pods, by
// namespace.
func createReplicaSets(
	ctx context.Context, api *apiClient, reviews []matchedReview,
) (map[string]map[string]any, error) {
	owners := map[string]map[string]any{}
	for _, r := range reviews {
		namespace := namespaceOf(r.review)
		if owners[namespace] != nil || resourceOf(r.review) != corev1.Resource("pods") {
			continue
		}
		for _, kind := range []string{"Deployment", "ReplicaSet"} {
			labels := map[string]any{"gatehouse.example.com/owner": strings.ToLower(kind)}
			object := map[string]any{
				"apiVersion": "apps/v1", "kind": kind,
				"metadata": map[string]any{"name": "gatehouse-owner", "labels": labels},
				"spec": map[string]any{"replicas": 0, "selector": map[string]any{"matchLabels": labels},
					"template": map[string]any{"metadata": map[string]any{"labels": labels}, "spec": map[string]any{
						"containers": []any{map[string]any{"name": "main", "image": "registry.example/gatehouse/sample:v1"}}}}},
			}
			if owner := owners[namespace]; owner != nil {
				metadataOf(object)["ownerReferences"] = []any{owner}
			}
			path := fmt.Sprintf("/apis/apps/v1/namespaces/%s/%ss", namespace, strings.ToLower(kind))
			created, err := api.do(ctx, http.MethodPost, path, object)
			if err != nil {
				return nil, err
			}
			if created.err() != nil {
				break // a policy of the cluster may deny it
			}
			owners[namespace] = map[string]any{
				"apiVersion": "apps/v1", "kind": kind, "name": "gatehouse-owner", "uid": string(created.object.GetUID()),
				"controller": true, "blockOwnerDeletion": true,
			}
		}
	}
	return owners, nil
}
