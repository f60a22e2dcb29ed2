package olm_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/olm"
)

const bundle = `apiVersion: operators.coreos.com/v1alpha1
kind: ClusterServiceVersion
metadata: {name: shop.v1}
spec:
  install:
    spec:
      permissions: [{serviceAccountName: shop, rules: [{apiGroups: [""], resources: [pods], verbs: [get]}]}]
      deployments:
      - name: shop
        spec:
          selector: {matchLabels: {app: shop}}
          template:
            metadata: {labels: {app: shop}}
            spec:
              serviceAccountName: shop
              containers: [{name: manager, volumeMounts: [{name: own, mountPath: /tmp/k8s-webhook-server/serving-certs}]}]
  webhookdefinitions:
  - {type: MutatingAdmissionWebhook, generateName: m.example.com, deploymentName: shop, targetPort: 9443, webhookPath: /m}
  - {type: ConversionWebhook, generateName: c.example.com, deploymentName: shop, conversionCRDs: [carts.example.com]}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: carts.example.com}
spec: {versions: [{name: v1}, {name: v2}]}
`

func expand(text string) ([]manifest.Object, error) {
	objects, _ := manifest.Parse("csv.yaml", []byte(text))
	return olm.Expand(objects)
}

func TestExpand(t *testing.T) {
	objects, err := expand(bundle)
	if err != nil {
		t.Fatal(err)
	}
	installed, err := installation.New(objects)
	if err != nil {
		t.Fatal(err)
	}
	server := installed.ServerWorkload()
	verbs := installed.Roles[0].Rules[0].Verbs
	got := []string{fmt.Sprint(server.ServiceAccount(), " at ", server.Object.Line, " with ", verbs)}
	for _, h := range installed.AllWebhooks() {
		got = append(got, fmt.Sprint(h.ServerName(), installation.URLPath(h.ClientConfig), " ", installed.PortOf(h)))
	}
	for _, mount := range server.Template.Spec.Containers[0].VolumeMounts {
		got = append(got, mount.Name)
	}
	want := []string{
		"{operators shop} at 9 with [get]", "shop-service.operators.svc/m 9443", "shop-service.operators.svc/ 9443",
		"apiservice-cert", "webhook-cert",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if again, err := olm.Expand(objects); err != nil || len(again) != len(objects) {
		t.Errorf("a dump: got %d objects and the error %v, want %d", len(again), err, len(objects))
	}
}

func TestErrors(t *testing.T) {
	for _, test := range []struct{ old, new, want string }{
		{"AdmissionWebhook", "", `csv.yaml:18:12: ClusterServiceVersion shop.v1: spec.webhookdefinitions[0].type: got`},
		{"name: carts", "name: other", "csv.yaml:19:5: the manifests lack the CustomResourceDefinition carts."},
		{"[carts.example.com]", "[]", "conversionCRDs: got"},
		{"generateName: m.example.com, ", "", "[0].generateName: got"},
		{"deploymentName: shop", "deploymentName: typo", `[0].deploymentName: got "typo"`},
		{"targetPort", "containerPort: x, targetPort", "containerPort: a value has the type string, want int64"},
	} {
		_, err := expand(strings.Replace(bundle, test.old, test.new, 1))
		if !strings.Contains(fmt.Sprint(err), test.want) {
			t.Errorf("got the error %v, want %s", err, test.want)
		}
	}
}
