package fakeapi_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	auditinternal "k8s.io/apiserver/pkg/apis/audit"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
)

const systemAccount = "system:serviceaccount:kube-system:"

// ownWrite is a write that the server makes after requests of a client.
type ownWrite struct {
	// setup runs before admission matches the write, cause after that.
	setup, cause func(script)
	// user and resource are those of the write.
	user, resource string
	// The response for path matches done after the write.
	path, done string
	// inBackground is true if the client gets its response before the write.
	inBackground bool
}

func ownWrites() map[string]ownWrite {
	send := func(requestsAndBodies ...string) func(script) {
		return func(s script) {
			for pair := range slices.Chunk(requestsAndBodies, 2) {
				s.must(pair[0], pair[1])
			}
		}
	}
	const (
		volumes     = "/api/v1/persistentvolumes"
		classes     = "/apis/storage.k8s.io/v1/volumeattributesclasses"
		address     = "/apis/networking.k8s.io/v1/ipaddresses/10.0.0.9"
		apiServices = "/apis/apiregistration.k8s.io/v1/apiservices"
		service     = `{metadata: {name: a}, spec: {clusterIP: 10.0.0.9, ports: [{port: 80}]}}`
	)
	crd := crdOf("as", "kind: A", "")
	return map[string]ownWrite{
		"status of a CRD": {
			send(), send("POST "+crdsPath, crd), "system:apiserver", "customresourcedefinitions/status",
			crdsPath + "/as.example.com", `"manager":"kube-apiserver".*"InitialNamesAccepted"`, false,
		},
		"APIService of a CRD": {
			send(), send("POST "+crdsPath, crd), "system:apiserver", "apiservices",
			"/apis", `"groupVersion":"example.com/v1"`, false,
		},
		"finalizer of a CRD": {
			send("POST "+crdsPath, crd), send("DELETE "+crdsPath+"/as.example.com", ""),
			"system:apiserver", "customresourcedefinitions/status", crdsPath + "/as.example.com", "^404", true,
		},
		"finalizer of a namespace": {
			send("POST /api/v1/namespaces", "metadata: {name: a}"), send("DELETE /api/v1/namespaces/a", ""),
			systemAccount + "namespace-controller", "namespaces/finalize", "/api/v1/namespaces/a", "^404", true,
		},
		"finalizer of a claim": {
			send("POST "+claimsPath, claimOf("a", "")), send("DELETE "+claimsPath+"/a", ""),
			systemAccount + "pvc-protection-controller", "persistentvolumeclaims", claimsPath + "/a", "^404", false,
		},
		"finalizer of a volume": {
			send("POST "+volumes, `{metadata: {name: a},
  spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, hostPath: {path: /a}}}`),
			send("DELETE "+volumes+"/a", ""),
			systemAccount + "pv-protection-controller", "persistentvolumes", volumes + "/a", "^404", false,
		},
		"finalizer of a class": {
			send("POST "+classes, "{metadata: {name: a}, driverName: a, parameters: {a: b}}"),
			send("DELETE "+classes+"/a", ""), systemAccount + "volumeattributesclass-protection-controller",
			"volumeattributesclasses", classes + "/a", "^404", false,
		},
		"aggregated role": {
			send(), send("POST "+rolesPath, `{rules: [{apiGroups: [""], resources: [gadgets], verbs: [get]}],
  metadata: {name: a, labels: {rbac.authorization.k8s.io/aggregate-to-view: "true"}}}`),
			systemAccount + "clusterrole-aggregation-controller", "clusterroles",
			rolesPath + "/admin", `"manager":"clusterrole-aggregation-controller","operation":"Apply".*gadgets`, false,
		},
		"address of a deleted Service": {
			send("POST "+servicesPath, service), send("DELETE "+servicesPath+"/a", ""),
			"system:apiserver", "ipaddresses", address, "^404", false,
		},
		"deleted address of a Service": {
			send("POST "+servicesPath, service), send("DELETE "+address, ""),
			"system:apiserver", "ipaddresses", address, `"resource":"services","namespace":"default","name":"a"`, false,
		},
		"status of an APIService": {
			send(), send("POST "+apiServices, `{metadata: {name: v1.example.org}, spec: {group: example.org,
  version: v1, groupPriorityMinimum: 1, versionPriority: 1, service: {namespace: default, name: gone}}}`),
			"system:apiserver", "apiservices/status", apiServices + "/v1.example.org", "ServiceNotFound", false,
		},
	}
}

// rule returns a rule and a condition that match only the write.
func (w ownWrite) rule() (rule, condition string) {
	return `[{apiGroups: ["*"], apiVersions: ["*"], operations: ["*"], resources: [` + w.resource + `]}]`,
		`[{name: user, expression: "request.userInfo.username == '` + w.user + `'"}]`
}

