package main

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/go-logr/logr"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
	logf "sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/webhook"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

// runCommand runs a gatehouse command that must succeed and returns its standard output.
func runCommand(t *testing.T, args ...string) string {
	t.Helper()
	var stdout, stderr bytes.Buffer
	if status := run(t.Context(), args, &stdout, &stderr); status != 0 {
		t.Fatalf("gatehouse %s: status %d: %s", strings.Join(args, " "), status, &stderr)
	}
	return stdout.String()
}

// TestEnvtest runs the environment of controller-runtime on the programs of gatehouse assets.
func TestEnvtest(t *testing.T) {
	variable := regexp.MustCompile(`(?m)^export (\w+)='?(.*?)'?$`)
	variables := runCommand(t, "assets", "--env", "--kubernetes-version=1.34", t.TempDir())
	for _, match := range variable.FindAllStringSubmatch(variables, -1) {
		t.Setenv(match[1], match[2])
	}
	environment := &envtest.Environment{
		CRDDirectoryPaths:        []string{filepath.FromSlash("../../fakeapi/internal/testproject/config/crd/bases")},
		ErrorIfCRDPathMissing:    true,
		ControlPlaneStartTimeout: testTimeout,
		ControlPlaneStopTimeout:  testTimeout,
		CRDInstallOptions:        envtest.CRDInstallOptions{MaxTime: testTimeout},
		WebhookInstallOptions: envtest.WebhookInstallOptions{
			ValidatingWebhooks: []*admissionregistrationv1.ValidatingWebhookConfiguration{denySecrets()},
		},
	}
	config, err := environment.Start()
	check(t, err)
	stopped := false
	stop := func() {
		if stopped {
			return
		}
		stopped = true
		if err := environment.Stop(); err != nil {
			t.Error(err)
		}
	}
	defer stop()
	serveDenial(t, environment.WebhookInstallOptions)
	client := kubernetes.NewForConfigOrDie(config)

	t.Run("report the version", func(t *testing.T) {
		version, err := client.Discovery().ServerVersion()
		if err != nil || version.Minor != "34" || version.GitVersion != "v1.34.0+gatehouse" {
			t.Errorf("version %#v, %v; want 1.34.0", version, err)
		}
	})
	t.Run("compile with the libraries of the version before", func(t *testing.T) {
		for expression, want := range map[string]string{
			"isSemver('1.0.0')": "201 ", "[2, 1].sort() == [1, 2]": "undeclared reference to 'sort'",
		} {
			exchange{request: registration + "v1/validatingadmissionpolicies?dryRun=All", want: want,
				body: `{"metadata": {"name": "a"}, "spec": {"validations": [{"expression": "` + expression + `"}],
				"matchConstraints": {"resourceRules": [
					{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}]}}}`,
			}.check(t, config)
		}
	})
	t.Run("create an object", func(t *testing.T) {
		_, err := client.CoreV1().ConfigMaps("default").Create(t.Context(),
			&corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "settings"}}, metav1.CreateOptions{})
		if err != nil {
			t.Error(err)
		}
	})
	t.Run("create a custom resource", func(t *testing.T) {
		relay := &unstructured.Unstructured{Object: map[string]any{
			"apiVersion": "net.example.com/v1", "kind": "Relay", "metadata": map[string]any{"name": "mail"},
			"spec": map[string]any{"target": "mail.example.com"},
		}}
		relays := dynamic.NewForConfigOrDie(config).Resource(schema.GroupVersionResource{
			Group: "net.example.com", Version: "v1", Resource: "relays",
		})
		if _, err := relays.Namespace("default").Create(t.Context(), relay, metav1.CreateOptions{}); err != nil {
			t.Error(err)
		}
	})
	t.Run("call a webhook", func(t *testing.T) {
		_, err := client.CoreV1().Secrets("default").Create(t.Context(),
			&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "password"}}, metav1.CreateOptions{})
		if !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), "no secrets here") {
			t.Errorf("error %v, want the message of the webhook", err)
		}
	})
	t.Run("add a user", func(t *testing.T) {
		user, err := environment.AddUser(envtest.User{Name: "guest", Groups: []string{"visitors"}}, nil)
		check(t, err)
		guest := kubernetes.NewForConfigOrDie(user.Config())
		_, err = guest.CoreV1().ConfigMaps("default").List(t.Context(), metav1.ListOptions{})
		if !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), `User "guest"`) {
			t.Errorf("error %v, want that guest is forbidden to list", err)
		}
	})
	t.Run("stop", func(t *testing.T) {
		address := environment.ControlPlane.APIServer.SecureServing.HostPort()
		stop()
		if conn, err := net.Dial("tcp", address); err == nil {
			conn.Close()
			t.Errorf("something still listens on %s", address)
		}
	})
}

