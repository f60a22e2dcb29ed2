package samples

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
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
			Name, ID, If, Shell, Run string
			Env                      map[string]string
		}
	}
}

// withGitHubPath begins the script of a step. It finds only a gatehouse that an earlier step has
// installed.
const withGitHubPath = `[ ! -e path ] || PATH=$(cat path):$PATH
[ "$(command -v gatehouse)" != "$PROGRAMS/gatehouse" ] || gatehouse() { echo "gatehouse is not installed"; exit 127; }
`

// runAction runs the steps of the action as GitHub does. It returns the first exit status that is
// not 0, and the output of all steps.
func (m *machine) runAction(t *testing.T, inputs map[string]string) (status int, output string) {
	t.Helper()
	var action gitHubAction
	decode(t, "../action/action.yaml", &action)
	values := map[string]string{}
	for name, input := range action.Inputs {
		value, isGiven := inputs[name]
		if !isGiven { // the runner keeps an empty value
			value = input.Default
		}
		values["inputs."+name] = value
	}
	expression := regexp.MustCompile(`^\$\{\{ (.*) \}\}(.*)`)
	for _, step := range action.Runs.Steps {
		isStopped := status != 0 && !strings.Contains(step.If, "!cancelled()")
		if isStopped || !isTrue(step.If, values) {
			continue
		}
		if strings.Contains(step.Run, "${{") {
			t.Errorf("%s: the script has an expression, which the shell would run as code: use env", step.Name)
		}
		env := []string{"RUNNER_TEMP=" + m.dir + "/temp", "GITHUB_PATH=" + m.dir + "/path", "GITHUB_ENV=" + m.dir + "/env"}
		for name, text := range step.Env {
			parts := expression.FindStringSubmatch(text)
			value, isKnown := values[parts[1]]
			if !isKnown {
				t.Fatalf("%s: unknown expression in %s", step.Name, text)
			}
			env = append(env, name+"="+value+parts[2])
		}
		stepStatus, stepOutput := m.run(t, withGitHubPath+step.Run, env...)
		if stepStatus == 0 {
			values["steps."+step.ID+".outcome"] = "success"
		}
		status, output = cmp.Or(status, stepStatus), output+stepOutput
	}
	return status, output
}

// isTrue reports whether the condition of a step holds, in a job that is not canceled.
func isTrue(condition string, values map[string]string) bool {
	for term := range strings.SplitSeq(strings.Trim(condition, "${} "), " && ") {
		if term == "" || term == "!cancelled()" {
			continue
		}
		name, want, isComparison := strings.Cut(term, " == ")
		if values[name] == "" || (isComparison && "'"+values[name]+"'" != want) {
			return false
		}
	}
	return true
}

// TestAction runs the action for manifests, for policies and for suites that use envtest.
func TestAction(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: it runs a sample with the built program")
	}
	t.Parallel()
	m := newMachine(t, "")
	if err := os.CopyFS(filepath.Join(m.dir, "policies"), os.DirFS("../../../suites/policy/examples/service-account-use")); err != nil {
		t.Fatal(err)
	}
	m.must(t, `echo '{apiVersion: v1, kind: ServiceAccount, metadata: {name: web, namespace: default}}' >cluster.yaml
echo '{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {serviceAccountName: web, containers: [{name: a, image: a}]}}' >pod.yaml
echo '{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: shop}}' >more.yaml`)
	inputs := map[string]string{"policies": "policies", "assets": "true", "manifests": "pod.yaml\nmore.yaml", "cluster": "cluster.yaml"}
	if status, out := m.runAction(t, inputs); status != 0 {
		t.Fatalf("exit status %d\n%s", status, out)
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

func TestActionInputs(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: it runs a sample with the built program")
	}
	t.Parallel()
	// The pod gets a warning, because it has a variable twice.
	const files = `echo '{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {containers: [{name: a, image: a, env: [{name: A}, {name: A}]}]}}' >pod.yaml
echo '- key: preflight.warnings Pod default/a spec.containers[0].env[1]' >'my baseline.yaml'
echo '{manifests: [pod.yaml], run: {command: ["true"]}}' >gatehouse.yaml`
	type inputs = map[string]string
	for name, test := range map[string]struct {
		inputs inputs
		status int
		want   string
	}{
		"not strict": {inputs{"manifests": "pod.yaml", "strict": "false"}, 0, "passed: 1 warning"},
		"strict":     {inputs{"manifests": "pod.yaml", "strict": "true"}, 1, "failed: 1 warning"},
		"baseline": {
			inputs{"manifests": "pod.yaml", "strict": "true", "baseline": "my baseline.yaml"},
			0, "1 accepted by the baseline",
		},
		"version without v": {inputs{"version": "0.1.0"}, 2, `version: got "0.1.0", want a release`},
		"latest version":    {inputs{"version": "latest"}, 2, `version: got "latest", want a release`},
		"empty mirror":      {inputs{"releases": ""}, 2, `releases: got "", want the address`},
		// The error of the fake curl shows the address.
		"mirror": {
			inputs{"version": "v1.2.3", "releases": "https://mirror.example.com/"},
			22, " https://mirror.example.com/v1.2.3/checksums.txt",
		},
		// The error for an invalid value shows that the other commands get the flag.
		"strict for webhook":    {inputs{"webhook": ".", "strict": "x"}, 2, `"x" for "--strict"`},
		"strict for policies":   {inputs{"policies": ".", "strict": "x"}, 2, `"x" for "--strict"`},
		"strict for crds":       {inputs{"crds": ".", "strict": "x"}, 2, `"x" for "--strict"`},
		"baseline for webhook":  {inputs{"webhook": ".", "baseline": "x"}, 2, "read the baseline"},
		"baseline for policies": {inputs{"policies": ".", "baseline": "x"}, 2, "read the baseline"},
		"baseline for crds":     {inputs{"crds": ".", "baseline": "x"}, 2, "read the baseline"},
		"baseline for several checks": {
			inputs{"manifests": "pod.yaml", "crds": ".", "strict": "true", "baseline": "my baseline.yaml"},
			2, "found no tests", // that is the second check, so the first one has passed
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t, "")
			m.must(t, files)
			status, out := m.runAction(t, test.inputs)
			beforeUsage, _, _ := strings.Cut(out, "Run 'gatehouse ")
			lines := strings.Split(strings.TrimSpace(beforeUsage), "\n")
			lastLine := lines[len(lines)-1]
			if status != test.status || !strings.Contains(lastLine, test.want) {
				t.Errorf("exit status %d, want %d and %q at the end\n%s", status, test.status, test.want, out)
			}
		})
	}
}