// The writes of the server are done when the client gets its response. The audit log has them.
func TestOwnWritesAreAudited(t *testing.T) {
	t.Parallel()
	for name, write := range ownWrites() {
		t.Run(name, func(t *testing.T) {
			var events writers
			inBubble(t, fakeapi.Options{Audit: fakeapi.Audit{Sink: &events}}, func(s script) {
				write.setup(s)
				events.Clear()
				write.cause(s)
				if write.inBackground {
					synctest.Wait()
				}
				s.get(write.path, write.done)
				if _, ok := events.Load(write.user + " " + write.resource); !ok {
					s.Errorf("no audit event for %s by %s", write.resource, write.user)
				}
			})
		})
	}
}

// writers is an audit sink whose keys are the user and the resource of each write.
type writers struct{ sync.Map }

func (w *writers) ProcessEvents(events ...*auditinternal.Event) bool {
	for _, e := range events {
		if e.ObjectRef != nil && e.Verb != "get" && e.Verb != "list" {
			w.Store(e.User.Username+" "+strings.TrimSuffix(e.ObjectRef.Resource+"/"+e.ObjectRef.Subresource, "/"), true)
		}
	}
	return true
}

// A policy denies the writes of the server. They succeed as soon as it is gone.
func TestOwnWritesPassPolicies(t *testing.T) {
	t.Parallel()
	for name, write := range ownWrites() {
		t.Run(name, func(t *testing.T) {
			inBubble(t, fakeapi.Options{}, func(s script) {
				write.setup(s)
				rule, condition := write.rule()
				s.must("POST "+policiesPath, `{metadata: {name: a}, spec: {matchConstraints: {resourceRules: `+rule+`},
  matchConditions: `+condition+`, validations: [{expression: "false"}]}}`)
				s.must("POST "+bindingsPath, "{metadata: {name: a}, spec: {policyName: a, validationActions: [Deny]}}")
				write.cause(s)
				time.Sleep(time.Second)
				s.get(write.path, "!"+write.done)
				s.must("DELETE "+bindingsPath+"/a", "")
				synctest.Wait()
				s.get(write.path, write.done)
			})
		})
	}
}

// The server tries again after a webhook has denied a write. The client does not wait for the
// webhook.
func TestOwnWritesPassWebhooks(t *testing.T) {
	t.Parallel()
	for name, write := range ownWrites() {
		t.Run(name, func(t *testing.T) {
			var isAllowed atomic.Bool
			slow := func() *admissionv1.AdmissionResponse {
				time.Sleep(time.Second)
				return &admissionv1.AdmissionResponse{Allowed: isAllowed.Load()}
			}
			withWebhook(t, slow, func(s script, clientConfig string) {
				write.setup(s)
				rule, condition := write.rule()
				s.must("POST "+webhooksPath, `{metadata: {name: a}, webhooks: [{name: a.example.com, sideEffects: None,
  admissionReviewVersions: [v1], clientConfig: `+clientConfig+`,
  rules: `+rule+`, matchConditions: `+condition+`}]}`)
				before := time.Now()
				write.cause(s)
				// As in a cluster, the request that deletes a Service also deletes its address.
				if waited := time.Since(before); waited >= time.Second && name != "address of a deleted Service" {
					s.Errorf("the client waited for %v", waited)
				}
				time.Sleep(10 * time.Second)
				s.get(write.path, "!"+write.done)
				isAllowed.Store(true)
				time.Sleep(time.Minute)
				s.get(write.path, write.done)
			})
		})
	}
}

// A denial with the code 404 or 409 is like any other.
func TestOwnWritesAfterOtherCodes(t *testing.T) {
	t.Parallel()
	for name, write := range ownWrites() {
		for _, code := range []int32{http.StatusNotFound, http.StatusConflict} {
			t.Run(fmt.Sprint(name, " ", code), func(t *testing.T) {
				var calls atomic.Int32
				deny := func() *admissionv1.AdmissionResponse {
					calls.Add(1)
					return &admissionv1.AdmissionResponse{Result: &metav1.Status{Code: code}}
				}
				withWebhook(t, deny, func(s script, clientConfig string) {
					write.setup(s)
					rule, condition := write.rule()
					s.must("POST "+webhooksPath, `{metadata: {name: a}, webhooks: [{name: a.example.com, sideEffects: None,
  admissionReviewVersions: [v1], clientConfig: `+clientConfig+`,
  rules: `+rule+`, matchConditions: `+condition+`}]}`)
					write.cause(s)
					time.Sleep(time.Minute)
					s.must("DELETE "+webhooksPath+"/a", "")
					synctest.Wait()
					s.get(write.path, write.done)
					if calls.Load() > 100 {
						s.Errorf("the webhook got %d calls in a minute", calls.Load())
					}
				})
			})
		}
	}
}

