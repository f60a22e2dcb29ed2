package fakeapi_test

import (
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
)

func TestNamesOfCRDs(t *testing.T) {
	t.Parallel()
	inBubble(t, fakeapi.Options{}, func(s script) {
		s.must("POST "+crdsPath, crdOf("as", "kind: A, shortNames: [x]", ""))
		s.must("POST "+crdsPath, crdOf("bs", "kind: B, shortNames: [x]", ""))
		s.get(crdsPath+"/bs.example.com", "ShortNamesConflict", "NotAccepted", `"manager":"kube-apiserver"`)
		s.get("/apis/example.com/v1/bs", "^404")
		s.must("PATCH "+crdsPath+"/as.example.com", "spec: {names: {shortNames: null}}")
		s.get("/apis/example.com/v1/bs", "^200")

		s.must("PATCH "+crdsPath+"/as.example.com", "spec: {names: {shortNames: [x]}}")
		s.get(crdsPath+"/as.example.com", "ShortNamesConflict", "InitialNamesAccepted")
		s.must("DELETE "+crdsPath+"/bs.example.com", "")
		synctest.Wait()
		s.get(crdsPath+"/as.example.com", "NoConflicts")

		const registration = "/apis/apiregistration.k8s.io/v1/apiservices/v1.example.com"
		s.must("DELETE "+registration, "")
		s.get(registration, "automanaged", `"reason":"Local"`)
		s.must("DELETE "+crdsPath+"/as.example.com", "")
		synctest.Wait()
		s.get(registration, "^404")
	})
}

const unreachableConverter = `conversion: {strategy: Webhook,
  webhook: {conversionReviewVersions: [v1], clientConfig: {service: {namespace: a, name: a}, caBundle: %q}}}`

func TestCRDWithInvalidCABundle(t *testing.T) {
	t.Parallel()
	inBubble(t, fakeapi.Options{}, func(s script) {
		const path = crdsPath + "/as.example.com"
		s.must("POST "+crdsPath, crdOf("as", "kind: A", fmt.Sprintf(unreachableConverter, "Cg==")))
		s.get(path, "NoConflicts", "InvalidCABundle")
		s.get("/apis/example.com/v1", "^404")
		s.must("PATCH "+path, "metadata: {finalizers: [example.com/a]}")
		s.must("DELETE "+path, "")
		synctest.Wait()
		s.get(path, "NeverEstablished", "!customresourcecleanup")
	})
}

func TestObjectThatCannotBeConverted(t *testing.T) {
	t.Parallel()
	inBubble(t, fakeapi.Options{}, func(s script) {
		const path = crdsPath + "/as.example.com"
		s.must("POST "+crdsPath, crdOf("as", "kind: A", ""))
		s.must("POST /apis/example.com/v1/as", "{apiVersion: example.com/v1, kind: A, metadata: {name: a}}")
		s.must("PATCH "+path, `spec: {`+fmt.Sprintf(unreachableConverter, "")+`, versions: [
  {name: v1, served: true, storage: false, schema: {openAPIV3Schema: {type: object}}},
  {name: v2, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]}`)
		s.get("/apis/example.com/v2/as", "^429", `storage is \(re\)initializing`)
		s.get("/apis/example.com/v2/as?watch=1", "^429")
		s.get("/apis/example.com/v2/as?limit=500", "^500")

		s.must("DELETE "+path, "")
		synctest.Wait()
		s.get(path, `"InstanceDeletionFailed","message":"could not list instances: storage is`)
		s.must("PATCH "+path, "spec: {conversion: {strategy: None, webhook: null}}")
		synctest.Wait()
		s.get(path, "^404")
	})
}

func TestCRDInBuiltinGroup(t *testing.T) {
	t.Parallel()
	inBubble(t, fakeapi.Options{}, func(s script) {
		s.must("POST "+crdsPath, `
metadata: {name: tunnels.node.k8s.io, annotations: {api-approved.kubernetes.io: unapproved}}
spec: {group: node.k8s.io, scope: Cluster, names: {plural: tunnels, kind: Tunnel}, versions: [
  {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}},
  {name: v2, served: true, storage: false, schema: {openAPIV3Schema: {type: object}}}]}`)
		s.get(crdsPath+"/tunnels.node.k8s.io", "InitialNamesAccepted", "UnapprovedAnnotation")
		s.get("/apis/node.k8s.io", `"preferredVersion":{"groupVersion":"node.k8s.io/v2"`)
		s.get("/apis/node.k8s.io/v1", "runtimeclasses", "!tunnels")
		for _, path := range []string{"v1/tunnels", "v2", "v2/tunnels"} {
			s.get("/apis/node.k8s.io/"+path, "^404")
		}
	})
}

