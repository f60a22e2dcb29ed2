//go:build unix

package main

import (
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"io/fs"
	"net"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports/output"
)

// These tests give the commands files that a hostile pull request can contain.

const (
	// precious is in the files that a command must neither read nor change.
	precious       = "precious-token"
	preciousObject = "{apiVersion: v1, kind: ConfigMap, metadata: {name: " + precious + "}}\n"
)

// checkout is a Git work tree. The directory outside is beside it.
type checkout struct{ dir string }

// newCheckout creates a work tree with files. The content "-> TARGET" makes a link, and "fifo" a named pipe.
func newCheckout(t *testing.T, files map[string]string) checkout {
	t.Helper()
	c := checkout{filepath.Join(t.TempDir(), "checkout")}
	c.write(t, map[string]string{
		".git/object.yaml": preciousObject, "../outside/object.yaml": preciousObject, "../outside/text": precious + "\n",
		"../outside/empty": "",
	})
	c.write(t, files)
	return c
}

func (c checkout) write(t *testing.T, files map[string]string) {
	t.Helper()
	for name, content := range files {
		path := filepath.Join(c.dir, name)
		check(t, os.MkdirAll(filepath.Dir(path), 0o755))
		if target, isLink := strings.CutPrefix(content, "-> "); isLink {
			check(t, os.Symlink(strings.ReplaceAll(target, "$PWD", c.dir), path))
		} else if content == "fifo" {
			check(t, syscall.Mkfifo(path, 0o600))
		} else {
			check(t, os.WriteFile(path, []byte(content), 0o600))
		}
	}
}

func (c checkout) command(t *testing.T, line string) *exec.Cmd {
	t.Helper()
	executable, err := os.Executable()
	check(t, err)
	command := exec.CommandContext(t.Context(), executable, strings.Fields(line)...)
	command.Args[0], command.Dir = "gatehouse", c.dir // see TestMain
	return command
}

// expect runs a command line in the work tree. It checks the status and the output, and that the command has
// neither shown nor changed a file outside.
func (c checkout) expect(t *testing.T, line string, status int, texts ...string) {
	t.Helper()
	before := c.protected(t)
	command := c.command(t, line)
	output, _ := command.CombinedOutput() // the status says it, too
	if got := command.ProcessState.ExitCode(); got != status {
		t.Errorf("%s: exit status %d, want %d:\n%s", line, got, status, output)
	}
	expectTexts(t, line, string(output), texts...)
	if strings.Contains(string(output), precious) || strings.Contains(string(output), "goroutine ") {
		t.Errorf("%s shows a file outside, or a stack:\n%s", line, output)
	}
	if after := c.protected(t); after != before {
		t.Errorf("%s has changed the files outside from\n%s\nto\n%s", line, before, after)
	}
}

// protected returns the names and the contents of the files outside and in .git.
func (c checkout) protected(t *testing.T) string {
	t.Helper()
	var all strings.Builder
	for _, dir := range []string{"../outside", ".git"} {
		check(t, filepath.WalkDir(filepath.Join(c.dir, dir), func(path string, _ fs.DirEntry, err error) error {
			content, _ := os.ReadFile(path) // fails for directories
			fmt.Fprintf(&all, "%s: %.80q\n", path, content)
			return err
		}))
	}
	return all.String()
}

// listen returns the address of a port to which the test expects no connection.
func listen(t *testing.T) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	var connections atomic.Int32
	go func() { // ends with the listener
		for {
			connection, err := listener.Accept()
			if err != nil {
				return
			}
			connections.Add(1)
			_ = connection.Close()
		}
	}()
	t.Cleanup(func() {
		_ = listener.Close()
		if n := connections.Load(); n > 0 {
			t.Errorf("got %d connections to the address in a file", n)
		}
	})
	return listener.Addr().String()
}

