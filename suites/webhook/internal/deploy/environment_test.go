//go:build unix

package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/onsi/gomega"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/container/wire"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/pod"
)

// outputOf runs a script as the command's program, and returns its output. The kubeconfig of the
// program has the content "ours".
func outputOf(t *testing.T, command Command, script string) string {
	t.Helper()
	g := gomega.NewWithT(t)
	authority, err := certs.NewAuthority("test")
	g.Expect(err).NotTo(gomega.HaveOccurred())
	command.Authority, command.ServerNames, command.ConfigDir = authority, []string{"a.b.svc"}, t.TempDir()
	command.Kubeconfig, command.APIServer, command.ports = []byte("ours\n"), "127.0.0.1:1", map[int]int{}
	name := "webhook"
	if len(command.Run.Command) > 0 {
		name = command.Run.Command[0]
	}
	command.Run.Command = []string{"./" + name, "${port}"}
	file := "#!/bin/sh\nexec >output 2>&1\nshift\n" + script + "\nexit 3\n"
	// Only serial tests write a program, so no other child process has it open for writing.
	g.Expect(os.WriteFile(filepath.Join(command.ConfigDir, name), []byte(file), 0o700)).To(gomega.Succeed())
	_, err = start(t.Context(), command, 0)
	g.Expect(err).To(gomega.MatchError(gomega.ContainSubstring("(exit status 3)")))
	output, err := os.ReadFile(filepath.Join(command.ConfigDir, "output"))
	g.Expect(err).NotTo(gomega.HaveOccurred())
	return strings.Join(strings.Fields(string(output)), " ")
}

// userHome sets HOME to a directory with a kubeconfig and a file of a build tool.
func userHome(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	files := fstest.MapFS{".kube/config": {Data: []byte("theirs\n")}, ".tool/version": {Data: []byte("1.0\n")}}
	gomega.NewWithT(t).Expect(os.CopyFS(dir, files)).To(gomega.Succeed())
	t.Setenv("HOME", dir)
	for _, name := range []string{"GOPATH", "GOENV", "CARGO_HOME", "XDG_CONFIG_HOME", "JAVA_TOOL_OPTIONS"} {
		t.Setenv(name, "")
	}
	return dir
}

func TestHomeLeadsToOurServer(t *testing.T) {
	dir := userHome(t)
	for name, command := range map[string]Command{
		"of the user":      {},
		"in the manifests": {Container: pod.Container{Env: []pod.Variable{{Name: "HOME", Value: dir}}}},
		"in run.env":       {Run: config.Run{Env: map[string]string{"HOME": dir}}},
	} {
		t.Run(name, func(t *testing.T) {
			g := gomega.NewWithT(t)
			g.Expect(outputOf(t, command, "cat ~/.kube/config ~/.tool/version")).To(gomega.Equal("ours 1.0"))
			g.Expect(os.ReadFile(filepath.Join(dir, ".kube/config"))).To(gomega.BeEquivalentTo("theirs\n"))
			g.Expect(filepath.Join(dir, ".tool/version")).To(gomega.BeARegularFile())
		})
	}
}

func TestJavaHomeLeadsToOurServer(t *testing.T) {
	userHome(t)
	command := Command{Container: pod.Container{Env: []pod.Variable{{Name: "JAVA_TOOL_OPTIONS", Value: "-Xmx1g"}}}}
	got := outputOf(t, command, `eval "set -- $JAVA_TOOL_OPTIONS"; cat "${1#-Duser.home=}/.kube/config"; echo "$2"`)
	gomega.NewWithT(t).Expect(got).To(gomega.Equal("ours -Xmx1g"))
}

func TestBuildToolsKeepTheirDirectories(t *testing.T) {
	g, dir := gomega.NewWithT(t), userHome(t)
	g.Expect(outputOf(t, Command{}, "echo $GOPATH $CARGO_HOME")).To(gomega.Equal(dir + "/go " + dir + "/.cargo"))

	t.Setenv("CARGO_HOME", "/opt/cargo")
	t.Setenv("GOENV", filepath.Join(dir, "go.env"))
	g.Expect(os.WriteFile(os.Getenv("GOENV"), []byte("GOPATH=/opt/go\n"), 0o600)).To(gomega.Succeed())
	g.Expect(outputOf(t, Command{}, "echo $GOPATH $CARGO_HOME")).To(gomega.Equal("/opt/cargo"))

	outputOf(t, Command{Run: config.Run{Command: []string{"npx"}}}, "mkdir -p ~/.npm/first")
	g.Expect(filepath.Join(dir, ".npm/first")).To(gomega.BeADirectory())
}

