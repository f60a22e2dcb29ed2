package capture

import (
	"errors"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/manifests"
)

func TestMatches(t *testing.T) {
	const request = `
request:
  operation: DELETE
  resource: {group: "", version: v1, resource: pods}
  userInfo: {username: jane}
  oldObject: {metadata: {labels: {app: web}}}`
	rules := func(operation, resource string) string {
		return "rules: [{apiGroups: [''], operations: [" + operation + "], resources: [" + resource + "]}]\n"
	}
	pods := rules("DELETE", "pods")
	condition := func(expression string) string { return pods + `matchConditions: [expression: "` + expression + `"]` }
	const isAllowed = "authorizer.requestResource.check('get').allowed()"
	for _, test := range []struct {
		webhook string
		want    bool
	}{
		{pods, true},
		{rules("CREATE", "pods"), false},
		{rules("DELETE", "pods/status"), false},
		{pods + "objectSelector: {matchLabels: {app: web}}", true},
		{pods + "objectSelector: {matchExpressions: [{key: app, operator: DoesNotExist}]}", false},
		{condition("object == null && oldObject.metadata.labels.app == 'web'"), true},
		{condition("request.userInfo.username != 'jane'"), false},
		{condition("object.metadata.name != ''"), false},
		{condition("!" + isAllowed), true},
		{condition("authorizer.path('/').check('get').allowed()"), true},
		{condition(isAllowed + " && request.operation == 'CREATE'"), false},
	} {
		var h manifests.Webhook
		var review map[string]any
		err := errors.Join(yaml.Unmarshal([]byte(test.webhook), &h), yaml.Unmarshal([]byte(request), &review))
		if err != nil {
			t.Fatal(err)
		}
		if got := (matcher{}).matches(&h, review); got != test.want {
			t.Errorf("got %t, want %t for:\n%s", got, test.want, test.webhook)
		}
	}
}
