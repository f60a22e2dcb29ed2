package fakeapi_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
)

// TestInitialObjects checks objects that every server starts with. The expected values are from
// kube-apiserver v1.37.4.
func TestInitialObjects(t *testing.T) {
	server := start(t, fakeapi.Options{})
	for _, test := range []struct{ path, want string }{
		{"/api/v1/namespaces/default/services/kubernetes", `
metadata: {labels: {component: apiserver, provider: kubernetes}}
spec: {type: ClusterIP, clusterIP: 10.0.0.1, ports: [{name: https, port: 443, protocol: TCP}]}`},
		{"/api/v1/namespaces/default/endpoints/kubernetes", `
metadata: {labels: {endpointslice.kubernetes.io/skip-mirror: "true"}}
subsets: [{ports: [{name: https, protocol: TCP}]}]`},
		{"/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/kubernetes", `
metadata: {generation: 1, labels: {kubernetes.io/service-name: kubernetes}}
addressType: IPv4
endpoints: [{conditions: {ready: true}}]
ports: [{name: https, protocol: TCP}]`},
		{"/api/v1/namespaces/kube-system/configmaps/extension-apiserver-authentication", `
metadata: {name: extension-apiserver-authentication}`},
		{"/apis/rbac.authorization.k8s.io/v1/namespaces/kube-system/roles/extension-apiserver-authentication-reader", `
rules: [{apiGroups: [""], resources: [configmaps], resourceNames: [extension-apiserver-authentication], verbs: [get, list, watch]}]`},
		{"/apis/scheduling.k8s.io/v1/priorityclasses/system-node-critical", `
metadata: {generation: 1}
value: 2000001000`},
		{"/apis/flowcontrol.apiserver.k8s.io/v1/flowschemas/exempt", `
metadata: {generation: 1}
spec: {matchingPrecedence: 1, priorityLevelConfiguration: {name: exempt}}`},
		{"/apis/flowcontrol.apiserver.k8s.io/v1/prioritylevelconfigurations/exempt", `
metadata: {generation: 1}
spec: {type: Exempt}`},
		{"/apis/networking.k8s.io/v1/servicecidrs/kubernetes", `
spec: {cidrs: [10.0.0.0/24]}`},
	} {
		response := do(t, server, http.MethodGet, test.path, "")
		if response.code != http.StatusOK {
			t.Errorf("GET %s: %d %s", test.path, response.code, response.body)
			continue
		}
		var got, want map[string]any
		if err := json.Unmarshal([]byte(response.body), &got); err != nil {
			t.Fatal(err)
		}
		if err := yaml.Unmarshal([]byte(test.want), &want); err != nil {
			t.Fatal(err)
		}
		if found := differences("", want, got); len(found) > 0 {
			t.Errorf("GET %s: %s", test.path, strings.Join(found, "; "))
		}
	}
}
