package main

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/onsi/gomega/gbytes"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
)

// TestKilledServer kills a server several times while clients write. After each start, the server
// must have the result of every write that succeeded.
func TestKilledServer(t *testing.T) {
	skipIfShort(t, "it kills and restarts a server many times")
	t.Parallel()
	const kills, writers, writes = 3, 4, 100
	directory := t.TempDir()
	args := []string{"serve", "--data", filepath.Join(directory, "data"), "--kubeconfig-out",
		filepath.Join(directory, "kubeconfig")}
	want := map[string]string{} // resource versions by name
	for range kills {
		server, process := startServeProcess(t, args)
		configMaps := clientOf(t, server.kubeconfig(t)).CoreV1().ConfigMaps("default")
		checkVersions(t, configMaps, want)

		var written atomic.Int32
		results := make([]map[string]string, writers)
		var writing sync.WaitGroup
		for i := range writers {
			writing.Go(func() {
				results[i] = writeUntilError(t.Context(), configMaps, func() {
					if written.Add(1) == writes {
						_ = process.Kill() // it runs until then
					}
				})
			})
		}
		writing.Wait()
		<-server.status
		for _, result := range results {
			maps.Copy(want, result)
		}
	}
	server := startServe(t, args[1:]...)
	checkVersions(t, clientOf(t, server.kubeconfig(t)).CoreV1().ConfigMaps("default"), want)
	server.stop()
}

func TestServeWithLockedDirectory(t *testing.T) {
	t.Parallel()
	directory := t.TempDir()
	args := []string{"--data", directory, "--kubeconfig-out", filepath.Join(directory, "kubeconfig")}
	first := startServe(t, args...)
	first.kubeconfig(t)
	defer first.stop()
	second := startServe(t, args...)
	if status, text := <-second.status, string(second.stderr.Contents()); status != exitEnvironment ||
		!strings.Contains(text, "another process uses it") {
		t.Errorf("status %d, %q; want %d", status, text, exitEnvironment)
	}
}

// TestServeWithFullDisk limits the size of files, so that writes fail at different times.
func TestServeWithFullDisk(t *testing.T) {
	skipIfShort(t, "it reaches a limit of time, memory or disk space")
	directory := t.TempDir()
	program := gatehouseProgram(t).Path
	var objects strings.Builder
	for i := range 10 {
		fmt.Fprintf(&objects, "---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: c%d}, data: {a: %s}}\n",
			i, strings.Repeat("x", 300_000))
	}
	load := writeFile(t, directory, "objects.yaml", objects.String())
	for _, test := range []struct{ when, blocks, flag string }{
		{"the file is created", "1", "--data=new"},
		{"the file is created again", "1", "--data=new"},
		{"the initial objects are created", "100", "--data=initial"},
		{"objects are loaded", "2000", "--data=load"},
		{"audit events are written", "1", "--audit-log=audit.log"},
	} {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		command := exec.CommandContext(ctx, "sh", "-c", `ulimit -f $0 && exec "$@"`, test.blocks,
			program, "serve", "--kubeconfig-out=kubeconfig", "--load", load, test.flag)
		command.Dir = directory
		output, err := command.CombinedOutput()
		if command.ProcessState.ExitCode() != exitEnvironment || !bytes.Contains(output, []byte("file too large")) {
			t.Errorf("when %s: %v, %s; want status %d", test.when, err, output, exitEnvironment)
		}
	}
}

// startServeProcess runs the program in another process.
func startServeProcess(t *testing.T, args []string) (*serveProcess, *os.Process) {
	t.Helper()
	command := exec.CommandContext(t.Context(), os.Args[0], args...)
	command.Args[0] = "gatehouse" // see TestMain
	r := &serveProcess{stdout: gbytes.NewBuffer(), stderr: gbytes.NewBuffer(), status: make(chan int, 1)}
	command.Stdout, command.Stderr = r.stdout, r.stderr
	check(t, command.Start())
	go func() {
		_ = command.Wait() // the status says it, too
		r.status <- command.ProcessState.ExitCode()
	}()
	return r, command.Process
}

// writeUntilError creates, updates and deletes config maps. It returns the resource versions that they
// must have at least. The version of a deleted one is empty.
func writeUntilError(ctx context.Context, configMaps typedcorev1.ConfigMapInterface, written func()) map[string]string {
	versions := map[string]string{}
	for {
		object, err := configMaps.Create(ctx, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{GenerateName: "probe-"}},
			metav1.CreateOptions{})
		if err != nil {
			return versions
		}
		written()
		name := object.Name
		versions[name] = object.ResourceVersion
		object.Data = map[string]string{"key": "value"}
		if object, err = configMaps.Update(ctx, object, metav1.UpdateOptions{}); err != nil {
			return versions
		}
		written()
		versions[name] = object.ResourceVersion
		if len(versions)%2 == 0 {
			continue
		}
		delete(versions, name) // if the request fails, the server may have deleted it or not
		if err := configMaps.Delete(ctx, name, metav1.DeleteOptions{}); err != nil {
			return versions
		}
		written()
		versions[name] = ""
	}
}

func checkVersions(t *testing.T, configMaps typedcorev1.ConfigMapInterface, want map[string]string) {
	t.Helper()
	list, err := configMaps.List(t.Context(), metav1.ListOptions{})
	check(t, err)
	got := map[string]string{}
	for _, object := range list.Items {
		got[object.Name] = object.ResourceVersion
	}
	for name, version := range want {
		if version == "" && got[name] == "" {
			continue
		}
		if order, err := resourceversion.CompareResourceVersion(got[name], version); err != nil || order < 0 {
			t.Errorf("config map %s has version %q, want %q", name, got[name], version)
		}
	}
	t.Logf("checked %d config maps", len(want))
}

// TestEtcd starts etcd as envtest does. It must end when the process that started it has ended.
func TestEtcd(t *testing.T) {
	executable, err := os.Executable()
	check(t, err)
	program := filepath.Join(t.TempDir(), "etcd")
	check(t, os.Symlink(executable, program))
	help, err := exec.CommandContext(t.Context(), program, "--help").Output()
	check(t, err)
	if !regexp.MustCompile(`(?m)^\s*--unsafe-no-fsync\b`).Match(help) {
		t.Errorf("envtest does not find --unsafe-no-fsync in\n%s", help)
	}

	listener, err := net.Listen("tcp", "127.0.0.1:0") // finds a free port
	check(t, err)
	listener.Close()
	url := "http://" + listener.Addr().String()
	parent := exec.CommandContext(t.Context(), "sh", "-c", `"$0" "$@" & read line`, program, "--data-dir="+t.TempDir(),
		"--unsafe-no-fsync=true", "--listen-peer-urls=http://127.0.0.1:0", "--advertise-client-urls="+url,
		"--listen-client-urls="+url)
	stdin, err := parent.StdinPipe()
	check(t, err)
	var output bytes.Buffer
	parent.Stdout, parent.Stderr = &output, &output
	check(t, parent.Start())
	for end := time.Now().Add(testTimeout); ; time.Sleep(10 * time.Millisecond) {
		response, err := http.Get(url + "/health")
		if err == nil {
			response.Body.Close()
			break
		}
		if time.Now().After(end) {
			t.Fatalf("%v\n%s", err, &output)
		}
	}
	stdin.Close()
	// Wait returns when all processes that have the output have ended.
	if err := parent.Wait(); err != nil && parent.ProcessState.ExitCode() != 1 { // read line finds no line
		t.Errorf("%v\n%s", err, &output)
	}
}
