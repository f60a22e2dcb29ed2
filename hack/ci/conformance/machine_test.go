package samples

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/gatehouse-dev/gatehouse/reports"
)

func read(t *testing.T, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// decode decodes a file with yaml tags, as programs other than Kubernetes use.
func decode(t *testing.T, name string, out any) {
	t.Helper()
	d := yaml.NewDecoder(bytes.NewReader(read(t, name)))
	d.KnownFields(true)
	if err := d.Decode(out); err != nil {
		t.Fatalf("%s: %v", name, err)
	}
}

// machine runs the shell parts of the samples with fake programs: gatehouse runs a few small tables;
// curl downloads a release with that gatehouse; kubectl knows one completed Job.
type machine struct {
	dir string // the working directory of the shell parts
	env []string
}

// release is the version of Gatehouse that all samples use.
const release = "v0.2.0"

// The fake programs. The arguments of `gatehouse conformance` are appended to $CALLS. In a pod, it
// runs on fakeapi instead of the cluster.
var programs = map[string]string{
	"gatehouse": `#!/bin/sh
if [ "$1" != conformance ]; then exec "$REAL" "$@"; fi
echo "$@" >>"$CALLS"
shift
[ -z "$POD_IP" ] || for arg do
  shift
  case $skip$arg in
  --target|--webhook-address) skip=next: ;;
  next:*) skip= ;;
  *) set -- "$@" "$arg" ;;
  esac
done
exec "$REAL" conformance --builtin "$TABLES" --procs 1 "$@"
`,
	"curl": `#!/bin/sh
from=https://github.com/gatehouse-dev/gatehouse/releases/download/` + release + `
archive() { tar -cf - -C "$PROGRAMS" gatehouse | gzip -n; }
case "$*" in
"-fsSL $from/gatehouse_linux_amd64.tar.gz") archive ;;
*" --remote-name-all $from/gatehouse_` + runtime.GOOS + "_" + runtime.GOARCH + `.tar.gz $from/checksums.txt")
  shift $(($# - 2))
  archive >"${1##*/}" && shasum -a 256 "${1##*/}" >checksums.txt ;;
*) echo "curl $*: unexpected arguments" >&2; exit 22 ;;
esac
`,
	// It stands for the user's commands. Shards share the server, because they need the same URL.
	"start-my-server": `#!/bin/sh
[ ! -s "$1" ] || exit 0
"$REAL" serve --kubeconfig-out "$1" &
echo $! >server.pid
until [ -s "$1" ]; do kill -0 $! || exit; sleep 0.01; done
`,
	"kubectl": `#!/bin/sh
[ "$1 $2" = "--namespace gatehouse" ] || exit 1
shift 2
case "$1 $2" in
"get job") echo "$STATE" ;;
"get pods") cd "$LOGS" && echo * ;;
"logs "*) cat "$LOGS/$2" ;;
*) exit 1 ;;
esac
`,
}

// tables writes the cases that a machine runs. Cases whose names start with "wrong" fail.
func tables(t *testing.T, names ...string) string {
	t.Helper()
	dir := t.TempDir()
	var rows strings.Builder
	for _, name := range names {
		want := "y"
		if strings.HasPrefix(name, "wrong") {
			want = "z"
		}
		fmt.Fprintf(&rows, "- {name: %s, set: {want: %q}}\n", name, want)
	}
	for name, text := range map[string]string{
		"behaviors.yaml": `
areas: [{id: objects, title: Objects, description: What is written can be read.}]
behaviors:
- {id: demo.read, area: objects, statement: What is written can be read., level: must, kind: documented, sources: [none], api: [v1]}
`,
		"objects/read.yaml": `title: What is written can be read
behaviors: [demo.read]
steps:
- create: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {x: "y"}}
  expect: {object: {data: {x: "${want}"}}}
cases:
` + rows.String(),
	} {
		if err := errors.Join(os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755),
			os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// real is the path of the real gatehouse, and fakes is the directory of the fake programs.
var real, fakes string

func TestMain(m *testing.M) {
	flag.Parse()
	if testing.Short() { // no quick test needs the program
		os.Exit(m.Run())
	}
	if err := preparePrograms(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	defer os.RemoveAll(fakes)
	m.Run()
}

// preparePrograms builds gatehouse and writes the fake programs. It runs before the tests: a program
// that is written while a parallel test starts a process can fail with "text file busy".
func preparePrograms() (err error) {
	build := exec.Command("make", "build") // does nothing if the binary is up to date
	build.Dir = "../../.."
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("make build: %w\n%s", err, out)
	}
	if real, err = filepath.Abs("../../../bin/gatehouse"); err != nil {
		return err
	}
	if fakes, err = os.MkdirTemp("", "samples"); err != nil {
		return err
	}
	for name, text := range programs {
		if err := os.WriteFile(filepath.Join(fakes, name), []byte(text), 0o755); err != nil {
			return err
		}
	}
	return nil
}

func newMachine(t *testing.T, tables string, env ...string) *machine {
	t.Helper()
	m := &machine{dir: t.TempDir()}
	m.env = append(os.Environ(), "PATH="+fakes+":"+os.Getenv("PATH"), "PROGRAMS="+fakes, "REAL="+real, "TABLES="+tables,
		"CALLS="+filepath.Join(m.dir, "calls"), "POD_IP=")
	m.env = append(m.env, env...)
	return m
}

// webhookTable has one case, which runs only if the server can call a test webhook.
const webhookTable = `title: A webhook is called
behaviors: [demo.read]
webhooks: {hook: {}}
setup:
- apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingWebhookConfiguration
  metadata: {name: "${case}"}
  webhooks:
  - name: hook.example.com
    clientConfig: ${webhook.hook}
    sideEffects: None
    admissionReviewVersions: [v1]
    namespaceSelector: ${thisNamespace}
    rules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [configmaps]}]
steps:
- create: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}
  expect: {calls: [hook]}
cases: [{name: called}]
`

// newServerMachine returns a machine with the repository of somebody who writes an API server.
// Besides the named cases, it has one with a webhook.
func newServerMachine(t *testing.T, names ...string) *machine {
	t.Helper()
	dir := tables(t, names...)
	m := newMachine(t, dir)
	if err := errors.Join(
		os.WriteFile(filepath.Join(dir, "objects/webhook.yaml"), []byte(webhookTable), 0o600),
		os.WriteFile(filepath.Join(m.dir, "baseline.yaml"), []byte("[]"), 0o600),
		os.Symlink(filepath.Join(fakes, "start-my-server"), filepath.Join(m.dir, "start-my-server")),
	); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		stop := exec.Command("sh", "-c", "kill $(cat server.pid)")
		stop.Dir = m.dir
		if out, err := stop.CombinedOutput(); err != nil {
			t.Errorf("stop the server: %v\n%s", err, out)
		}
	})
	return m
}

// checkRun checks that a report is of the server that start-my-server has started, and that
// the run got the baseline.
func (m *machine) checkRun(t *testing.T, name string) {
	t.Helper()
	target := m.report(t, name).Target
	kubeconfig := read(t, filepath.Join(m.dir, "kubeconfig"))
	if !bytes.Contains(kubeconfig, []byte("server: "+target.Server+"\n")) {
		t.Errorf("%s is of %s %q, want the server in the kubeconfig", name, target.Name, target.Server)
	}
	if got, want := m.calls(t), "--baseline baseline.yaml"; !strings.Contains(got, want) {
		t.Errorf("the suite got the arguments %s, want %s among them", got, want)
	}
}

// run runs a script as CI systems do and returns its exit status and output.
func (m *machine) run(t *testing.T, script string, env ...string) (status int, output string) {
	t.Helper()
	command := exec.CommandContext(t.Context(), "bash", "-ec", script)
	command.Dir, command.Env = m.dir, append(slices.Clone(m.env), env...)
	out, err := command.CombinedOutput()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return command.ProcessState.ExitCode(), string(out)
}

// must runs a script that has to succeed, and returns its output.
func (m *machine) must(t *testing.T, script string, env ...string) string {
	t.Helper()
	status, out := m.run(t, script, env...)
	if status != 0 {
		t.Fatalf("exit status %d of\n%s\n%s", status, script, out)
	}
	return out
}

// calls returns the arguments of each call of gatehouse conformance, one call in each line.
func (m *machine) calls(t *testing.T) string {
	t.Helper()
	return m.must(t, `cat "$CALLS"`)
}

// report reads a report on the machine.
func (m *machine) report(t *testing.T, name string) reports.Report {
	t.Helper()
	name = filepath.Join(m.dir, name)
	r, err := reports.ReadJSON(name, read(t, name))
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// checkWhole checks that a report is of a whole run with this number of cases, and that there is a
// JUnit file next to it.
func (m *machine) checkWhole(t *testing.T, name string, cases, failed int) {
	t.Helper()
	r := m.report(t, name)
	if c := r.Conformance.Total.CaseCounts; c.Executed() != cases || c.Fail != failed || r.Selection.Partial() {
		t.Errorf("%s: %+v of %q, want %d cases and %d failed", name, c, r.Selection, cases, failed)
	}
	if junit := read(t, filepath.Join(m.dir, filepath.Dir(name), "junit.xml")); !bytes.Contains(junit,
		[]byte("<testsuites")) {
		t.Errorf("junit.xml is %s", junit)
	}
}
