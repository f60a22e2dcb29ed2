package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/onsi/gomega"
	"golang.org/x/sys/unix"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
)

// heldCase has objects that are hard to delete: a finalizer, and a CRD whose conversion
// webhook does not answer. The tests do not answer its last request.
const heldCase = `- {name: other, set: {want: "y"}}
- name: held
  setup:
  - {apiVersion: v1, kind: ConfigMap, metadata: {name: held, finalizers: [example.com/held]}}
  - apiVersion: apiextensions.k8s.io/v1
    kind: CustomResourceDefinition
    metadata: {name: "things.${case}.example.com"}
    spec:
      group: ${case}.example.com
      scope: Namespaced
      names: {kind: Thing, plural: things}
      conversion: {strategy: Webhook, webhook: {conversionReviewVersions: [v1], clientConfig: {url: "https://127.0.0.1:1/"}}}
      versions:
      - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}
      - {name: v2, served: true, storage: false, schema: {openAPIV3Schema: {type: object}}}
  - {apiVersion: "${case}.example.com/v1", kind: Thing, metadata: {name: held, finalizers: [example.com/held]}}
  steps:
  - {get: {apiVersion: v1, kind: ConfigMap, metadata: {name: never}}, user: {name: "${case}"}}
`

// startHeldRun starts a run in another process, and returns when its case waits for the cluster.
// Nobody reads the output of the process.
func startHeldRun(t *testing.T) (testCluster, *exec.Cmd) {
	t.Helper()
	held := make(chan struct{})
	onHeld := sync.OnceFunc(func() { close(held) })
	cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if strings.HasSuffix(r.URL.Path, "/never") {
			onHeld()
			<-r.Context().Done()
			return
		}
		next.ServeHTTP(w, r)
	})
	args := append([]string{"conformance"},
		cluster.flags("--yes", "--builtin", writeFixtures(t, heldCase), "--focus", "held")...)
	command := exec.CommandContext(t.Context(), os.Args[0], args...)
	command.Args[0] = "gatehouse" // see TestMain
	output, err := command.StderrPipe()
	check(t, err)
	check(t, command.Start())
	select {
	case <-held:
	case <-time.After(time.Minute):
		check(t, command.Process.Kill())
		text, _ := io.ReadAll(output)
		t.Fatalf("the case did not reach its last request: %s", text)
	}
	check(t, output.Close())
	return cluster, command
}

// expectClean checks that the namespaces and roles of the runs are gone, not only being deleted.
func expectClean(t *testing.T, cluster testCluster) {
	t.Helper()
	cluster.expectNoLeftovers(t)
	client := kubernetes.NewForConfigOrDie(cluster.RESTConfig())
	gomega.NewWithT(t).Eventually(func() (string, error) {
		namespaces, err1 := client.CoreV1().Namespaces().List(t.Context(), metav1.ListOptions{})
		roles, err2 := client.RbacV1().ClusterRoles().List(t.Context(), metav1.ListOptions{})
		return namespaces.String() + roles.String(), errors.Join(err1, err2)
	}, time.Minute).ShouldNot(gomega.ContainSubstring("held-"))
}

func TestHangupCleansUp(t *testing.T) {
	t.Parallel()
	if signal.Ignored(syscall.SIGHUP) { // as under nohup; the command would inherit that
		signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	}
	cluster, command := startHeldRun(t)
	for range 2 {
		check(t, command.Process.Signal(syscall.SIGHUP))
		time.Sleep(10 * time.Millisecond)
	}
	if err := command.Wait(); command.ProcessState.ExitCode() != exitEnvironment {
		t.Errorf("got %v, want exit status %d", err, exitEnvironment)
	}
	expectClean(t, cluster)
}

func TestCleanupAfterKill(t *testing.T) {
	t.Parallel()
	cluster, command := startHeldRun(t)
	check(t, command.Process.Kill())
	_ = command.Wait()
	left := len(cluster.leftovers(t))

	next := runCases(t, t.Context(), "- {name: one, set: {want: \"y\"}}\n", cluster.flags("--yes")...)
	expectTexts(t, "the next run", next.stderr, "the cluster has objects of other runs", "conformance cleanup")
	args := []string{"conformance", "cleanup", "--kubeconfig", cluster.kubeconfig}
	status, output := runLine(t, args...)
	if now := len(cluster.leftovers(t)); status != exitUsage || now != left {
		t.Errorf("without --yes: exit status %d, %d of %d objects are left", status, now, left)
	}
	expectTexts(t, "the list", output, "context: staging", "/clusterroles/held-", "/clusterrolebindings/held-",
		"/customresourcedefinitions/things.held-", "/namespaces/held-")
	if status, output := runLine(t, append(args, "--yes")...); status != 0 {
		t.Errorf("exit status %d: %s", status, output)
	}
	expectClean(t, cluster)
}

func TestQuestionOnTerminal(t *testing.T) {
	t.Parallel()
	for response, want := range map[string]int{"y\n": 0, "n\n": exitEnvironment, "\n": exitEnvironment} {
		keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
		check(t, err)
		defer keyboard.Close()
		check(t, unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0))
		number, err := unix.IoctlGetInt(int(keyboard.Fd()), unix.TIOCGPTN)
		check(t, err)
		terminal, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|syscall.O_NOCTTY, 0)
		check(t, err)
		defer terminal.Close()
		_, err = keyboard.WriteString(response)
		check(t, err)

		var output bytes.Buffer
		root, cluster := rootCommand(), startCluster(t, fakeapi.Options{}, nil)
		root.SetIn(terminal)
		args := append([]string{"conformance"}, cluster.flags("--focus", deniedCase)...)
		status := execute(t.Context(), root, args, &output, &output)
		if hasRun := strings.Contains(output.String(), "running"); status != want || hasRun != (want == 0) {
			t.Errorf("answer %q: exit status %d, want %d: %s", response, status, want, &output)
		}
		expectTexts(t, "the output", output.String(), "Run the cases on this cluster? [y/N]")
	}
}
