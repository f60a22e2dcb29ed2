package webhook_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// exitForSettings is a controller that ends the process when the field "spec" or "status" of a
// Settings object has conditions.
func exitForSettings(ctx context.Context, config *rest.Config, field string) {
	settings := schema.GroupVersionResource{Group: "example.com", Version: "v1", Resource: "settings"}
	watcher, err := dynamic.NewForConfigOrDie(config).Resource(settings).Watch(ctx, metav1.ListOptions{})
	if err != nil {
		log.Fatal(err)
	}
	for event := range watcher.ResultChan() {
		object, isObject := event.Object.(*unstructured.Unstructured)
		if isObject && strings.Contains(fmt.Sprint(object.Object[field]), "conditions") {
			exitForCondition()
		}
	}
}

func exitForCondition() {
	fmt.Print("panic: unknown condition\nmain.next()\n\t/src/controller.go:12\n")
	os.Exit(2)
}

// checkSettings checks the operator in a mode, with a webhook for Settings. subresources is the field
// of their CRD, and fields are those of the sample.
func checkSettings(t *testing.T, mode, subresources, fields string) reports.Report {
	t.Helper()
	condition := structOf("type: {type: string}, status: {type: string}")
	conditions := structOf("conditions: {type: array, items: " + condition + "}")
	schema := structOf("spec: {type: object, x-kubernetes-preserve-unknown-fields: true}, status: " + conditions)
	p := operator{
		mode: mode, version: "{subresources: " + subresources + ", schema: {openAPIV3Schema: " + schema + "}}",
		webhook: validating("CREATE, UPDATE", "example.com/v1", "settings"),
	}.project()
	p.samples = "{apiVersion: example.com/v1, kind: Settings, metadata: {name: shop}, " + fields + "}"
	p.focus, p.inputs = "contract.answers$", 6
	return p.check(t)
}

func TestMadeUpStatusEndsTheProcess(t *testing.T) {
	skipIfShort(t, "it restarts a process")
	t.Parallel()
	report := checkSettings(t, "reads-status", "{status: {}}", "spec: {}")
	got := slices.Concat(keys(report, reports.LevelFailure, reports.LevelWarning), gapKeys(report))
	want := []string{"webhook.traces status Settings.example.com", "gap status Settings.example.com"}
	if !slices.Equal(got, want) {
		t.Errorf("got the keys %q, want %q:\n%s", got, want, allText(report))
	}
	wantMatches(t, text(report), map[string]int{
		"^  outside a review, .*exit status 2 .*unknown condition": 1, "at /src/controller.go:12": 1,
		`the status:\s+status:\s+conditions:`: 1,
	})
}

func TestOtherExitsWithAStatusFail(t *testing.T) {
	skipIfShort(t, "it restarts a process")
	t.Parallel()
	const status, conditions = "{status: {}}", `{conditions: [{type: Ready, status: "True"}]}`
	for name, test := range map[string]struct{ mode, subresources, fields string }{
		"in a review":                {"reviews-status", status, "spec: {}"},
		"in a review and outside":    {"reviews-and-reads-status", status, "spec: {}"},
		"users can write the status": {"reads-status", "{}", "spec: {}"},
		"the status of the sample":   {"reads-status", status, "status: " + conditions},
		"also without a status":      {"reads-spec", status, "spec: " + conditions},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			report := checkSettings(t, test.mode, test.subresources, test.fields)
			if keys(report, reports.LevelFailure) == nil {
				t.Errorf("want a failure:\n%s", text(report))
			}
		})
	}
}