func TestKustomizationRunsNothing(t *testing.T) {
	t.Parallel()
	c := newCheckout(t, map[string]string{"test.yaml": plainTable, "a.yaml": plainObject})
	remote := "file://" + c.dir + "/none.git?ref=--upload-pack=touch%20" + c.dir + "/../outside/mark%3B"
	c.write(t, map[string]string{
		"deploy/kustomization.yaml": fmt.Sprintf("resources: [%q]", remote),
		"gatehouse.yaml":            "{manifests: [deploy], url: 'https://127.0.0.1:9/'}",
	})
	for line, status := range map[string]int{
		"preflight deploy": exitEnvironment, "preflight --strict --cluster deploy a.yaml": exitNotConformant,
		"policy test --policies deploy test.yaml": exitUsage, "crd test --crds deploy test.yaml": exitUsage,
		"serve --load deploy": exitUsage, "webhook": exitUsage,
	} {
		c.expect(t, line, status, "deploy/kustomization.yaml", "it needs", remote,
			"kustomize build deploy | gatehouse preflight -")
	}
}

func TestKustomizationFetchesNothing(t *testing.T) {
	t.Parallel()
	url := "http://" + listen(t) + "/a/b"
	files, line, want := map[string]string{}, "preflight", []string{}
	for name, text := range map[string]string{
		"resources":    "resources: [%s.yaml]",
		"components":   "components: [%s.git]",
		"transformers": "transformers: [%s.yaml]",
		"patches":      "patches: [{path: %s.yaml}]",
		"generator":    "configMapGenerator: [{name: a, files: [%s.yaml]}]",
		"openapi":      "openapi: {path: %s.json}",
		"inline":       `transformers: ["apiVersion: builtin\nkind: PatchTransformer\nmetadata: {name: a}\npath: %s.yaml"]`,
	} {
		files["deploy/"+name+"/kustomization.yaml"] = fmt.Sprintf(text, url)
		line += " deploy/" + name
		want = append(want, fmt.Sprintf("%s/kustomization.yaml it needs \"%s", name, url))
	}
	newCheckout(t, files).expect(t, line, exitEnvironment, want...)
}

// TestKustomizeCrashes also checks that a build does not affect the next one in the same process.
func TestKustomizeCrashes(t *testing.T) {
	t.Parallel()
	c := newCheckout(t, map[string]string{
		"a.yaml":                    plainObject,
		"1-open/kustomization.yaml": "{resources: [../a.yaml], openapi: {path: schema.json}, patches: [{path: ../a.yaml}]}",
		"1-open/schema.json":        "{ nonsense",
		"2-good/kustomization.yaml": "{resources: [../a.yaml], patches: [{path: ../a.yaml}]}",
		"3-null/kustomization.yaml": "{resources: [../a.yaml], replacements: [{source: {kind: ConfigMap}, targets: [null]}]}",
	})
	c.expect(t, "preflight 1-open 2-good 3-null", exitNotConformant, "1-open/kustomization.yaml: kustomize crashed",
		"3-null/kustomization.yaml: kustomize crashed", "failed: 2 failures, 1 warning; checked 1 of 1 object")
}

func TestTablesCallOnlyTheirOwnWebhooks(t *testing.T) { checkWebhooksOfTables(t, "fakeapi") }

func TestTablesCallOnlyTheirOwnWebhooksOnEnvtest(t *testing.T) {
	if os.Getenv("KUBEBUILDER_ASSETS") == "" {
		t.Skip("KUBEBUILDER_ASSETS is not set")
	}
	checkWebhooksOfTables(t, "envtest")
}