func TestWatchAfterCRDChanges(t *testing.T) {
	t.Parallel()
	inBubble(t, fakeapi.Options{}, func(s script) {
		const objects, watch = "/apis/example.com/v1/as", "?watch=1&timeoutSeconds=1&resourceVersion="
		s.must("POST "+crdsPath, crdOf("as", "kind: A", ""))
		s.get(objects+watch+"1", `"code":410`)
		version := regexp.MustCompile(`"resourceVersion":"(\d+)"`).FindStringSubmatch(s.send("GET "+objects, ""))[1]
		s.must("POST "+objects, "{apiVersion: example.com/v1, kind: A, metadata: {name: a}}")
		s.must("PATCH "+crdsPath+"/as.example.com", "metadata: {labels: {a: b}}")
		if err := s.server.Restart(s.Context()); err != nil {
			s.Fatal(err)
		}
		s.get(objects+watch+version, "ADDED")
		s.must("PATCH "+crdsPath+"/as.example.com", "spec: {names: {categories: [all]}}")
		s.get(objects+watch+version, `"code":410`, "!ADDED")
	})
}

// After concurrent writes, the server serves the stored state of a CRD.
func TestConcurrentWritesOfCRD(t *testing.T) {
	t.Parallel()
	s := script{t, start(t, fakeapi.Options{History: -1})}
	client := clientFor(t, s.server.RESTConfig()).RESTClient()
	s.must("POST "+crdsPath, crdOf("as", "kind: A", ""))
	for round := range 50 {
		var writers sync.WaitGroup
		for writer := range 8 {
			writers.Go(func() {
				patch := fmt.Sprintf(`[{"op": "add", "path": "/spec/versions/-", "value": {"name": "v%d",
					"served": true, "schema": {"openAPIV3Schema": {"type": "object"}}}}]`, 10*(round+1)+writer)
				err := client.Patch(types.JSONPatchType).AbsPath(crdsPath, "as.example.com").Body([]byte(patch)).
					Do(t.Context()).Error()
				if err != nil {
					t.Error(err)
				}
			})
		}
		writers.Wait()
		if group := s.send("GET /apis/example.com", ""); strings.Count(group, "groupVersion") != 1+8+1 {
			t.Fatalf("round %d: want the preferred version and 9 versions, got %s", round, group)
		}
		s.must("PATCH "+crdsPath+"/as.example.com", crdOf("as", "kind: A", ""))
	}
}

// Of concurrent CRDs with the same kind, only one is established.
func TestConcurrentCRDsOfKind(t *testing.T) {
	t.Parallel()
	inBubble(t, fakeapi.Options{Audit: fakeapi.Audit{Sink: &writers{}}}, func(s script) {
		var clients sync.WaitGroup
		for i := range 8 {
			clients.Go(func() { s.must("POST "+crdsPath, crdOf(fmt.Sprint("a", i), "kind: A", "")) })
		}
		clients.Wait()
		if all := s.send("GET "+crdsPath, ""); strings.Count(all, "InitialNamesAccepted") != 1 {
			s.Errorf("want one established CRD, got %s", all)
		}
	})
}

func TestSizeOfObjects(t *testing.T) {
	t.Parallel()
	s := script{t, start(t, fakeapi.Options{History: -1})}
	s.must("POST "+crdsPath, crdOf("as", "kind: A", ""))
	create := func(name, content string) string {
		response := do(t, s.server, "POST", "/apis/example.com/v1/as",
			`{"apiVersion": "example.com/v1", "kind": "A", "metadata": {"name": "`+name+`"}, `+content+`}`)
		return fmt.Sprint(response.code, " ", response.body)
	}
	for size, want := range map[int]string{
		1400: "managedFields", 1700: "etcdserver: request is too large", 2100: "trying to send message larger than max",
	} {
		got := create(fmt.Sprint("a", size), `"a": "`+strings.Repeat("x", size<<10)+`"`)
		if !strings.Contains(got, want) {
			t.Errorf("%d KiB: want %s, got %.200s", size, want, got)
		}
	}
	if got := create("b", `"`+strings.Repeat("x", 1000<<10)+`": 1`); !strings.HasPrefix(got, "201") ||
		strings.Contains(got, "managedFields") {
		t.Errorf("want an object without managedFields, got %.200s", got)
	}
	s.expect("PATCH /apis/example.com/v1/as/a1400", "b: "+strings.Repeat("x", 200<<10), "request is too large")
}

// TestPolicyOnCustomScale expects the response of a kube-apiserver, which cannot apply a mutating
// policy here.
func TestPolicyOnCustomScale(t *testing.T) {
	t.Parallel()
	api, err := fakeapi.Start(t.Context(), fakeapi.Options{Load: []string{"testdata/custom-scale.yaml"}})
	if err != nil {
		t.Fatal(err)
	}
	defer api.Stop()
	err = kubernetes.NewForConfigOrDie(api.RESTConfig()).RESTClient().Patch(types.MergePatchType).
		AbsPath("/apis/example.com/v1/things/probe/scale").Body([]byte(`{"spec": {"replicas": 3}}`)).
		Do(t.Context()).Error()
	const want = "request to convert CR to an invalid group/version: autoscaling/v1"
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want an error with %q", err, want)
	}
}
