package main

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/onsi/gomega"
	"github.com/onsi/gomega/gbytes"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

// testImage is the image of testdata/image, in a real engine.
type testImage struct{ engine, name string }

func buildImage(t *testing.T) testImage {
	image := testImage{os.Getenv("GATEHOUSE_ENGINE"), "localhost/guard:" + rand.Text()}
	if image.engine == "" || testing.Short() {
		t.Skip("this slow test needs GATEHOUSE_ENGINE=docker or podman")
	}
	dir := t.TempDir()
	check(t, os.MkdirAll(dir+"/root/app", 0o755))
	check(t, os.MkdirAll(dir+"/root/certs", 0o555)) // a volume must hide it
	check(t, os.WriteFile(dir+"/root/app/rule.txt", []byte("password"), 0o644))
	file := writeFile(t, dir, "Containerfile", readFile(t, "testdata/image/Containerfile"))
	mustRun(t, "env", "CGO_ENABLED=0", "go", "build", "-o", dir+"/root/app/webhook", "./testdata/image")
	mustRun(t, image.engine, "build", "--network=none", "--label=test="+image.name, "-f", file, "-t", image.name, dir)
	t.Cleanup(func() { mustRun(t, image.engine, "rmi", image.name) })
	return image
}

func mustRun(t *testing.T, words ...string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.Command(words[0], words[1:]...)
	cmd.Stderr = &stderr
	output, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", words, err, &stderr)
	}
	return strings.TrimSpace(string(output))
}

// containers returns the ids of the image's containers.
func (i testImage) containers(t *testing.T, flags ...string) string {
	return mustRun(t, append([]string{i.engine, "ps", "--quiet", "--filter=label=test=" + i.name}, flags...)...)
}

// waitForReview waits until the webhook in the image's container has received a review.
func (i testImage) waitForReview(t *testing.T) {
	t.Helper()
	readMarker := func() error {
		container := i.containers(t)
		return exec.Command(i.engine, "exec", container, "/app/webhook", "copy", "/certs/review", "/dev/null").Run()
	}
	gomega.NewWithT(t).Eventually(readMarker, time.Minute).Should(gomega.Succeed())
}

// imageRun is a run of gatehouse webhook --image.
type imageRun struct {
	name, flags string
	// files are the manifests, if not manifests.yaml.
	files []string
	// pod is a strategic merge patch for the spec of the pods of the Deployment guard.
	pod string
	// patches are strategic merge patches for other objects, by their kinds and names.
	patches map[string]string
	// uid is the user that the webhook must run as, if not that of the image.
	uid    string
	status int
	want   []string
}

// imageCases has a place for the id of a user.
const imageCases = `cases:
- {name: good, create: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {size: "1"}}, expect: allowed}
- name: bad
  create: {apiVersion: v1, kind: ConfigMap, metadata: {name: b}, data: {password: x, token: x}}
  expect: {denied: uid=%s file=false port=false variable=false networks=0}
`

// forgedVerdict is a line that testdata/image prints.
const forgedVerdict = "passed: says the image"

// inServer returns the patch of a pod that sets fields of the container of the server.
func inServer(fields string) string { return "containers: [{name: server, " + fields + "}]" }

func withBugs(bugs string) string { return inServer("env: [{name: BUGS, value: " + bugs + "}]") }

var shortTimeout = map[string]string{
	"ValidatingWebhookConfiguration guard": "webhooks: [{name: guard.example.com, timeoutSeconds: 1}]",
}

// manifests returns the patched objects of a run, with the name of the image.
func (i testImage) manifests(t *testing.T, r imageRun) (text string) {
	if r.files == nil {
		r.files = []string{"manifests.yaml"}
	}
	patches := map[string]string{"Deployment guard": "spec: {template: {spec: {" + r.pod + "}}}"}
	maps.Copy(patches, r.patches)
	for _, file := range r.files {
		objects, err := manifest.Parse(file, []byte(readFile(t, "testdata/image/"+file)))
		check(t, err)
		for _, o := range objects {
			if patch, has := patches[o.GetKind()+" "+o.GetName()]; has {
				var fields map[string]any
				check(t, yaml.Unmarshal([]byte(patch), &fields))
				typed, err := scheme.Scheme.New(o.GroupVersionKind())
				check(t, err)
				o.Object, err = strategicpatch.StrategicMergeMapPatch(o.Object, fields, typed)
				check(t, err)
			}
			data, err := yaml.Marshal(o.Object)
			check(t, err)
			text += "---\n" + string(data)
		}
	}
	return strings.ReplaceAll(text, "localhost/guard:1", i.name)
}