func checkWebhooksOfTables(t *testing.T, target string) {
	t.Parallel()
	const configuration = `{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration,
    metadata: {name: %s}, webhooks: [{name: %[1]s.example.com, clientConfig: %s, failurePolicy: %s, sideEffects: None,
    admissionReviewVersions: [v1], rules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [configmaps]}]}]}`
	url := "https://" + listen(t) + "/"
	c := newCheckout(t, map[string]string{
		"policy.yaml": plainPolicy, "beside.yaml": fmt.Sprintf(configuration, "beside", "{url: '"+url+"'}", "Fail"),
		"test.yaml": fmt.Sprintf(`cases:
- {name: beside, create: &object %[1]s}
- name: setup
  setup: [%[2]s]
  create: *object
- name: own
  webhooks: {own: {answer: [{status: {message: from our server}}]}}
  setup: [%[3]s]
  create: *object
  expect: {denied: from our server, calls: [own]}
- name: redirect
  webhooks: {own: {answer: [{http: {code: 307, headers: {Location: "%[4]s"}}}]}}
  setup: [%[3]s]
  create: *object
  expect: {error: {code: 500}, calls: [own]}
- name: node
  setup: [{apiVersion: v1, kind: Node, metadata: {name: a}, status: {addresses: [{type: Hostname, address: a.invalid}]}}]
  connect: {apiVersion: v1, kind: Node, metadata: {name: a}}
  subresource: proxy
  expect: {error: {code: 500, message: no preferred addresses}}
- name: conversion
  setup:
  - apiVersion: apiextensions.k8s.io/v1
    kind: CustomResourceDefinition
    metadata: {name: things.example.com}
    spec:
      group: example.com
      scope: Namespaced
      names: {plural: things, kind: Thing}
      conversion: {strategy: Webhook, webhook: {clientConfig: {url: "%[4]s"}, conversionReviewVersions: [v1]}}
      versions:
      - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}
      - {name: v2, served: true, storage: false, schema: {openAPIV3Schema: {type: object}}}
  create: {apiVersion: example.com/v2, kind: Thing, metadata: {name: a}}
  expect: {error: {code: 500, message: conversion webhook}}
`, strings.TrimSpace(plainObject), fmt.Sprintf(configuration, "setup", "{url: '"+url+"'}", "Ignore"),
			fmt.Sprintf(configuration, "own", `"${webhook.own}"`, "Fail"), url),
	})
	c.expect(t, "policy test . --target "+target, exitPartial, "NOT CHECKED", "beside", "does not call it")
}

func TestPathsStayInTheWorkTree(t *testing.T) {
	skipIfShort(t, "it makes many whole runs")
	t.Parallel()
	const outside, inGit = "leads out of the Git work tree", "leads into a directory .git"
	const image, initImage = "webhook --image --manifests dir", "webhook init --image --manifests dir"
	table := func(text string) map[string]string {
		return map[string]string{"dir/policy.yaml": plainPolicy, "dir/test.yaml": text}
	}
	for name, test := range map[string]struct {
		files map[string]string
		lines []string
		want  string
	}{
		"link to a file": {
			map[string]string{"dir/a.yaml": "-> ../../outside/object.yaml"},
			[]string{"preflight dir", "policy test dir", "crd test dir", image, initImage}, outside,
		},
		"link instead of the named directory": {
			map[string]string{"dir": "-> ../outside"},
			[]string{"preflight dir", "preflight dir/object.yaml", "policy test dir", "crd test dir", image},
			outside,
		},
		"link into .git": {map[string]string{"dir/a.yaml": "-> ../.git/object.yaml"}, []string{"preflight dir"}, inGit},
		"link as a kustomization": {
			map[string]string{"dir/kustomization.yaml": "-> ../../outside/text"}, []string{"preflight dir"}, outside,
		},
		"resource": {
			map[string]string{"dir/kustomization.yaml": "resources: [../../outside/object.yaml]"},
			[]string{"preflight dir"}, outside,
		},
		"generator": {
			map[string]string{"dir/kustomization.yaml": "configMapGenerator: [{name: a, files: [../.git/object.yaml]}]"},
			[]string{"preflight dir", image}, inGit,
		},
		"variables": {
			map[string]string{
				"dir/kustomization.yaml": "configMapGenerator: [{name: a, files: [/proc/self/environ]}]",
				"gatehouse.yaml":         "{manifests: [dir], run: {image: true}}",
			},
			[]string{image, initImage, "webhook", "webhook --config ."}, outside,
		},
		"create":    {table("cases: [{create: ../../outside/object.yaml}]"), []string{"policy test dir"}, outside},
		"manifests": {table("manifests: [../.git]\n" + plainTable), []string{"policy test dir"}, inGit},
		"pipe": {
			map[string]string{"dir/a.yaml": "fifo"}, []string{"preflight dir", "policy test dir", "serve --load dir"},
			"dir/a.yaml: not a regular file",
		},
		"output directory": {
			map[string]string{"a.yaml": plainObject, "out": "-> ../outside", "baseline": "-> ../outside/empty"},
			[]string{
				"preflight a.yaml --out out", "preflight a.yaml --out out/manifests", "preflight a.yaml --write out",
				"preflight a.yaml --baseline baseline --write-baseline", "preflight a.yaml --baseline baseline",
				"conformance --baseline baseline",
			}, outside,
		},
		"own formats": {
			map[string]string{"a.yaml": plainObject, "file": "-> ../outside/text"},
			[]string{
				"webhook --config file", "report --from file",
			}, "gatehouse: file:",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCheckout(t, test.files)
			for _, line := range test.lines {
				c.expect(t, line, exitUsage, test.want)
			}
		})
	}
}

