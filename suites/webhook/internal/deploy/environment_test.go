//go:build unix

package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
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

// userHome sets HOME to a directory with a kubeconfig and the files of other tools.
func userHome(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	files := fstest.MapFS{
		".kube/config": {Data: []byte("theirs\n")}, ".tool/version": {},
		".config/uv/uv.toml": {}, ".config/gcloud/key": {},
	}
	gomega.NewWithT(t).Expect(os.CopyFS(dir, files)).To(gomega.Succeed())
	t.Setenv("HOME", dir)
	for _, name := range []string{
		"GOPATH", "GOENV", "CARGO_HOME", "NPM_CONFIG_CACHE", "npm_config_cache", "PYTHONUSERBASE",
		"XDG_CONFIG_HOME", "JAVA_TOOL_OPTIONS",
	} {
		t.Setenv(name, "")
	}
	return dir
}

func TestHomeLeadsToOurServer(t *testing.T) {
	dir := userHome(t)
	for name, test := range map[string]struct {
		command Command
		want    string
	}{
		"of the user":      {Command{}, "ours .kube"},
		"in the manifests": {Command{Container: pod.Container{Env: []pod.Variable{{Name: "HOME", Value: dir}}}}, "ours .kube"},
		"in run.env":       {Command{Run: config.Run{Env: map[string]string{"HOME": dir}}}, "ours .config .kube .tool"},
	} {
		t.Run(name, func(t *testing.T) {
			g := gomega.NewWithT(t)
			g.Expect(outputOf(t, test.command, "cat ~/.kube/config; ls -A ~")).To(gomega.Equal(test.want))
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
	settings, err := os.UserConfigDir()
	g.Expect(err).NotTo(gomega.HaveOccurred())
	const script = "echo $GOENV $GOPATH $CARGO_HOME $NPM_CONFIG_CACHE $PYTHONUSERBASE; ls $XDG_CONFIG_HOME"
	want := settings + "/go/env " + strings.ReplaceAll("~/go ~/.cargo ~/.npm ~/.local uv", "~", dir)
	g.Expect(outputOf(t, Command{}, script)).To(gomega.Equal(want))

	t.Setenv("CARGO_HOME", "/opt/cargo")
	t.Setenv("GOENV", filepath.Join(dir, "go.env"))
	g.Expect(os.WriteFile(os.Getenv("GOENV"), []byte("GOPATH=/opt/go\n"), 0o600)).To(gomega.Succeed())
	g.Expect(outputOf(t, Command{}, "echo $GOPATH $CARGO_HOME")).To(gomega.Equal("/opt/cargo"))
}

func TestCredentialsAreWithheld(t *testing.T) {
	userHome(t)
	withheld := map[string]string{
		"GITHUB_TOKEN": "word", "CLOUD_ACCESS_KEY": "key-from-shell", "DB_PASSWORD_FILE": "/run/a", "TF_VAR_secret": "a-b",
		"DATABASE": "postgres://me:madeUp5@db/a", "ANY": "ghp_0123456789abcdefABCDEF", "XDG_CONFIG_HOME": "/home/me/a",
		"AWS_PROFILE": "a", "AWS_ACCESS_KEY_ID": "a", "AWS_CONFIG_FILE": "/a", "AWS_CONTAINER_CREDENTIALS_FULL_URI": "a",
		"AWS_ROLE_ARN": "a", "AZURE_CLIENT_ID": "a", "AZURE_CONFIG_DIR": "/a", "IDENTITY_ENDPOINT": "http://a",
		"GOOGLE_APPLICATION_CREDENTIALS": "/a.json", "CLOUDSDK_CONFIG": "/a", "SSH_AUTH_SOCK": "/a", "DBPASS": "a",
	}
	passed := map[string]string{
		"MODE": "strict", "AWS_REGION": "eu-west-1", "AWS_ENDPOINT_URL": "http://localhost:4566", "SECRET_NAME": "certs",
		"AWS_EC2_METADATA_DISABLED": "true", "ENABLE_AUTH": "strict", "CHECK_TOKEN": "false", "TLS_KEY_FILE": "/a/tls.key",
	}
	for _, variables := range []map[string]string{withheld, passed} {
		for name, value := range variables {
			t.Setenv(name, value)
		}
	}
	g, run := gomega.NewWithT(t), config.Run{Env: map[string]string{"AWS_PROFILE": "test"}}
	got := strings.Fields(outputOf(t, Command{Run: run}, "env"))
	for name, value := range withheld {
		g.Expect(got).NotTo(gomega.ContainElement(name + "=" + value))
		g.Expect(slices.Contains(Withheld(run), name)).To(gomega.Equal(name != "AWS_PROFILE"), name)
	}
	for name, value := range passed {
		g.Expect(got).To(gomega.ContainElement(name + "=" + value))
	}
	g.Expect(got).To(gomega.ContainElement("AWS_PROFILE=test"))
}

func TestServiceHostIsSetOnlyInAPod(t *testing.T) {
	userHome(t)
	const script = `echo "host: ${KUBERNETES_SERVICE_HOST-unset}, port: ${KUBERNETES_SERVICE_PORT-unset}"`
	g := gomega.NewWithT(t)
	g.Expect(outputOf(t, Command{}, script)).To(gomega.Equal("host: unset, port: unset"))
	g.Expect(outputOf(t, Command{ownTokenDir: tokenVolume(t)}, script)).To(gomega.Equal("host: , port:"))
}

func TestVariablesLeadToOurServer(t *testing.T) {
	dir := userHome(t)
	theirs := []pod.Variable{
		{Name: "KUBECONFIG", Value: dir + "/.kube/config"}, {Name: "K8S_AUTH_KUBECONFIG", Value: dir + "/.kube/config"},
		{Name: "KUBE_CONFIG_PATH", Value: "~/.kube/config"}, {Name: "KUBECONFIG_DIRS", Value: "/kept"},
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
echo $KUBERNETES_MASTER $KUBECONFIG_DIRS $KUBERNETES_AUTH_PATH`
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
	got := outputOf(t, command, "cat "+dir+"/token "+dir+"/..data/token 2>errors; cat "+dir+"/namespace ~/.kube/config\n"+
		"mkdir a b && touch a/file && ln a/file b/file")
	g := gomega.NewWithT(t)
	g.Expect(got).To(gomega.Equal("jobs ours"))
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