func TestVariablesLeadToOurServer(t *testing.T) {
	dir := userHome(t)
	theirs := []pod.Variable{
		{Name: "KUBECONFIG", Value: dir + "/.kube/config"}, {Name: "K8S_AUTH_KUBECONFIG", Value: dir + "/.kube/config"},
		{Name: "KUBE_CONFIG_PATH", Value: "~/.kube/config"}, {Name: "KUBECONFIG_SECRET", Value: "/kept"},
		{Name: "KUBERNETES_AUTH_PATH", Value: "kept"},
	}
	for _, name := range []string{
		"KUBERNETES_SERVICE_HOST", "KUBERNETES_SERVICE_PORT_HTTPS", "KUBERNETES_PORT", "KUBERNETES_PORT_443_TCP_ADDR",
		"KUBERNETES_MASTER", "KUBERNETES_AUTH_TOKEN", "KUBERNETES_AUTH_TRYKUBECONFIG", "KUBERNETES_CERTS_CA_FILE",
		"QUARKUS_KUBERNETES_CLIENT_API_SERVER_URL", "HELM_KUBEAPISERVER", "K8S_AUTH_HOST", "KUBE_TOKEN",
	} {
		theirs = append(theirs, pod.Variable{Name: name, Value: "of-the-cluster"})
	}
	const script = `env | grep of-the-cluster; cat "$KUBECONFIG" "$K8S_AUTH_KUBECONFIG" "$KUBE_CONFIG_PATH"
echo $KUBERNETES_MASTER $KUBECONFIG_SECRET $KUBERNETES_AUTH_PATH`
	const want = "ours ours ours https://127.0.0.1:1 /kept kept"
	g := gomega.NewWithT(t)
	g.Expect(outputOf(t, Command{Container: pod.Container{Env: theirs}}, script)).To(gomega.Equal(want))
	for _, variable := range theirs {
		t.Setenv(variable.Name, variable.Value)
	}
	g.Expect(outputOf(t, Command{}, script)).To(gomega.Equal(want))
}

func TestKubeconfigFlagsOfTheManifests(t *testing.T) {
	path := userHome(t) + "/.kube/config"
	args := []string{"--kubeconfig", path, "--target-kubeconfig=" + path, "--kube-config=", "--config=/kept"}
	got := outputOf(t, Command{Container: pod.Container{Args: args}}, `cat "$2" "${3#*=}"; echo "$4" "$5"`)
	gomega.NewWithT(t).Expect(got).To(gomega.Equal("ours ours --kube-config= --config=/kept"))
}

func TestOtherKubeconfigInRunEnv(t *testing.T) {
	g := gomega.NewWithT(t)
	run := config.Run{Command: []string{"true"}, Env: map[string]string{"KUBECONFIG": userHome(t) + "/.kube/config"}}
	g.Expect(Start(t.Context(), Command{Run: run})).Error().To(
		gomega.MatchError(gomega.ContainSubstring("could change an existing cluster")))
	run = config.Run{Env: map[string]string{"KUBECONFIG": "${kubeconfig}"}}
	g.Expect(outputOf(t, Command{Run: run}, `cat "$KUBECONFIG"`)).To(gomega.Equal("ours"))
}

// tokenVolume returns a directory with the files of a service account, as a kubelet writes them.
func tokenVolume(t *testing.T) string {
	t.Helper()
	volume := wire.Volume{
		Path:  filepath.Join(t.TempDir(), "serviceaccount"),
		Files: wire.Files{"token": []byte("of-the-cluster\n"), "namespace": []byte("jobs\n")},
	}
	gomega.NewWithT(t).Expect(volume.Write()).To(gomega.Succeed())
	return volume.Path
}

func TestProgramCannotReadOurToken(t *testing.T) {
	userHome(t)
	dir := tokenVolume(t)
	command := Command{ownTokenDir: dir, Progress: func(line string) { t.Skip(line) }}
	got := outputOf(t, command, "cat "+dir+"/token "+dir+"/..data/token 2>errors; cat "+dir+"/namespace ~/.tool/version\n"+
		"mkdir a b && touch a/file && ln a/file b/file")
	g := gomega.NewWithT(t)
	g.Expect(got).To(gomega.Equal("jobs 1.0"))
	g.Expect(os.ReadFile(dir+"/token")).NotTo(gomega.BeEmpty(), "Gatehouse itself must keep its access")
}

// The container of the manifests has no token volume that would cover ours.
func TestContainerPathsHideOurToken(t *testing.T) {
	if err := exec.CommandContext(t.Context(), "bwrap", "--dev-bind", "/", "/", "true").Run(); err != nil {
		t.Skipf("bubblewrap does not work here: %v", err)
	}
	userHome(t)
	dir := tokenVolume(t)
	got := outputOf(t, Command{ownTokenDir: dir, Run: config.Run{ContainerPaths: true}}, "ls "+dir+"; cat ~/.kube/config")
	gomega.NewWithT(t).Expect(got).To(gomega.Equal("ours"))
}