// TestUnreadPathsAreReported has paths that do not end the run, because the rest can be checked.
func TestUnreadPathsAreReported(t *testing.T) {
	t.Parallel()
	c := newCheckout(t, map[string]string{
		"dir/policy.yaml": plainPolicy, "dir/test.yaml": plainTable, "dir/more": "-> $PWD/../outside",
		"built/kustomization.yaml": "resources: [a]", "built/a": "fifo",
	})
	for _, line := range []string{"preflight dir", "policy test dir"} {
		c.expect(t, line, exitPartial, "NOT CHECKED file dir/more", "leads out of the Git work tree", "partial: ")
	}
	c.expect(t, "preflight built", exitNotConformant, "not a regular file")
}

// TestLongPaths uses a link whose path is too long for the system calls that would show its target.
func TestLongPaths(t *testing.T) {
	t.Parallel()
	c := newCheckout(t, nil)
	root, err := os.OpenRoot(c.dir)
	check(t, err)
	defer root.Close()
	deep, link := strings.Repeat(strings.Repeat("d", 240)+"/", 16), strings.Repeat("l", 240)
	check(t, root.MkdirAll("dir/"+deep, 0o755))
	check(t, root.Symlink(strings.Repeat("../", 17)+".git/object.yaml", "dir/"+deep+link))
	if err := root.Symlink(deep, "dir/short"); err != nil {
		t.Skipf("this system has a lower limit for links: %v", err)
	}
	c.write(t, map[string]string{"dir/kustomization.yaml": "resources: [short/" + link + "]"})
	c.expect(t, "preflight --explain dir", exitNotConformant, "file name too long")
}

func TestLinksInsideAreFollowed(t *testing.T) {
	t.Parallel()
	object := func(name string) string { return "{apiVersion: v1, kind: ConfigMap, metadata: {name: " + name + "}}" }
	c := newCheckout(t, map[string]string{
		"shared/1.yaml": object("one"), "shared/2.yaml": object("two"), "shared/dir/3.yaml": object("three"),
		"shared/4.yaml": object("four"), "../named/5.yaml": object("five"),
		"deploy": "-> real", "real/1.yaml": "-> ../shared/1.yaml", "real/2.yaml": "-> $PWD/shared/2.yaml",
		"real/dir": "-> ../shared/dir", "real/loop": "-> .",
		"real/built/kustomization.yaml": "resources: [../../shared/4.yaml]",
	})
	c.expect(t, "preflight deploy deploy/built ../named", 0, "checked 5 of 5 objects")
}

func TestLinksBelowOutputsAreReplaced(t *testing.T) {
	t.Parallel()
	c := newCheckout(t, map[string]string{
		"a.yaml": plainObject, "out/report.md": "-> ../../outside/text", "out/report.json": "fifo",
		"out/failures": "-> ../../outside", "written/objects.yaml": "-> ../../outside/text",
	})
	c.expect(t, "preflight --out out --write written a.yaml", 0)
	expectTexts(t, "objects.yaml", readFile(t, filepath.Join(c.dir, "written/objects.yaml")), "kind: ConfigMap")
	fixtures, err := filepath.Rel(c.dir, writeFixtures(t, "- {name: one, set: {want: wrong}}\n")) // without spaces
	check(t, err)
	c.expect(t, "conformance --out out --builtin "+fixtures, exitNotConformant, "saved in: out/failures/")
}

