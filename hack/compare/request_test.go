package compare

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/yaml"
)

func newClient(t *testing.T, config *rest.Config) *discovery.DiscoveryClient {
	t.Helper()
	config.WarningHandler = rest.NoWarnings{}
	config.Impersonate = rest.ImpersonationConfig{UserName: "admin", Groups: []string{user.SystemPrivilegedGroup}}
	client, err := discovery.NewDiscoveryClientForConfig(config)
	if err != nil {
		t.Fatal(err)
	}
	return client
}

// samples returns the objects in testdata/objects.yaml.
func samples(t *testing.T) []unstructured.Unstructured {
	t.Helper()
	data, err := os.ReadFile("testdata/objects.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var objects []unstructured.Unstructured
	if err := yaml.Unmarshal(data, &objects); err != nil {
		t.Fatal(err)
	}
	return objects
}

// paths returns the paths at which the objects of each kind can be created or patched, including
// those of subresources. They contain {namespace} and {name} for those of the object.
func paths(t *testing.T, client discovery.DiscoveryInterface, verb string) map[schema.GroupVersionKind][]string {
	t.Helper()
	_, lists, err := client.ServerGroupsAndResources()
	if err != nil {
		t.Fatal(err)
	}
	found := map[schema.GroupVersionKind][]string{}
	for _, list := range discovery.FilteredBy(discovery.SupportsAllVerbs{Verbs: []string{verb}}, lists) {
		for _, resource := range list.APIResources {
			if strings.HasSuffix(resource.Kind, "Options") {
				continue // a connection to a node, pod or service
			}
			kind := schema.FromAPIVersionAndKind(list.GroupVersion, resource.Kind)
			if resource.Version != "" { // the kind of a subresource may be in another group
				kind.Group, kind.Version = resource.Group, resource.Version
			}
			at := "/apis/" + list.GroupVersion
			if list.GroupVersion == "v1" {
				at = "/api/v1"
			}
			if resource.Namespaced {
				at += "/namespaces/{namespace}"
			}
			name, subresource, _ := strings.Cut(resource.Name, "/")
			at += "/" + name
			if subresource != "" || verb == "patch" {
				at = path.Join(at, "{name}", subresource)
			}
			found[kind] = append(found[kind], at)
		}
	}
	return found
}

// encode returns an object as JSON.
func encode(t *testing.T, object map[string]any) []byte {
	t.Helper()
	data, err := json.Marshal(object)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// request is sent to both servers.
type request struct {
	method, path string
	body         []byte
	dryRun       bool
	patchType    types.PatchType // the default is a merge patch
}

// response is the response to a request, without the parts that differ between servers and between
// runs.
type response struct {
	Code     int
	Warnings []string
	Object   map[string]any
	Status   *metav1.Status // the error, if any
}

// masks replace the parts of responses that differ between servers and between runs.
var masks = []struct {
	pattern     *regexp.Regexp
	replacement string
}{
	{regexp.MustCompile(`\{\\\\\\".*?\}\\"`), `OBJECT\"`}, // in the message about an invalid patch
	{regexp.MustCompile(`("resourceVersion":"|ResourceVersion in object meta: )\d+`), "${1}1"},
	{regexp.MustCompile(`20(2[1-9]|[3-9]\d)-[\dT:.-]+Z`), "TIME"}, // the times in requests are in 2020
	{regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`), "UID"},
	{regexp.MustCompile(`[b-df-hj-np-tv-xz2456789]{5}(["\\-])`), "SUFFIX$1"}, // of a generated name
	{regexp.MustCompile(`\b10\.0\.0\.\d+`), "ADDRESS"},                       // of a service
	{regexp.MustCompile(`\b3[0-2]\d{3}\b`), "30000"},                         // a node port
	{regexp.MustCompile(`https://(127.0.0.1:\d+/|kubernetes.default.svc)`), "ISSUER"},
	{regexp.MustCompile(`eyJ[\w.-]+`), "TOKEN"},
}

func masked(data []byte) []byte {
	for _, mask := range masks {
		data = mask.pattern.ReplaceAll(data, []byte(mask.replacement))
	}
	return data
}

// send sends the request to a server.
func (r request) send(t *testing.T, client discovery.DiscoveryInterface) (got response) {
	t.Helper()
	contentType := runtime.ContentTypeJSON
	if r.method == http.MethodPatch {
		contentType = string(cmp.Or(r.patchType, types.MergePatchType))
	}
	sent := client.RESTClient().Verb(r.method).RequestURI(r.path).SetHeader("Content-Type", contentType).Body(r.body)
	if r.dryRun {
		sent.Param("dryRun", metav1.DryRunAll)
	}
	result := sent.Do(t.Context())
	result.StatusCode(&got.Code)
	for _, warning := range result.Warnings() {
		got.Warnings = append(got.Warnings, warning.Text)
	}
	data, err := result.Raw()
	data = masked(data)
	var into any = &got.Object
	if err != nil {
		into = &got.Status
	}
	if json.Unmarshal(data, into) != nil {
		// The server panicked. kube-apiserver resets the stream then, fakeapi answers in plain text.
		return response{Code: http.StatusInternalServerError}
	}
	if got.Status != nil && got.Status.Details != nil {
		// The errors about the keys of a map are in random order. The message repeats them.
		causes := got.Status.Details.Causes
		slices.SortFunc(causes, func(a, b metav1.StatusCause) int {
			return strings.Compare(fmt.Sprint(a), fmt.Sprint(b))
		})
		if len(causes) > 1 {
			got.Status.Message, _, _ = strings.Cut(got.Status.Message, ": [")
		}
	}
	if kind, _, _ := unstructured.NestedString(got.Object, "kind"); explained[kind] != "" {
		unstructured.RemoveNestedField(got.Object, "status")
		unstructured.RemoveNestedField(got.Object, "metadata", "managedFields")
	}
	return got
}
