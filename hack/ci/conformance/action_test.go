package samples

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// gitHubAction contains the fields that the action uses.
type gitHubAction struct {
	Name, Description string
	Branding          map[string]string
	Inputs            map[string]struct{ Description, Default string }
	Runs              struct {
		Using string
		Steps []struct {
			Name, If, Shell, Run string
			Env                  map[string]string
		}
	}
}

// TestAction runs the steps of the action with a release from a local server, as a workflow for manifests, for
// policies and for suites that use envtest.
func TestAction(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: it runs a sample with the built program")
	}
	var action gitHubAction
	decode(t, "../action/action.yaml", &action)
	m := newMachine(t, "")
	releases := httptest.NewServer(http.FileServer(http.Dir(m.dir)))
	defer releases.Close()
	archive := "gatehouse_" + runtime.GOOS + "_" + runtime.GOARCH + ".tar.gz"
	m.must(t, `release=gatehouse-dev/gatehouse/releases/download/v0.1.0
mkdir -p $release policies
cd $release
tar -czf `+archive+` -C "$PROGRAMS" gatehouse
shasum -a 256 *.gz >checksums.txt`)
	if err := os.CopyFS(filepath.Join(m.dir, "policies"), os.DirFS("../../../suites/policy/examples/service-account-use")); err != nil {
		t.Fatal(err)
	}
	m.must(t, `echo '{apiVersion: v1, kind: ServiceAccount, metadata: {name: web, namespace: default}}' >cluster.yaml
echo '{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {serviceAccountName: web, containers: [{name: a, image: a}]}}' >pod.yaml
echo '{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: shop}}' >more.yaml`)
	inputs := map[string]string{"policies": "policies", "assets": "true", "manifests": "pod.yaml\nmore.yaml", "cluster": "cluster.yaml"}
	expressions := []string{"${{ github.server_url }}", releases.URL, "${{ inputs.version || github.action_ref }}", "v0.1.0"}
	for name, input := range action.Inputs {
		if inputs[name] == "" {
			inputs[name] = input.Default
		}
		expressions = append(expressions, "${{ inputs."+name+" }}", inputs[name])
	}
	m.env = append(m.env, "RUNNER_TEMP="+filepath.Join(m.dir, "temp"), "GITHUB_PATH="+filepath.Join(m.dir, "path"),
		"GITHUB_ENV="+filepath.Join(m.dir, "env"))
	for _, step := range action.Runs.Steps {
		if strings.Contains(step.If, "inputs.webhook") || strings.Contains(step.If, "inputs.crds") {
			continue
		}
		var env []string
		for name, value := range step.Env {
			value = strings.NewReplacer(expressions...).Replace(value)
			if strings.Contains(value, "${{") {
				t.Fatalf("%s: unknown expression in %s", step.Name, value)
			}
			env = append(env, name+"="+value)
		}
		m.must(t, `[ ! -e "$GITHUB_PATH" ] || PATH=$(cat "$GITHUB_PATH"):/usr/bin:/bin`+"\n"+step.Run, env...)
	}
	report := m.report(t, "gatehouse-reports/policies/report.json")
	if want := "passed: checked 3 of 3 cases"; report.Summary != want {
		t.Errorf("the report says %q, want %q", report.Summary, want)
	}
	report = m.report(t, "gatehouse-reports/manifests/report.json")
	if want := "passed: checked 2 of 2 objects"; report.Summary != want {
		t.Errorf("the report says %q, want %q", report.Summary, want)
	}
	if env := string(read(t, filepath.Join(m.dir, "env"))); !strings.Contains(env, "\nENVTEST_USE_ENV=true\n") {
		t.Errorf("the environment for later steps is\n%s", env)
	}
}