// TestErrorsShowNoSecret checks that errors about Secrets with typos do not show their values.
func TestErrorsShowNoSecret(t *testing.T) {
	t.Parallel()
	files, dirs := map[string]string{"policy.yaml": plainPolicy}, ""
	for i, typo := range []string{
		"\n  a: *%[1]s", "\n  a: {%[1]s}", "\n  a: [%[1]s]", "\n  a: {{%[1]s}}", "\n  a: [{b: %[1]s}]",
		"\n  a: !!int %[1]s", "\n  a: '%[1]s", "\n  a: b: %[1]s", "\n  a:%[1]s", "\n  - a: %[1]s",
		" {a:%[1]s}", " {null: %[1]s}", "\n\ta: %[1]s", "\n  a: {%[1]s: {%[1]s}}", "\n  a:%[1]s: b",
	} {
		for _, field := range []string{"data", "stringData"} {
			name := fmt.Sprint(strings.ToLower(field), i)
			files["plain/"+name+".yaml"] = "apiVersion: v1\nkind: Secret\nmetadata: {name: " + name + "}\n" + field + ":" +
				fmt.Sprintf(typo, precious) + "\n"
			files[name+"/kustomization.yaml"] = "resources: [../plain/" + name + ".yaml]"
			dirs += " " + name
		}
	}
	files["plain/indented.yaml"] = "{apiVersion: v1, kind: Secret, metadata: {name: a, labels: {data: {a: " +
		precious + "}}}}"
	files["test.yaml"] = "cases: [{create: plain/data1.yaml}, {create: plain/data4.yaml}, {create: plain/data10.yaml}]"
	c := newCheckout(t, files)
	for _, line := range []string{
		"preflight plain", "preflight --apply server-side plain", "preflight" + dirs, "policy test plain",
		"policy test policy.yaml test.yaml",
	} {
		c.expect(t, line+" --all --out out", exitNotConformant)
		if strings.Contains(readFiles(t, filepath.Join(c.dir, "out")), precious) {
			t.Errorf("%s: a report has the value", line)
		}
	}
}

// TestMisplacedValuesAreRedacted has values of Secrets in other objects, and in the names of fields.
func TestMisplacedValuesAreRedacted(t *testing.T) {
	skipIfShort(t, "it makes many whole runs")
	t.Parallel()
	const (
		value   = precious + "="
		secret  = "{apiVersion: v1, kind: Secret, metadata: {name: a}, stringData: {a: " + value + "}}"
		invalid = `Invalid value: "[redacted]"`
		unknown = `unknown field "[redacted]"`
	)
	server := httptest.NewTLSServer(nil)
	t.Cleanup(server.Close)
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	webhook := "url: " + server.URL + "\nca: ca.crt\nmanifests: [webhook.yaml"
	encoded := base64.StdEncoding.EncodeToString([]byte(value))
	leak := regexp.MustCompile(precious + "|" + encoded)
	podWith := func(variable string) string {
		return "{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {containers: [{name: a, image: a, env: [{name: " +
			variable + "}]}]}}"
	}
	pod := podWith("V")
	c := newCheckout(t, map[string]string{
		"policy.yaml": plainPolicy, "test.yaml": plainTable, "webhook.yaml": colorsManifest, "secret.yaml": secret,
		"copy/a.yaml": secret + "\n---\n" + pod,
		"copy/kustomization.yaml": `resources: [a.yaml]
replacements:
- source: {kind: Secret, fieldPath: stringData.a}
  targets: [{select: {kind: Pod}, fieldPaths: [spec.containers.0.env.0.name]}]`,
		"pod.yaml": pod, "encoded.yaml": podWith(encoded + "="), "changed.yaml": podWith("V, value: " + value),
		"config.yaml":       "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {" + value + ": a}}",
		"bad-policy.yaml":   policyOf(value, `validations: [{expression: "true"}]`, "Deny"),
		"key.yaml":          "apiVersion: v1\nkind: Secret\nmetadata:\n  name: a\n  b:" + precious + ": x\nstrngData:\na:" + precious + ": x",
		"copy-test.yaml":    "cases: [{name: a, setup: [secret.yaml], create: " + podWith(value) + "}]",
		"key-test.yaml":     "cases: [{create: key.yaml}]",
		"copy-webhook.yaml": webhook + ", secret.yaml, config.yaml]",
		"ca.crt":            string(ca),
		"key-webhook.yaml":  webhook + "]\nsamples: [key.yaml]",
	})
	for line, want := range map[string]string{
		"preflight --explain copy":                                     invalid,
		"preflight secret.yaml encoded.yaml":                           invalid,
		"preflight secret.yaml config.yaml":                            invalid,
		"preflight --explain --from pod.yaml secret.yaml changed.yaml": `is added: "[redacted]"`,
		"preflight --explain key.yaml":                                 `unknown field "strngData"`,
		"preflight --apply server-side key.yaml":                       "field not declared",
		"policy test policy.yaml copy-test.yaml":                       invalid,
		"policy test policy.yaml key-test.yaml":                        unknown,
		"policy test bad-policy.yaml secret.yaml test.yaml":            `Unsupported value: "[redacted]"`,
		"webhook --config copy-webhook.yaml":                           invalid,
		"webhook --config key-webhook.yaml":                            unknown,
	} {
		out := t.TempDir()
		flags := " --all --out " + out + " --write-baseline --baseline " + out + "/baseline.yaml"
		output, _ := c.command(t, line+flags).CombinedOutput() // each has an error
		expectTexts(t, line, string(output), want)
		if found := leak.FindString(string(output) + readFiles(t, out)); found != "" {
			t.Errorf("%s shows the value: %s", line, found)
		}
	}
}

