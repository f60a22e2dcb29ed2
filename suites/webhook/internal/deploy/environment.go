package deploy

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/pod"
)

// This file has the variables of a local program. They lead Kubernetes clients to Gatehouse's API
// server, instead of the user's cluster or the one in which Gatehouse runs. The user's credentials are
// withheld, because the program's controllers would use them for each test object.

// clusterVariable matches the names of the variables from which clients take the address of an API
// server, or credentials for it. Several clients prefer them to a kubeconfig.
var clusterVariable = regexp.MustCompile(`(?i)^(` + strings.Join([]string{
	`KUBERNETES_(SERVICE_(HOST|PORT\w*)|PORT(_\d+_TCP\w*)?)`, // the kubelet sets them
	`KUBERNETES_MASTER`, // client-go and fabric8
	`KUBERNETES_(AUTH_(TOKEN|BASIC|TRY|SERVICEACCOUNT)|CERTS_(CA|CLIENT)_|IMPERSONATE_)\w*`, // fabric8
	`(QUARKUS|SPRING_CLOUD)_KUBERNETES_CLIENT_((API_SERVER|MASTER)_URL|(OAUTH_)?TOKEN|(CA|CLIENT)_\w+)`,
	`HELM_KUBE(APISERVER|CONTEXT|TOKEN|CAFILE)`,
	`K8S_AUTH_(HOST|CONTEXT|API_KEY)`,                       // Ansible
	`KUBE_(HOST|URL|TOKEN|CTX|CA_PEM(_FILE)?|CONFIG_PATHS)`, // Terraform and GitLab
}, "|") + `)$`)

// accountVariable matches the names of the variables that choose an account or lead to its credentials,
// without being one: for the SDKs of AWS, Azure and Google Cloud, and for some common tools. Regions and
// endpoints are not among them.
var accountVariable = regexp.MustCompile(`(?i)^(` + strings.Join([]string{
	`(AWS|BOTO|AZURE|AZD|ARM|GOOGLE|GCLOUD|GCP|CLOUDSDK)_(\w+_)?(PROFILES?|CONFIG|CREDENTIALS?|KEY|KEYFILE|TOKEN|ROLE|` +
		`IDENTITY|ACCOUNT|CLIENT|TENANT|SUBSCRIPTION|USERNAME|AUTH|PROJECT|SSO|LOGIN|MSI|OIDC|` +
		`CONNECTION|CERTIFICATE|SAS)(_\w+)?`,
	`(MSI|IDENTITY|IMDS)_(ENDPOINT|HEADER)`, // the managed identities of Azure
	`BOTO_PATH|XDG_CONFIG_HOME|SSH_AUTH_SOCK|DOCKER_CONFIG|NETRC|SOPS_AGE_KEY_FILE|\w*(DB|PG|SQL|STORE|ASK)PASS(FILE)?`,
}, "|") + `)$`)

// isWithheld reports whether a variable of this process is a credential or leads to one.
func isWithheld(name, value string) bool {
	return name != "PATH" && value != "" && (accountVariable.MatchString(name) || secrets.MayGrantAccess(name, value))
}

// Withheld returns the names of the variables of this process that a local program does not get, because
// they are credentials or lead to some.
func Withheld(run config.Run) (names []string) {
	for _, variable := range os.Environ() {
		name, value, _ := strings.Cut(variable, "=")
		if _, isPassed := run.Env[name]; !isPassed && isWithheld(name, value) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// kubeconfigName matches the name of a flag or a variable whose value may be the path of a kubeconfig.
var kubeconfigName = regexp.MustCompile(`(?i)kube[-_]?config([-_]?(path|file))?$`)

// withKubeconfig returns an argument or the value of a variable. If that names a kubeconfig file, it
// replaces the path by kubeconfig.
func withKubeconfig(v pod.Variable, kubeconfig string) string {
	name, prefix, value := v.Name, "", v.Value
	if flag, rest, hasValue := strings.Cut(v.Value, "="); hasValue && strings.HasPrefix(flag, "-") {
		name, prefix, value = flag, flag+"=", rest
	}
	isPath := filepath.IsAbs(value) || strings.IndexAny(value, "/~.") == 0
	if !isPath || !kubeconfigName.MatchString(name) {
		return v.Value
	}
	return prefix + kubeconfig
}

// checkKubeconfigVariable returns an error if run.env names another kubeconfig than Gatehouse's.
func checkKubeconfigVariable(run config.Run) error {
	if value := run.Env["KUBECONFIG"]; value != "" && value != "${kubeconfig}" {
		return fmt.Errorf("env: KUBECONFIG is %q, so the program could change an existing cluster: remove the "+
			"variable, and add the objects that the program needs to the manifests", value)
	}
	return nil
}

// environment returns the variables of the process. A later one replaces an earlier one.
func (h *localHost) environment() []string {
	env := slices.Concat(h.inheritedVariables(), toolVariables(h.userDir))
	if h.command.Run.Env["HOME"] == "" { // otherwise, the default leads to the user's own
		env = append(env, "XDG_CONFIG_HOME="+h.configDir())
	}
	env = append(env, "TMPDIR="+filepath.Join(h.root, tempDir))
	for _, variable := range h.command.Container.Env {
		// The program is not in its image, so it keeps the PATH of this machine.
		if variable.Name != "PATH" && !clusterVariable.MatchString(variable.Name) {
			env = append(env, variable.Name+"="+h.local(variable))
		}
	}
	env = append(env, h.serverVariables()...)
	for name, value := range h.command.Run.Env {
		env = append(env, name+"="+config.Expand(value, h.values))
	}
	return slices.Concat(env, homeVariables(h.homeDir()), []string{javaOptions(env, h.javaHomeDir())})
}

// inheritedVariables returns the variables of this process, without credentials and those that
// lead to a cluster.
func (h *localHost) inheritedVariables() (env []string) {
	for _, variable := range os.Environ() {
		name, value, _ := strings.Cut(variable, "=")
		if !clusterVariable.MatchString(name) && !isWithheld(name, value) {
			env = append(env, name+"="+withKubeconfig(pod.Variable{Name: name, Value: value}, h.values["kubeconfig"]))
		}
	}
	return env
}

// serverVariables returns the variables that name Gatehouse's API server.
func (h *localHost) serverVariables() []string {
	variables := []string{"KUBECONFIG=" + h.values["kubeconfig"], "KUBERNETES_MASTER=https://" + h.command.APIServer}
	switch host, port, _ := net.SplitHostPort(h.command.APIServer); {
	case h.command.Run.ContainerPaths:
		return append(variables, "KUBERNETES_SERVICE_HOST="+host, "KUBERNETES_SERVICE_PORT="+port)
	case isDir(h.command.ownTokenDir): // if they are unset, some clients send the pod's token to kubernetes.default.svc
		return append(variables, "KUBERNETES_SERVICE_HOST=", "KUBERNETES_SERVICE_PORT=")
	}
	return variables
}

// javaOptions returns the variable that sets Java's user.home, with the options that env has in it.
func javaOptions(env []string, homeDir string) string {
	const prefix = "JAVA_TOOL_OPTIONS="
	others := ""
	for _, variable := range env {
		if value, isOptions := strings.CutPrefix(variable, prefix); isOptions {
			others = " " + value
		}
	}
	return prefix + `-Duser.home="` + homeDir + `"` + others
}
