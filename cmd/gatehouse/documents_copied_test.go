package main

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/onsi/gomega"
)

// This file tests the files and the commands that a reader copies from a page into a project.
// TestDocuments runs the console blocks beside the examples, where a block can depend on a file that the
// reader does not have.

// pageWalk is what a reader does with the blocks of a page, beginning in an empty directory.
type pageWalk struct {
	name, page string
	// needs are the programs that the steps run, besides gatehouse.
	needs []string
	steps []walkStep
}

// walkStep saves a block as a file, runs a block, or runs a command. The commands can use the
// variables SUITES and COPIED to get the files that the reader already has.
type walkStep struct {
	// block is a text that only one block of the page contains. Without file, the block is run.
	block, file string
	command     string
	// server is a command that serves at serverPort until the walk ends.
	server string
	status int
	want   string // in the output
}

// serverPort is the port that the pages use for a webhook at a URL. A walk replaces it by a free one.
const serverPort = "8443"

const (
	webhookGuide    = "docs/webhook.md"
	tablesPage      = "docs/reference/tables.md"
	programsPage    = "docs/reference/programs.md"
	kubebuilderPage = "docs/kubebuilder.md"
	chartsPage      = "docs/charts.md"
	policyPage      = "docs/experimental.md"
)

func walks() []pageWalk {
	python := []string{"python3"}
	copyExample := walkStep{command: `cp "$SUITES"/webhook/example/{manifests.yaml,webhook.py,large.yaml,too-many.yaml} .`}
	copyOperator := walkStep{command: `cp -R "$COPIED"/operator/. .`}
	saveFirstTable := walkStep{block: "name: label-changed", file: "test.yaml"}
	const runCases = "gatehouse webhook --inputs 0 --tests test.yaml "

	// tableWalk runs one table against webhooks that do what it expects.
	tableWalk := func(name, page, block string, cases int) pageWalk {
		return pageWalk{name, page, python, []walkStep{
			copyOperator, {command: `cp -R "$COPIED"/objects/. .`}, {block: block, file: "test.yaml"},
			{
				command: runCases + "--focus ^test/ --manifests config/default --manifests webhooks.yaml -- bin/manager",
				want:    fmt.Sprintf("passed: checked %d of %[1]d case", cases),
			},
		}}
	}
	// chartWalk only shows that a table is valid. Its cases fail, because another webhook gets them.
	chartWalk := func(name string, steps ...walkStep) pageWalk {
		run := walkStep{command: runCases + "--manifests manifests.yaml -- python3 webhook.py", status: 1, want: "failed: "}
		return pageWalk{name, chartsPage, python, slices.Concat([]walkStep{copyExample}, steps, []walkStep{run})}
	}

	return []pageWalk{
		{"first table", webhookGuide, python, []walkStep{
			copyExample, saveFirstTable,
			{command: runCases + "--manifests manifests.yaml -- python3 webhook.py", want: "passed: checked 3 of 3 cases"},
		}},
		{"URL", webhookGuide, []string{"python3", "openssl"}, []walkStep{
			copyExample, saveFirstTable, {block: "openssl req"},
			{block: "kind: ValidatingWebhookConfiguration", file: "webhook.yaml"},
			{server: "env CERTS=. PORT=" + serverPort + " python3 webhook.py"},
			{block: "--ca tls.crt", status: 1, want: "FAIL contract.answers"}, // the bug of the example
		}},
		tableWalk("mutation", webhookGuide, "injection: enabled", 1),
		tableWalk("requests", tablesPage, "name: label-removed", 5),
		tableWalk("expectations", tablesPage, "name: negative-size", 4),
		tableWalk("steps", tablesPage, "name: default-account", 3),
		{"steps for a policy", tablesPage, nil, []walkStep{
			{command: `cp "$SUITES"/policy/examples/service-account-use/policy.yaml .`},
			{block: "name: default-account", file: "test.yaml"},
			{command: "gatehouse policy test .", want: "passed: checked 3 of 3 cases"},
		}},
		{"gatehouse.yaml", programsPage, python, []walkStep{
			copyOperator, {block: "samples: [config/samples]", file: "gatehouse.yaml"},
			{command: "mkdir -p test/admission/allowed && cp config/samples/* test/admission/allowed"},
			{command: "gatehouse webhook --inputs 0 --focus allowed/", want: "passed: checked 1 of 1 case"},
		}},
		{"troubleshooting", "docs/troubleshooting.md", python, []walkStep{
			copyExample, {block: "ready: {timeout", file: "gatehouse.yaml"},
			{command: `cp "$SUITES"/webhook/example/test.yaml . && ` + runCases, want: "passed: checked 3 of 3 cases"},
		}},
		{"kubebuilder", kubebuilderPage, python, []walkStep{
			copyOperator, {block: "webhook init --manifests"},
			{command: "cp config/samples/backup.yaml test/admission"},
			{block: "name: source-is-immutable", file: "test/admission/cases.yaml"},
			{block: "--out out", want: "passed: "},
			{block: "--write-baseline", want: "passed: "},
			{block: "--inputs 0 --strict", want: "passed: "},
			{command: `cp -R "$COPIED"/v1.4 test/admission`},
			{block: "raw: v1.4/nightly.yaml", file: "test/admission/upgrade.yaml"},
			{block: "init --update"}, // it fails if a case in the directory fails
		}},
		{"README", "README.md", python, []walkStep{
			copyOperator, {block: "webhook init --manifests", want: "passed: "},
		}},
		chartWalk("cert-manager", walkStep{block: "kind: CertificateRequest", file: "test.yaml"}),
		chartWalk("Gatekeeper", walkStep{block: "kind: ConstraintTemplate", file: "test.yaml"}),
		chartWalk("Kyverno",
			walkStep{block: "kind: ClusterPolicy", file: "test.yaml"},
			walkStep{block: "kind: GlobalContextEntry", file: "more.yaml"},
			walkStep{block: "gap undecided", file: "baseline.yaml"},
			walkStep{
				command: "cat more.yaml >>test.yaml && " + runCases +
					"--manifests manifests.yaml --baseline baseline.yaml -- python3 webhook.py",
				status: 1, want: "test/exception",
			}),
		{"baseline", "docs/results.md", python, []walkStep{
			copyExample, {block: "origin: [gatehouse webhook", file: "baseline.yaml"},
			{command: `cp "$SUITES"/webhook/example/test.yaml .`},
			{
				command: runCases + "--manifests manifests.yaml --baseline baseline.yaml -- python3 webhook.py",
				want:    "passed: checked 3 of 3 cases",
			},
		}},
		{"first policy", policyPage, nil, []walkStep{
			{command: `cp "$SUITES"/policy/examples/first-test/{policy,good,bad}.yaml .`},
			{block: "create: bad.yaml", file: "test.yaml"},
			{command: "gatehouse policy test .", want: "passed: checked 2 of 2 cases"},
		}},
		{"params", policyPage, nil, []walkStep{
			{command: `git init -q && mkdir examples && cp -R "$SUITES"/policy/examples/replica-limits examples`},
			{block: "name: generous", file: "params/test.yaml"},
			{command: "gatehouse policy test params", want: "passed: checked 2 of 2 cases"},
		}},
		{"CRD", policyPage, nil, []walkStep{
			{command: `cp -R "$SUITES"/policy/crd-example/{crd.yaml,valid} .`},
			{block: "name: smaller", file: "test.yaml"},
			{command: "gatehouse crd test --focus ^test/ .", want: "passed: checked 3 of 3 cases"},
		}},
	}
}