func TestReferencesShowNoSecret(t *testing.T) {
	t.Parallel()
	const value = `"a${` + precious + `}"`
	secret := func(value string) string {
		return "{apiVersion: v1, kind: Secret, metadata: {name: a}, stringData: {a: " + value + "}}"
	}
	for _, fields := range []string{
		"create: " + secret(value),
		"set: {unused: a}, create: " + secret(value),
		"set: {a: " + value + "}, create: " + secret(`"${a}"`),
		"patch: secret.yaml, merge: {data: {a: " + value + "}}",
		"patch: secret.yaml, json: [{op: add, path: /data/a, value: " + value + "}]",
	} {
		c := newCheckout(t, map[string]string{
			"policy.yaml": plainPolicy, "secret.yaml": secret("V"), "test.yaml": "cases: [{name: a, " + fields + "}]",
		})
		c.expect(t, "policy test .", exitUsage, "test.yaml:1:", "write $${")
	}
}

func TestCommandsAreQuoted(t *testing.T) {
	t.Parallel()
	c := newCheckout(t, map[string]string{
		"$(a)/kustomization.yaml": "resources: ['https://example.com/a.yaml']", "b;/Chart.yaml": "", "b;/values.yaml": "",
	})
	c.expect(t, "preflight $(a) b;", exitEnvironment, "kustomize build '$(a)' |", "helm template 'b;'")
}

func TestOutputHasNoCommands(t *testing.T) {
	t.Parallel()
	const name = `name: "###[error]a ##vso[task.a]b \e[2J \x7f \x9b \u202e"`
	c := newCheckout(t, map[string]string{"a.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {" + name + "}}"})
	for _, format := range output.Outputs() {
		output, _ := c.command(t, "preflight a.yaml --output "+format).CombinedOutput() // the name is invalid
		expectTexts(t, format, string(output), "task.a")
		if found := regexp.MustCompile("##(vso)?\\[|[\x1b\x7f\u009b\u202e]").Find(output); found != nil {
			t.Errorf("--output %s has %q", format, found)
		}
	}
}

func TestTablesLackTheStepsOfFixtures(t *testing.T) {
	t.Parallel()
	newCheckout(t, map[string]string{"policy.yaml": plainPolicy, "test.yaml": `cases:
- {name: a, http: {path: /version}}
- {name: b, steps: [{staticFile: {directory: mutating-webhooks}}]}
- {name: c, steps: [{id: a, list: {apiVersion: v1, kind: Pod}}, {http: "${steps.a.object.data}"}]}
- {name: d, webhooks: {a: {answer: [{write: {}}]}}, list: {apiVersion: v1, kind: Pod}}
- {name: order, steps: [{restart: true, staticOrder: ByName}]}
`}).expect(t, "policy test .", exitUsage, "test.yaml:2:19: http is only for", "test.yaml:3:34: staticFile is only for",
		"staticOrder is only for",
		"test.yaml:4:72: http is only for", "test.yaml:5:45: write is only for")
}
