package fakeapi_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
)

// The store keeps the response to a write for later reads. They must still get the stored object, in
// the form that they ask for.
func TestReadsAfterWrites(t *testing.T) {
	t.Parallel()
	server := start(t, withReference(fakeapi.Options{}))
	mustDo(t, server, "POST", crdsPath, openGadgetCRD, plainJSON)
	clients := newReaders(t, server)
	const core = "/api/v1/namespaces/default/"
	objects := []struct{ path, fields string }{
		{core + "configmaps", fmt.Sprintf(`"data":{"compressed":%q}`, strings.Repeat("x", 130<<10))},
		{core + "secrets", `"stringData":{"a":"<&>"}`},
		{core + "services", `"spec":{"ports":[{"port":80}]}`}, // also writes an IPAddress
		{core + "persistentvolumeclaims", `"spec":{"accessModes":["ReadWriteOnce"],"resources":{"requests":{"storage":1}}}`},
		{"/api/v1/namespaces", `"spec":{}`},
		{gadgetsPath, `"apiVersion":"example.com/v1","kind":"Gadget","spec":{"a":"<&>"}`},
	}
	for i, object := range objects {
		for j, accept := range []string{plainJSON, protobuf + "," + plainJSON, plainJSON + ";pretty=1", onlyMetadata} {
			name := fmt.Sprintf("o%d-%d", i, j)
			write := func(method, path, body, contentType string) {
				t.Helper()
				got := do(t, server, method, path, body, "Content-Type", contentType, "Accept", accept)
				if got.code >= http.StatusBadRequest {
					t.Fatalf("%s %s: %d %s", method, path, got.code, got.body)
				}
				for _, format := range []string{plainJSON, protobuf + "," + plainJSON} {
					clients.compare(object.path+"?fieldSelector=metadata.name%3D"+name, format)
					clients.compare(object.path+"/"+name, format)
				}
			}
			const mergePatch = "application/merge-patch+json"
			write("POST", object.path, fmt.Sprintf(`{"metadata":{"name":%q},%s}`, name, object.fields), plainJSON)
			write("PATCH", object.path+"/"+name, `{"metadata":{"labels":{"a":"stored"}}}`, mergePatch)
			write("PATCH", object.path+"/"+name+"?dryRun=All", `{"metadata":{"labels":{"a":"dry"}}}`, mergePatch)
		}
	}
}