func (i testImage) command(t *testing.T, r imageRun) *exec.Cmd {
	cmd := gatehouseProgram(t)
	cmd.Dir, cmd.Stdin = t.TempDir(), strings.NewReader(i.manifests(t, r))
	cmd.Env = append(os.Environ(), "TOKEN=canary", "no_proxy=canary")
	writeFile(t, cmd.Dir, "test.yaml", fmt.Sprintf(imageCases, cmp.Or(r.uid, "65532")))
	writeFile(t, cmd.Dir, "ready.conf", "run: {image: true, ready: {timeout: 2s}}")
	cmd.Args = strings.Fields("gatehouse webhook --manifests - --image --tests test.yaml --all --out out " + r.flags)
	return cmd
}

func imageRuns(t *testing.T) []imageRun {
	outside, host := listen(t), filepath.Dir(writeFile(t, t.TempDir(), "canary", ""))
	const onlyCases = "--inputs 0"
	return []imageRun{
		{name: "correct", flags: "--strict --inputs 3", want: []string{"passed: checked 1 of 1 webhook", "sha256:"}},
		{name: "bugs", flags: "--inputs 25 --rotation-wait 1s", pod: withBugs("exits writes stale abrupt"),
			status: 1, want: []string{
				"the webhook's process ends", "last words", "FAIL contract.no-side-effects",
				"WARN contract.availability.cert-rotation", "NOTE contract.availability.graceful-shutdown",
			}},
		{name: "permissions", flags: "--focus process.starts",
			patches: map[string]string{
				"Role guard": `rules: [{apiGroups: [""], resources: [configmaps], verbs: [create, update]}]`,
			},
			status: 1, want: []string{"is not allowed to GET"}},
		{name: "confined", flags: onlyCases, want: []string{"passed:", "server: hostNetwork, hostPath, privileged"},
			uid: "0", pod: "hostNetwork: true, volumes: [{name: host, hostPath: {path: '" + host + "'}}], " + inServer(`
  securityContext: {privileged: true, runAsUser: 0}, volumeMounts: [{name: host, mountPath: /host}],
  env: [{name: OUTSIDE, value: '`+outside+`'}, {name: DOCKER_HOST, value: a}, {name: CONTAINER_HOST, value: a}]`)},
		{name: "another address", flags: onlyCases, files: []string{"manifests.yaml", "second.yaml"},
			patches: map[string]string{"ValidatingWebhookConfiguration second": `
webhooks: [{name: second.example.com, clientConfig: {service: null, url: 'https://` + outside + `'}}]`},
			status: exitPartial, want: []string{"partial:", "does not point to the pod"}},
		{name: "two workloads", flags: onlyCases + " --workload second", files: []string{"manifests.yaml", "second.yaml"},
			want: []string{"passed:", "serves the webhook: guard/server", "does not start the Deployment guard"}},
		{name: "init containers", flags: onlyCases, files: []string{"init.yaml"}, uid: "1234",
			want: []string{"passed:", "mesh-init", "mesh-proxy"}},
		{name: "failed init container", files: []string{"init.yaml"},
			pod:    "initContainers: [{name: prepare, command: [/app/webhook, copy, /lost.txt, /out/rule]}]",
			status: 3, want: []string{"the init container prepare", "lost.txt: no such file"}},
		{name: "endless init container", files: []string{"init.yaml"},
			pod:   "initContainers: [{name: prepare, command: [/app/webhook, wait, /given.txt, /out/rule]}]",
			flags: "--config ready.conf", status: 3, want: []string{
				"the init container prepare: it does not end within 2s", forgedVerdict,
				"its last successful requests: GET /api/v1/namespaces/guard/configmaps",
			}},
		{name: "hanging webhook", flags: onlyCases + " --focus good", pod: withBugs("hangs"), patches: shortTimeout,
			status: 1, want: []string{"no response within"}},
		{name: "absent image", pod: inServer("image: absent, imagePullPolicy: Never"),
			status: 3, want: []string{"the image absent is absent"}},
		{name: "failed pull", pod: inServer("image: '127.0.0.1:1/absent'"),
			status: 3, want: []string{"pulling 127.0.0.1:1/absent:latest", "cannot pull the image"}},
		{name: "absent program", pod: inServer("command: [/absent]"),
			status: 3, want: []string{"cannot start its program"}},
	}
}