// Policies can read the uid of each user that has one in a cluster, and the id of its credential.
func TestUsersOfOwnWrites(t *testing.T) {
	t.Parallel()
	const isComplete = `request.userInfo.username == 'admin' ||
  request.userInfo.username == 'system:apiserver' && request.userInfo.uid != '' ||
  request.userInfo.uid != '' && request.userInfo.extra['authentication.kubernetes.io/credential-id'][0] != ''`
	inBubble(t, fakeapi.Options{GarbageCollector: true}, func(s script) {
		s.must("POST "+policiesPath, fmt.Sprintf(`{metadata: {name: a}, spec: {validations: [{expression: %q}],
  matchConstraints: {resourceRules: [{apiGroups: ["*"], apiVersions: ["*"], operations: ["*"], resources: ["*/*"]}]}}}`,
			isComplete))
		s.must("POST "+bindingsPath, "{metadata: {name: a}, spec: {policyName: a, validationActions: [Deny]}}")
		s.createOwned(configMapsPath, "apiVersion: v1, kind: ConfigMap")
		s.must("DELETE "+configMapsPath+"/owner", "")
		for _, name := range []string{"status of a CRD", "finalizer of a namespace"} {
			write := ownWrites()[name]
			write.setup(s)
			write.cause(s)
			time.Sleep(time.Minute)
			s.get(write.path, write.done)
		}
		s.get(configMapsPath+"/owned", "^404")
	})
}

// A restarted server does the writes that the earlier one could not do.
func TestOwnWritesAfterRestart(t *testing.T) {
	t.Parallel()
	var isAllowed atomic.Bool
	decide := func() *admissionv1.AdmissionResponse {
		return &admissionv1.AdmissionResponse{Allowed: isAllowed.Load()}
	}
	withWebhook(t, decide, func(s script, clientConfig string) {
		writes := ownWrites()
		delete(writes, "finalizer of a CRD") // these use the objects of others
		delete(writes, "APIService of a CRD")
		delete(writes, "deleted address of a Service")
		for _, write := range writes {
			write.setup(s)
		}
		s.must("POST "+webhooksPath, `{metadata: {name: a}, webhooks: [{name: a.example.com, sideEffects: None,
  admissionReviewVersions: [v1], clientConfig: `+clientConfig+`,
  rules: [{apiGroups: ["*"], apiVersions: ["*"], operations: ["*"], resources: ["*/*"]}],
  matchConditions: [{name: user, expression: "request.userInfo.username != 'admin'"}]}]}`)
		for _, write := range writes {
			write.cause(s)
		}
		synctest.Wait()
		isAllowed.Store(true)
		if err := s.server.Restart(s.Context()); err != nil {
			s.Fatal(err)
		}
		synctest.Wait()
		for _, write := range writes {
			s.get(write.path, write.done)
		}
	})
}

// A policy that changes each write of a controller does not keep the client waiting.
func TestEndlessOwnWrites(t *testing.T) {
	t.Parallel()
	inBubble(t, fakeapi.Options{}, func(s script) {
		const mutating = "/apis/admissionregistration.k8s.io/v1/mutatingadmissionpolic"
		s.must("POST "+mutating+"ies", `{metadata: {name: a}, spec: {reinvocationPolicy: Never, matchConstraints:
  {resourceRules: [{apiGroups: ["*"], apiVersions: ["*"], operations: [UPDATE], resources: [clusterroles]}]},
  mutations: [{patchType: JSONPatch, jsonPatch: {expression:
    "[JSONPatch{op: 'add', path: '/rules/0/verbs', value: [oldObject.metadata.resourceVersion]}]"}}]}}`)
		s.must("POST "+mutating+"ybindings", "{metadata: {name: a}, spec: {policyName: a}}")
		s.must("POST "+rolesPath, `{metadata: {name: part, labels: {a: b}},
  rules: [{apiGroups: [""], resources: [pods], verbs: [get]}]}`)
		s.must("POST "+rolesPath,
			"{metadata: {name: sum}, aggregationRule: {clusterRoleSelectors: [matchLabels: {a: b}]}}")
	})
}