// blockWith returns the only block of a page that contains a text, and that is not output.
func blockWith(t *testing.T, page, text string) block {
	t.Helper()
	found := slices.DeleteFunc(blocksToCopy(t, page), func(b block) bool { return !strings.Contains(b.text, text) })
	if len(found) != 1 {
		t.Fatalf("%s has %d blocks with %q, want 1", page, len(found), text)
	}
	return found[0]
}

// blocksToCopy returns the files and the scripts of a page, except those that are marked as not run.
func blocksToCopy(t *testing.T, page string) []block {
	return slices.DeleteFunc(blocksOf(readFile(t, filepath.Join(repositoryRoot, page))), func(b block) bool {
		return b.language == "console" || b.language == "text" || b.mark == "not run"
	})
}

// TestEachBlockIsCopied checks that the walks leave out no block of their pages.
func TestEachBlockIsCopied(t *testing.T) {
	t.Parallel()
	copied := map[string][]block{}
	for _, w := range walks() {
		for _, step := range w.steps {
			if step.block != "" {
				copied[w.page] = append(copied[w.page], blockWith(t, w.page, step.block))
			}
		}
	}
	for page, blocks := range copied {
		for _, b := range blocksToCopy(t, page) {
			if !slices.Contains(blocks, b) {
				t.Errorf("%s:%d: add the block to a walk, or write <!-- not run: REASON --> above it", page, b.line)
			}
		}
	}
}

