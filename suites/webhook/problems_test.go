package webhook_test

import (
	"os"
	"os/exec"
	"regexp"
	"testing"

	"github.com/onsi/ginkgo/v2"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

// TestOneCauseFailsOneSpec runs Specs in other processes, because Ginkgo runs only one suite in each.
func TestOneCauseFailsOneSpec(t *testing.T) {
	parallelAndSlow(t)
	const twoCases = redIsDenied + ", {create: blue.yaml, expect: allowed}"
	denyAll := func(request) admission.Response { return admission.Denied("never") }
	projects := map[string]project{
		"no sample":     {review: denyAll},
		"denied sample": {review: denyAll, samples: blue},
		"dead rule":     {webhook: named("colors", "configmap")},
		"broken sample": {cases: redIsDenied, samples: documents(blue, "{apiVersion: v1, kind: ConfigMap, metadata: [}")},
		"no start":      {cases: twoCases, isProcess: true},
	}
	if name := os.Getenv("SPECS_OF"); name != "" {
		o := projects[name].options(t)
		o.Inputs = 1
		if o.Program != nil {
			o.Program = []string{"sh", "-c", "exit 7", "--port=${port}"}
		}
		webhook.Specs(o)
		ginkgo.RunSpecs(t, "colors")
		return
	}
	const kindAndFix = `(?s)v1 ConfigMap: denied: never.*fix: Add an allowed example`
	for _, test := range []struct{ project, focus, failed, shows string }{
		{"no sample", "", "contract.", kindAndFix},
		{"no sample", "contract.removable:", "contract.removable", kindAndFix},
		{"no sample", "verdict$", "verdict", kindAndFix},
		{"denied sample", "", "contract.samples.admitted", "denies the object: never"},
		{"dead rule", "", "contract.registration.rules-match", "the resource is configmaps"},
		{"dead rule", "contract.answers:", "contract.answers", "the resource is configmaps"},
		{"broken sample", "verdict$", "verdict", "input.valid"},
		{"no start", "", "test/red", "exit status 7"},
	} {
		t.Run(test.project+" "+test.focus, func(t *testing.T) {
			t.Parallel()
			command := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestOneCauseFailsOneSpec$",
				"-ginkgo.no-color", "-ginkgo.flake-attempts=2", "-ginkgo.focus="+test.focus, // a retry must fail too
				"-ginkgo.label-filter=case || rule")
			command.Env = append(os.Environ(), "SPECS_OF="+test.project)
			output, _ := command.CombinedOutput()
			wantContains(t, string(output), "| 1 Failed |", "[FAIL] webhook [It] "+test.failed)
			if !regexp.MustCompile(test.shows).Match(output) {
				t.Errorf("want %s in:\n%s", test.shows, output)
			}
		})
	}
}
