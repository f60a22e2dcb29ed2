package compare

import (
	"errors"
	"flag"
	"math/rand/v2"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/go-logr/logr"
	"github.com/google/go-cmp/cmp"
	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/cel/openapi/resolver"
	"k8s.io/klog/v2"
	"k8s.io/kube-openapi/pkg/validation/spec"
	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/suites/target"
	"github.com/gatehouse-dev/gatehouse/suites/target/assets"
)

var (
	seed      = flag.Uint64("seed", 1, "seed of the random objects and scenarios")
	scenarios = flag.Int("scenarios", 200, "number of random scenarios")
	count     = flag.Int("objects", 20, "number of random objects of each kind")
)

// explained are the kinds whose status and managedFields may differ in accepted objects, and why.
var explained = map[string]string{
	"CustomResourceDefinition":  "kube-apiserver accepts the names a moment later, by updates of its own",
	"FlowSchema":                "fakeapi has no API Priority and Fairness, which writes the condition Dangling",
	"SelfSubjectRulesReview":    "kube-apiserver lists the rules in random order",
	"ValidatingAdmissionPolicy": "fakeapi writes the status that kube-controller-manager writes in a cluster",
}

func TestMain(m *testing.M) {
	klog.SetLogger(logr.Discard()) // the libraries in fakeapi log some of the errors that they return
	m.Run()
}

// TestRandomObjects makes random changes to the objects in testdata/objects.yaml. It creates and
// patches them in a kube-apiserver and in fakeapi, and compares the responses.
func TestRandomObjects(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: it needs a real kube-apiserver")
	}
	t.Parallel()
	reference, server := startServers(t)
	kubeAPIServer, fake := newClient(t, reference.RESTConfig()), newClient(t, server.RESTConfig())
	codes := map[int]int{}
	compare := func(t *testing.T, r request, change []byte) (code int) {
		t.Helper()
		want, got := r.send(t, kubeAPIServer), r.send(t, fake)
		if diff := cmp.Diff(want, got); diff != "" {
			patch, _ := yaml.JSONToYAML(change)
			t.Errorf("%s %s (-kube-apiserver +fakeapi):\n%s\nmerge patch of the object in testdata/objects.yaml:\n%s",
				r.method, r.path, diff, patch)
		}
		codes[want.Code]++
		return want.Code
	}

	creatable, patchable := paths(t, kubeAPIServer, "create"), paths(t, kubeAPIServer, "patch")
	schemas := resolver.ClientDiscoveryResolver{Discovery: kubeAPIServer}
	for i, sample := range samples(t) {
		kind := sample.GroupVersionKind()
		create, patch := creatable[kind], patchable[kind]
		delete(creatable, kind)
		// Requests need neither field. A random change of one only tests that the kind is checked.
		delete(sample.Object, "apiVersion")
		delete(sample.Object, "kind")
		t.Run(kind.Kind+"."+kind.GroupVersion().String(), func(t *testing.T) {
			schema, err := schemas.ResolveSchema(kind)
			if errors.Is(err, resolver.ErrSchemaNotFound) {
				schema = &spec.Schema{} // Eviction is in the document of another group
			} else if err != nil {
				t.Fatal(err)
			}
			namespace := sample.GetNamespace()
			if namespace == "" {
				namespace = "default"
			}
			at := strings.NewReplacer("{namespace}", namespace, "{name}", sample.GetName())
			for n := range *count {
				g := generator{rand.New(rand.NewPCG(*seed, uint64(i)<<32+uint64(n)))}
				object := runtime.DeepCopyJSON(sample.Object)
				for range 1 + g.IntN(3) {
					g.change(schema, object)
				}
				update := len(patch) > 0 && n >= *count/2
				if update { // with another name it would be rejected, whatever else is in it
					_ = unstructured.SetNestedField(object, sample.GetName(), "metadata", "name")
				}
				before, after := encode(t, sample.Object), encode(t, object)
				change, err := jsonpatch.CreateMergePatch(before, after)
				if err != nil {
					t.Fatal(err)
				}
				if !update {
					path := at.Replace(pick(g, create))
					compare(t, request{method: http.MethodPost, path: path, body: after, dryRun: true}, change)
					continue
				}
				if n == *count/2 { // store the object to patch
					code := compare(t, request{method: http.MethodPost, path: at.Replace(create[0]), body: before}, nil)
					if code != http.StatusCreated {
						t.Fatalf("testdata/objects.yaml: the object is not valid: status code %d", code)
					}
				}
				path := at.Replace(pick(g, patch))
				compare(t, request{method: http.MethodPatch, path: path, body: change, dryRun: true}, change)
			}
		})
	}
	for kind := range creatable {
		t.Errorf("testdata/objects.yaml: there is no object of %s", kind)
	}
	t.Logf("seed %d, number of responses by status code: %v", *seed, codes)
}

// startServers starts a kube-apiserver and fakeapi.
func startServers(t *testing.T) (target.Target, *fakeapi.Server) {
	t.Helper()
	if os.Getenv(assets.Variable) == "" {
		t.Skipf("%s is not set: set it to the directory that `make envtest-assets` prints", assets.Variable)
	}
	envtest, err := target.Open(t.Context(), target.Options{Name: target.Envtest})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := envtest.Stop(); err != nil {
			t.Error(err)
		}
	})
	if version := envtest.Info().Version; version != assets.Version {
		t.Skipf("%s has kube-apiserver %s: fakeapi is compared with %s", assets.Variable, version, assets.Version)
	}
	server, err := fakeapi.Start(t.Context(), fakeapi.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Stop)
	return envtest, server
}