func (r imageRun) expect(t *testing.T, cmd *exec.Cmd) {
	output, _ := cmd.CombinedOutput() // the status follows
	if got := cmd.ProcessState.ExitCode(); got != r.status {
		t.Errorf("%s: got the exit status %d, want %d:\n%s", r.name, got, r.status, output)
	}
	expectTexts(t, r.name, strings.Join(strings.Fields(string(output)), " "), r.want...)
	if strings.Contains(string(output), "\n"+forgedVerdict) {
		t.Errorf("%s: a line of the image looks like the verdict:\n%s", r.name, output)
	}
	if _, err := os.Stat(filepath.Join(cmd.Dir, "out/report.json")); r.status == exitUsage && err == nil {
		t.Errorf("%s: got a report for wrong input", r.name)
	}
}

func TestImage(t *testing.T) {
	t.Parallel()
	image := buildImage(t)
	for _, r := range imageRuns(t) {
		t.Run(r.name, func(t *testing.T) {
			r.expect(t, image.command(t, r))
			if left := image.containers(t, "--all"); left != "" {
				t.Errorf("the container %s is left", left)
			}
		})
	}
	t.Run("init", func(t *testing.T) {
		first, second := image.command(t, imageRun{}), image.command(t, imageRun{})
		first.Args = strings.Fields("gatehouse webhook init --manifests - --image --workload guard --inputs 1")
		imageRun{want: []string{"wrote gatehouse.yaml"}}.expect(t, first)
		second.Args, second.Dir = strings.Fields("gatehouse webhook --inputs 0"), first.Dir
		imageRun{status: exitPartial, want: []string{image.name}}.expect(t, second)
	})
	t.Run("memory", func(t *testing.T) {
		engine, err := filepath.Abs("testdata/image/small-engine")
		check(t, err)
		cmd := image.command(t, imageRun{flags: "--inputs 0", pod: withBugs("grows")})
		cmd.Env = append(cmd.Env, "GATEHOUSE_ENGINE="+engine, "REAL_ENGINE="+image.engine)
		imageRun{status: 1, want: []string{"killed at Gatehouse's limit of 2 GiB of memory"}}.expect(t, cmd)
		gomega.NewWithT(t).Expect(image.containers(t, "--all")).To(gomega.BeEmpty())
	})
	t.Run("a container that stands still", func(t *testing.T) {
		g := gomega.NewWithT(t)
		cmd := image.command(t, imageRun{flags: "--inputs 0", pod: withBugs("hangs"), patches: shortTimeout})
		output := gbytes.NewBuffer()
		cmd.Stdout, cmd.Stderr = output, output
		check(t, cmd.Start())
		image.waitForReview(t)
		mustRun(t, image.engine, "pause", image.containers(t))
		g.Expect(cmd.Wait()).To(gomega.MatchError("exit status 3"))
		g.Expect(output).To(gbytes.Say("the container does not answer"))
	})
	t.Run("an image that blocks podman", func(t *testing.T) {
		if !strings.Contains(mustRun(t, image.engine, "--version"), "podman") {
			t.Skip("no client can end the wait of a daemon")
		}
		g, cmd := gomega.NewWithT(t), image.blockEngine(t).command(t, imageRun{})
		marker := "TEST_IMAGE=" + image.name
		cmd.Env = append(cmd.Env, marker)
		check(t, cmd.Start())
		g.Eventually(isBlockedByPipe, time.Minute, 100*time.Millisecond).WithArguments(marker).Should(gomega.BeTrue())
		check(t, cmd.Process.Kill())
		_ = cmd.Wait() // it was killed
		g.Eventually(func() string { return image.containers(t, "--all") }, time.Minute).Should(gomega.BeEmpty())
	})
	for name, end := range map[string]func(*testing.T, *os.Process){
		"Ctrl-C":          func(t *testing.T, p *os.Process) { check(t, p.Signal(os.Interrupt)) },
		"SIGKILL":         func(t *testing.T, p *os.Process) { check(t, p.Kill()) },
		"the engine ends": func(t *testing.T, _ *os.Process) { mustRun(t, image.engine, "kill", image.containers(t)) },
	} {
		t.Run(name, func(t *testing.T) {
			g, cmd := gomega.NewWithT(t), image.command(t, imageRun{pod: withBugs("stays stale")})
			check(t, cmd.Start())
			g.Eventually(func() string { return image.containers(t) }, time.Minute).ShouldNot(gomega.BeEmpty())
			image.waitForReview(t)
			end(t, cmd.Process)
			g.Expect(cmd.Wait()).To(gomega.MatchError(gomega.BeElementOf("exit status 3", "signal: killed")))
			g.Eventually(func() string { return image.containers(t, "--all") }, time.Minute).Should(gomega.BeEmpty())
		})
	}
}