func TestClusterIPs(t *testing.T) {
	t.Parallel()
	inBubble(t, fakeapi.Options{}, func(s script) {
		const ranges, addresses = "/apis/networking.k8s.io/v1/servicecidrs", "/apis/networking.k8s.io/v1/ipaddresses"
		service := func(name, ip string) string {
			return fmt.Sprintf("{metadata: {name: %s}, spec: {clusterIP: %q, ports: [{port: 80}]}}", name, ip)
		}
		s.expect("POST "+servicesPath, service("a", "10.0.0.1"), "^422", "provided IP is already allocated")
		s.expect("POST "+servicesPath, service("a", "10.9.0.1"), "^422", "does not match the current range")
		s.expect("POST "+servicesPath+"?dryRun=All", service("a", "10.9.0.1"), "^422", "is not in the valid range")
		s.must("POST "+ranges, "{metadata: {name: more}, spec: {cidrs: [10.9.0.0/30]}}")
		s.must("POST "+servicesPath+"?dryRun=All", service("a", "10.9.0.1"))
		s.expect("POST "+servicesPath, service("in_valid", "10.9.0.1"), "^422")
		s.get(addresses+"/10.9.0.1", "^404")
		s.must("POST "+servicesPath, service("a", "10.9.0.1"))
		s.get(addresses+"/10.9.0.1", `"manager":"kube-apiserver"`, `"name":"a"`)

		s.must("DELETE "+ranges+"/kubernetes", "")
		s.expect("POST "+servicesPath, service("b", ""), `"clusterIP":"10.9.0.2"`)
		s.expect("POST "+servicesPath, service("c", ""), "^500", "range is full")
		s.must("PATCH "+servicesPath+"/a", "spec: {type: ExternalName, externalName: example.com}")

		s.must("POST "+policiesPath, `{metadata: {name: a}, spec: {validations: [{expression: "false"}],
  matchConstraints: {resourceRules: [
    {apiGroups: ["*"], apiVersions: ["*"], operations: [CREATE], resources: [ipaddresses]}]}}}`)
		s.must("POST "+bindingsPath, "{metadata: {name: a}, spec: {policyName: a, validationActions: [Deny]}}")
		const denied = `failed to allocate IP: ipaddresses.networking.k8s.io \\"10.9.0.1\\" is forbidden`
		s.expect("POST "+servicesPath, service("c", ""), "^422", denied)
		s.expect("PATCH "+servicesPath+"/a", "spec: {type: ClusterIP, externalName: null}", "^422", denied)
	})
}

func TestProtection(t *testing.T) {
	t.Parallel()
	inBubble(t, fakeapi.Options{}, func(s script) {
		const classes = "/apis/storage.k8s.io/v1/volumeattributesclasses"
		s.must("POST "+classes, "{metadata: {name: fast}, driverName: a, parameters: {a: b}}")
		s.must("POST "+claimsPath, claimOf("a", "volumeAttributesClassName: fast"))
		s.must("PATCH "+claimsPath+"/a", "metadata: {finalizers: null}")
		s.must("PATCH "+claimsPath+"/a/status", "status: {phase: Bound}")
		s.get(claimsPath+"/a", "kubernetes.io/pvc-protection", "NoPodsUsingPVC")
		s.must("POST "+podsPath,
			podWith("a", "nodeName: a, volumes: [{name: a, persistentVolumeClaim: {claimName: a}}]"))
		s.get(claimsPath+"/a", `"PodUsingPVC"`)

		s.must("DELETE "+classes+"/fast", "")
		s.must("DELETE "+claimsPath+"/a", "")
		s.must("PATCH "+podsPath+"/a/status", "status: {phase: Succeeded}")
		s.get(claimsPath+"/a", "^200") // a pod that has ended still protects it
		s.get(classes+"/fast", "^200")
		s.must("DELETE "+podsPath+"/a", "")
		s.get(claimsPath+"/a", "^404")
		s.get(classes+"/fast", "^404")
	})
}

// A namespace loses its other objects only after its pods.
func TestNamespaceWaitsForPods(t *testing.T) {
	t.Parallel()
	inBubble(t, fakeapi.Options{}, func(s script) {
		const namespace = "/api/v1/namespaces/a"
		s.must("POST /api/v1/namespaces", "metadata: {name: a}")
		s.must("POST "+namespace+"/configmaps", "metadata: {name: a, finalizers: [example.com/a]}")
		s.must("POST "+namespace+"/pods", podWith("running", "nodeName: a"))
		s.must("POST "+namespace+"/pods", podWith("held, finalizers: [example.com/a]", ""))
		s.must("DELETE "+namespace, "")
		synctest.Wait()
		s.get(namespace+"/pods/running", "^404")
		s.get(namespace+"/configmaps/a", "^200", "!deletionTimestamp")
		s.must("PATCH "+namespace+"/pods/held", "metadata: {finalizers: null}")
		synctest.Wait()
		s.get(namespace, "configmaps. has 1 resource instances", "example.com/a in 1 resource instances")
		s.must("PATCH "+namespace+"/configmaps/a", "metadata: {finalizers: null}")
		synctest.Wait()
		s.get(namespace, "^404")
	})
}
