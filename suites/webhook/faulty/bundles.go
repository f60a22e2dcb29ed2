package faulty

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admission/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/config"
)

// bundleFaults returns webhooks that depend on other objects in their manifests: more webhooks, a
// conversion webhook, or their own Deployment.
func bundleFaults(isFixed bool) []Webhook {
	return []Webhook{
		orderReader(isFixed), reinvocationReader(isFixed), conversionReader(isFixed), priorityReader(isFixed),
		tenantChecker(isFixed),
	}
}

// mount adds a handler for all paths below a prefix. The handler gets the paths without the prefix.
func (w *Webhook) mount(prefix string, handler http.Handler) {
	original := w.Handler
	w.Handler = func(e webhook.Environment) http.Handler {
		mux := http.NewServeMux()
		mux.Handle("/", original(e))
		mux.Handle(prefix+"/", http.StripPrefix(prefix, handler))
		return mux
	}
}

// secretReader panics for a new gadget without the secret that a mutating webhook sets.
func secretReader(q *request, spec gadgetSpec) *admissionv1.AdmissionResponse {
	if q.Operation == admissionv1.Create && spec.Secret == "" {
		panic(http.ErrAbortHandler)
	}
	return allow()
}

// twoMutators sets the secret of a gadget only after a second mutating webhook has added ports.
// That webhook comes last in the manifests, in a configuration with the given name.
func twoMutators(name, configuration, reinvocationPolicy string) Webhook {
	w := gadgetWebhook("contract.requests.create", name,
		func(_ *request, spec gadgetSpec) *admissionv1.AdmissionResponse {
			if spec.Ports == nil || spec.Secret != "" {
				return allow()
			}
			return setField("/spec/secret", "default")
		}, secretReader)
	w.mount("/ports", newHandler(func(q *request) *admissionv1.AdmissionResponse {
		if !bytes.Contains(q.Object.Raw, []byte(`"spec"`)) || bytes.Contains(q.Object.Raw, []byte(`"ports"`)) {
			return allow()
		}
		return setField("/spec/ports", []any{})
	}))
	const end = "admissionReviewVersions: [v1]\n"
	w.Manifests = append(w.Manifests, Edit{"IfNeeded", reinvocationPolicy}, Edit{end, end + fmt.Sprintf(`---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: %s, annotations: {cert-manager.io/inject-ca-from: test-webhook/webhook}}
webhooks:
- name: ports.test.example.com
  clientConfig: {service: {name: webhook, namespace: test-webhook, path: /ports/mutate}}
  rules: [{operations: [CREATE], apiGroups: [test.example.com], apiVersions: [v1], resources: [gadgets]}]
  sideEffects: None
  admissionReviewVersions: [v1]
`, configuration)})
	return w
}

// orderReader is fixed with another name, because API servers sort configurations by name.
func orderReader(isFixed bool) Webhook {
	configuration := "z-ports"
	if isFixed {
		configuration = "a-ports"
	}
	return twoMutators("needs a webhook whose configuration comes later", configuration, "Never")
}

func reinvocationReader(isFixed bool) Webhook {
	policy := "Never"
	if isFixed {
		policy = "IfNeeded"
	}
	return twoMutators("needs a second call of its mutating webhook", "z-ports", policy)
}

// conversionReader mutates gadgets in v1beta1 and validates them in v1. The field secret has the
// name password in v1beta1.
func conversionReader(isFixed bool) Webhook {
	w := gadgetWebhook("contract.requests.create", "needs a default that another version does not get",
		func(q *request, _ gadgetSpec) *admissionv1.AdmissionResponse {
			if !isFixed || bytes.Contains(q.Object.Raw, []byte(`"password"`)) {
				return allow()
			}
			return setField("/spec/password", "default")
		}, secretReader)
	w.mount("/convert", http.HandlerFunc(convertGadgets))
	w.Manifests = append(w.Manifests,
		Edit{"[v1], resources: ['gadgets']", "[v1beta1], resources: ['gadgets']"},
		Edit{"*gadget}}", `{type: object, x-kubernetes-preserve-unknown-fields: true}}}
  conversion:
    strategy: Webhook
    webhook:
      conversionReviewVersions: [v1]
      clientConfig: {service: {name: webhook, namespace: test-webhook, path: /convert/gadgets}}`})
	return w
}

func convertGadgets(w http.ResponseWriter, r *http.Request) {
	var review apiextensionsv1.ConversionReview
	if json.NewDecoder(r.Body).Decode(&review) != nil || review.Request == nil {
		http.Error(w, "want a ConversionReview", http.StatusBadRequest)
		return
	}
	rename := strings.NewReplacer(`"secret"`, `"password"`, `example.com/v1"`, `example.com/v1beta1"`)
	if review.Request.DesiredAPIVersion == "test.example.com/v1" {
		rename = strings.NewReplacer(`"password"`, `"secret"`, `example.com/v1beta1"`, `example.com/v1"`)
	}
	response := &apiextensionsv1.ConversionResponse{UID: review.Request.UID}
	response.Result.Status = metav1.StatusSuccess
	for _, object := range review.Request.Objects {
		converted := runtime.RawExtension{Raw: []byte(rename.Replace(string(object.Raw)))}
		response.ConvertedObjects = append(response.ConvertedObjects, converted)
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(apiextensionsv1.ConversionReview{TypeMeta: review.TypeMeta, Response: response})
}

// priorityReader recognizes its own pod by the name, a label, the service account and the priority.
func priorityReader(isFixed bool) Webhook {
	w := ownPodDenier(false)
	w.Name = "lacks the priority class that it requires in its namespace"
	w.Handler = handlerWith(func(q *request) *admissionv1.AdmissionResponse {
		if q.Namespace != "test-webhook" {
			return correctResponse(q)
		}
		if pod := podSpecOf(q); *pod.Priority == 0 || pod.ServiceAccountName != "webhook" ||
			!strings.HasPrefix(q.object.GenerateName, "webhook-") || q.object.Labels["pod-template-hash"] == "" {
			return deny("this namespace is only for the critical pods of the webhook")
		}
		return allow()
	})
	w.Manifests = append(w.Manifests, Edit{"failurePolicy: Ignore",
		"failurePolicy: Ignore\n  matchConditions: [{name: has-spec, expression: has(object.spec)}]"})
	if isFixed {
		w.Manifests = append(w.Manifests,
			Edit{"{serviceAccountName", "{priorityClassName: system-cluster-critical, serviceAccountName"})
	}
	return w
}

// tenantChecker ignores all users except tenants.
func tenantChecker(isFixed bool) Webhook {
	w := gadgetWebhook("contract.requests.optional-fields", "needs the labels of a tenant's object", nil, nil)
	w.User = &config.User{Username: "tenant", Groups: []string{"tenants"}}
	w.Handler = handlerWith(func(q *request) *admissionv1.AdmissionResponse {
		if !slices.Contains(q.UserInfo.Groups, "tenants") {
			return allow()
		}
		if !isFixed && q.Name == "welcome" && q.object != nil && q.object.Labels == nil {
			panic(http.ErrAbortHandler)
		}
		return correctResponse(q)
	})
	return w
}