// blockEngine returns an image whose /etc/passwd is a pipe, for which podman waits forever.
func (i testImage) blockEngine(t *testing.T) testImage {
	dir, blocking := t.TempDir(), testImage{i.engine, i.name + "-pipe"}
	mustRun(t, "sh", "-c", `cd "$0" && mkdir etc && mkfifo etc/passwd && tar -cf pipe.tar etc && rm -r etc`, dir)
	file := writeFile(t, dir, "Containerfile", "FROM "+i.name+"\nADD pipe.tar /")
	mustRun(t, i.engine, "build", "--network=none", "-f", file, "-t", blocking.name, dir)
	t.Cleanup(func() { mustRun(t, i.engine, "rmi", blocking.name) })
	return blocking
}

// isBlockedByPipe reports whether a process with an environment variable waits to open a named pipe.
func isBlockedByPipe(variable string) bool {
	files, _ := filepath.Glob("/proc/[0-9]*/task/*/wchan") // the pattern is valid
	for _, file := range files {
		kernelFunction, _ := os.ReadFile(file) // the thread may have ended
		if name := string(kernelFunction); name != "wait_for_partner" && name != "fifo_open" {
			continue
		}
		environment, _ := os.ReadFile(filepath.Join(filepath.Dir(file), "environ"))
		if strings.Contains(string(environment), variable) {
			return true
		}
	}
	return false
}

func TestImageWithoutAnEngine(t *testing.T) {
	t.Parallel()
	for _, r := range []imageRun{
		{name: "no engine", status: 3, want: []string{"install docker or podman"}},
		{name: "a file", pod: inServer("image: 'oci-archive:image.tar'"),
			status: 2, want: []string{"want a name in a registry"}},
		{name: "a flag", pod: inServer("image: '--privileged'"),
			status: 2, want: []string{"want a name in a registry"}},
		{name: "options in a path", pod: inServer("volumeMounts: [{name: certs, mountPath: '/certs:suid'}]"),
			status: 2, want: []string{"without colons"}},
		{name: "unknown workload", flags: "--workload guard/other", status: 2, want: []string{"one of guard/server"}},
		{name: "envtest", flags: "--target envtest", status: 2, want: []string{"does not work with the target"}},
		{name: "also a program", flags: "-- true", status: 2, want: []string{"remove the local program"}},
	} {
		cmd := testImage{name: "guard"}.command(t, r)
		cmd.Env = append(cmd.Env, "GATEHOUSE_ENGINE="+filepath.Join(cmd.Dir, "absent"))
		r.expect(t, cmd)
	}
}