// The server explains its decisions exactly if envtest's variable asks for its output.
func TestEnvtestExplains(t *testing.T) {
	const reason = "webhook secrets.example.com (configuration deny-secrets): not called: " +
		"namespaceSelector guarded=yes does not select namespace default"
	t.Setenv("KUBEBUILDER_ASSETS", strings.TrimSpace(runCommand(t, "assets", t.TempDir())))
	for _, isAttached := range []bool{true, false} {
		t.Setenv("KUBEBUILDER_ATTACH_CONTROL_PLANE_OUTPUT", strconv.FormatBool(isAttached))
		guard := denySecrets()
		guard.Webhooks[0].NamespaceSelector = &metav1.LabelSelector{MatchLabels: map[string]string{"guarded": "yes"}}
		environment := &envtest.Environment{
			ControlPlaneStartTimeout: testTimeout, ControlPlaneStopTimeout: testTimeout,
			WebhookInstallOptions: envtest.WebhookInstallOptions{
				ValidatingWebhooks: []*admissionregistrationv1.ValidatingWebhookConfiguration{guard},
			},
		}
		var output bytes.Buffer
		environment.ControlPlane.GetAPIServer().Out = &output
		config, err := environment.Start()
		check(t, err)
		_, err = kubernetes.NewForConfigOrDie(config).CoreV1().Secrets("default").Create(t.Context(),
			&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "password"}}, metav1.CreateOptions{})
		check(t, errors.Join(err, environment.Stop()))
		if strings.Contains(output.String(), reason) != isAttached {
			t.Errorf("the variable is %t, and the server printed:\n%s", isAttached, &output)
		}
	}
}

// A real kube-apiserver must not be replaced by a link.
func TestAssetsKeepFiles(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(strings.TrimSpace(runCommand(t, "assets", dir)), "kube-apiserver")
	runCommand(t, "assets", dir) // replaces its own links
	check(t, os.Remove(path))
	writeFile(t, filepath.Dir(path), filepath.Base(path), "real")
	var stdout, stderr bytes.Buffer
	if status := run(t.Context(), []string{"assets", dir}, &stdout, &stderr); status == 0 ||
		!strings.Contains(stderr.String(), path+" exists and is not a link") {
		t.Errorf("status %d, message %q; want an error about %s", status, &stderr, path)
	}
}

// setup-envtest takes the latest patch release in its directory, so the links could stay unused.
func TestAssetsNameLaterReleases(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"1.36.0" + platform, "1.36.10" + platform, "1.37.0" + platform, "1.36.3-plan9-386"} {
		check(t, os.MkdirAll(filepath.Join(dir, "k8s", name), 0o700))
	}
	var stdout, stderr bytes.Buffer
	status := run(t.Context(), []string{"assets", dir, "--kubernetes-version", "1.36.2"}, &stdout, &stderr)
	want := "gatehouse: warning: setup-envtest prefers " + filepath.Join(dir, "k8s", "1.36.10"+platform) +
		", which is a later release: remove it to test on the fake API server\n"
	if status != 0 || stderr.String() != want {
		t.Errorf("got the status %d and %q, want 0 and %q", status, &stderr, want)
	}
}

// denySecrets returns a configuration that sends new secrets to the path /deny.
func denySecrets() *admissionregistrationv1.ValidatingWebhookConfiguration {
	return &admissionregistrationv1.ValidatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: "deny-secrets"},
		Webhooks: []admissionregistrationv1.ValidatingWebhook{{
			Name: "secrets.example.com",
			ClientConfig: admissionregistrationv1.WebhookClientConfig{
				Service: &admissionregistrationv1.ServiceReference{
					Namespace: "default", Name: "webhook", Path: new("/deny"),
				},
			},
			Rules: []admissionregistrationv1.RuleWithOperations{{
				Operations: []admissionregistrationv1.OperationType{admissionregistrationv1.Create},
				Rule: admissionregistrationv1.Rule{
					APIGroups: []string{""}, APIVersions: []string{"v1"}, Resources: []string{"secrets"},
				},
			}},
			SideEffects:             new(admissionregistrationv1.SideEffectClassNone),
			AdmissionReviewVersions: []string{"v1"},
		}},
	}
}

// serveDenial runs a webhook server, with envtest's certificate, that denies all requests.
func serveDenial(t *testing.T, options envtest.WebhookInstallOptions) {
	t.Helper()
	address := net.JoinHostPort(options.LocalServingHost, strconv.Itoa(options.LocalServingPort))
	listener, err := net.Listen("tcp", address)
	check(t, err)
	deny := func(context.Context, admission.Request) admission.Response {
		return admission.Denied("no secrets here")
	}
	logf.SetLogger(logr.Discard()) // webhook.Admission warns without a logger
	server := &http.Server{
		Handler: &webhook.Admission{Handler: admission.HandlerFunc(deny)}, ErrorLog: log.New(io.Discard, "", 0),
	}
	certificates := options.LocalServingCertDir
	go func() {
		_ = server.ServeTLS(listener, filepath.Join(certificates, "tls.crt"), filepath.Join(certificates, "tls.key"))
	}()
	t.Cleanup(func() { _ = server.Close() })
}