func TestCopiedBlocks(t *testing.T) {
	skipIfShort(t, "it makes many whole runs")
	t.Parallel()
	for _, w := range walks() {
		t.Run(w.name, func(t *testing.T) {
			t.Parallel()
			for _, program := range w.needs {
				if _, err := exec.LookPath(program); err != nil {
					t.Skip(program, "is not installed")
				}
			}
			project := newReaderProject(t)
			for _, step := range w.steps {
				if step.block != "" {
					step.command = blockWith(t, w.page, step.block).text
				}
				switch {
				case step.file != "":
					writeNewFile(t, filepath.Join(project.dir, step.file), step.command)
				case step.server != "":
					project.serve(t, step.server)
				default:
					project.expect(t, step)
				}
			}
		})
	}
}

// readerProject is the directory and the shell of a reader.
type readerProject struct {
	dir         string
	environment []string
	port        string // in place of serverPort, after serve
}

func newReaderProject(t *testing.T) *readerProject {
	root, err := filepath.Abs(repositoryRoot)
	check(t, err)
	return &readerProject{dir: t.TempDir(), port: serverPort, environment: append(os.Environ(),
		"PATH="+filepath.Dir(gatehouseProgram(t).Path)+":"+os.Getenv("PATH"),
		"SUITES="+filepath.Join(root, "suites"), "COPIED="+filepath.Join(root, "cmd/gatehouse/testdata/copied"),
		"XDG_CACHE_HOME="+t.TempDir(), "GITHUB_STEP_SUMMARY=", "KUBECONFIG=")}
}

func (p *readerProject) shell(t *testing.T, script string) *exec.Cmd {
	shell := exec.CommandContext(t.Context(), "bash", "-e", "-c", strings.ReplaceAll(script, serverPort, p.port))
	shell.Dir, shell.Env = p.dir, p.environment
	return shell
}

// expect runs the command of a step, and checks its status and its output.
func (p *readerProject) expect(t *testing.T, step walkStep) {
	shell := p.shell(t, step.command)
	output, err := shell.CombinedOutput()
	if shell.ProcessState.ExitCode() != step.status || !strings.Contains(string(output), step.want) {
		t.Fatalf("$ %s\n%s\ngot the error %v, want exit status %d and %q",
			step.command, output, err, step.status, step.want)
	}
}

// serve starts a server on a free port, and waits until it listens.
func (p *readerProject) serve(t *testing.T, command string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	address := listener.Addr().String()
	check(t, listener.Close())
	_, p.port, err = net.SplitHostPort(address)
	check(t, err)

	server := p.shell(t, "exec "+command)
	check(t, server.Start())
	t.Cleanup(func() { _ = server.Wait() }) // the end of the test kills it
	gomega.NewWithT(t).Eventually(func() error {
		connection, err := net.Dial("tcp", address)
		if err != nil {
			return err
		}
		return connection.Close()
	}, 5*time.Minute).Should(gomega.Succeed())
}
