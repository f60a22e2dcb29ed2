package webhook_test

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"gomodules.xyz/jsonpatch/v2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

// marker is in each value of the injector's Secret, on both sides of what programs escape.
const marker = "Qz7x"

const injectorVariable = "INJECTOR_TOKEN"

// injectorManifests are the manifests of runInjector.
const injectorManifests = `
apiVersion: v1
kind: Secret
metadata: {name: injector, namespace: shop}
stringData:
  variable: 'Qz7x "one" \ it''s Qz7x'
  argument: "Qz7x two's  <&> $ Qz7x"
  volume: "Qz7x drei Äpfel Qz7x\n  Qz7x\tC:\\new Qz7x\nQz7x3\n"
  api: "Qz7x four %41 ~ / \U0001F511 and enough text to be cut in each message that quotes it Qz7x"
  key: Qz7xFive
  user: postgres
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: injector, namespace: shop}
spec:
  selector: {matchLabels: {app: injector}}
  template:
    metadata: {labels: {app: injector}}
    spec:
      containers:
      - name: injector
        image: injector
        command: [/injector]
        args: [--address=:9443, --certs=/injector/certs, --file=/injector/secret/volume, --token=$(ARGUMENT)]
        env:
        - {name: INJECTOR_TOKEN, valueFrom: {secretKeyRef: {name: injector, key: variable}}}
        - {name: ARGUMENT, valueFrom: {secretKeyRef: {name: injector, key: argument}}}
        ports: [{containerPort: 9443}]
        volumeMounts: [{name: certs, mountPath: /injector/certs}, {name: secret, mountPath: /injector/secret}]
      volumes: [{name: certs, secret: {secretName: certs}}, {name: secret, secret: {secretName: injector}}]
---
apiVersion: v1
kind: Service
metadata: {name: injector, namespace: shop}
spec: {selector: {app: injector}, ports: [{port: 443, targetPort: 9443}]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: injector, namespace: shop}
roleRef: {kind: ClusterRole, name: cluster-admin}
subjects: [{kind: ServiceAccount, name: default, namespace: shop}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: injector}
webhooks:
- name: injector.example.com
  clientConfig: {service: {name: injector, namespace: shop}}
  rules: [{operations: [CREATE, UPDATE], apiGroups: [""], apiVersions: [v1], resources: [pods]}]
  namespaceSelector: {matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, values: [shop]}]}
  sideEffects: None
  admissionReviewVersions: [v1]
`

// runInjector serves a webhook that gets a Secret in each possible way, and repeats it everywhere.
func runInjector(ctx context.Context) error {
	flags := flag.NewFlagSet("injector", flag.ExitOnError)
	address, certs := flags.String("address", "", ""), flags.String("certs", "", "")
	file, token, fails := flags.String("file", "", ""), flags.String("token", "", ""), flags.Bool("fail", false, "")
	_ = flags.Parse(os.Args[1:]) // it exits after an error
	inVolume, fileErr := os.ReadFile(*file)
	config, err := clientcmd.BuildConfigFromFlags("", os.Getenv("KUBECONFIG"))
	if err := errors.Join(fileErr, err); err != nil {
		return err
	}
	secret, err := kubernetes.NewForConfigOrDie(config).CoreV1().Secrets("shop").Get(ctx, "injector", metav1.GetOptions{})
	if err != nil {
		return err
	}
	values := []string{os.Getenv(injectorVariable), *token, string(inVolume), string(secret.Data["api"])}
	if *fails { // one line that is too long to be shown whole
		return errors.New(strings.Repeat(values[3], 1000))
	}
	decide := func(_ context.Context, r admission.Request) admission.Response {
		response := inject(r.Name, string(secret.Data["key"]), values)
		patch, _ := json.Marshal(response.Patches)
		slog.Info("decided", "object", r.Object.Raw, "patch", base64.StdEncoding.EncodeToString(patch))
		fmt.Printf("%v %s\n", secret.Data, secret.Data)
		return response
	}
	handler := &admission.Webhook{Handler: admission.HandlerFunc(decide), RecoverPanic: new(false)}
	return http.ListenAndServeTLS("127.0.0.1"+*address, *certs+"/tls.crt", *certs+"/tls.key", handler)
}

// inject returns a response with the values. The name of the pod chooses the bug.
func inject(pod, key string, values []string) admission.Response {
	text := fmt.Sprintf("%s %[1]q %+[1]q %s", values, url.Values{"token": values}.Encode())
	agent := corev1.Container{Name: "agent", Image: "agent", Args: values}
	annotate := jsonpatch.NewOperation("add", "/metadata/annotations", map[string]string{key: values[0]})
	switch pod {
	case "denied":
		return admission.Denied(text)
	case "panics":
		panic(text)
	case "invalid":
		agent.Name = text
	case "bad-path":
		annotate.Path = "/" + key + "/" + values[0]
	}
	response := admission.Patched(text, annotate, jsonpatch.NewOperation("add", "/spec/containers/-", agent))
	response.AuditAnnotations = map[string]string{values[1]: text}
	return response.WithWarnings(values...)
}

// injectorProject returns the options for the injector, with a sample and a failing case for each
// of its bugs.
func injectorProject(t *testing.T) webhook.Options {
	t.Helper()
	files := map[string]string{
		"gatehouse.yaml": "{manifests: [injector.yaml], samples: [pods], tests: [test.yaml]}",
		"injector.yaml":  injectorManifests,
		"test.yaml": `cases:
- {name: expects-copy, create: pods/postgres.yaml, expect: {object: {metadata: {annotations: {Qz7xFive: Qz7xFive}}}}}
- {name: expects-no-warning, create: pods/postgres.yaml, expect: {warnings: []}}
- {name: passes, create: pods/postgres.yaml, expect: allowed}
`,
	}
	for _, name := range []string{"postgres", "denied", "panics", "invalid", "bad-path"} {
		files["pods/"+name+".yaml"] = "{apiVersion: v1, kind: Pod, metadata: {name: " + name + "}, " +
			"spec: {containers: [{name: postgres, image: 'postgres:16'}]}}"
		files["test.yaml"] += "- {create: pods/" + name + ".yaml, expect: {object: {spec: {containers: [{}]}}}}\n"
	}
	o := project{files: files}.options(t)
	o.Handler, o.Program, o.Inputs, o.RotationWait = nil, []string{testBinary(t)}, 1, time.Millisecond
	return o
}

// TestNoSecretIsPrinted tests the promise of SECURITY.md.
func TestNoSecretIsPrinted(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct{ flags, wants []string }{
		"it runs": {wants: []string{
			"FAIL contract.idempotent", "panic serving", "denied: [[redacted]", "warning: [redacted]",
			"- '[redacted]'", "image: postgres:16", "name: postgres", `"image":"postgres:16"`,
		}},
		"it does not start": {flags: []string{"--fail"}, wants: []string{"[redacted][redacted]", "--token=[redacted]"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var progress strings.Builder
			o, out := injectorProject(t), t.TempDir()
			o.Program, o.Command = append(o.Program, tt.flags...), []string{"gatehouse", "--", "injector", "Qz7xFive"}
			o.Explain, o.Progress, o.Reports, o.Failures = true, &progress, output.Files{Dir: out}, out+"/failures"
			if testing.Short() { // all rules need a minute
				o.Focus = "expects|denied|panics|contract.(idempotent|process.starts)$"
				o.Samples = []string{filepath.Join(filepath.Dir(o.ConfigFile), "pods", "postgres.yaml")}
			}
			report, err := webhook.Check(t.Context(), o)
			all := fmt.Sprintln(&progress, text(report), allText(report), err) + filesIn(t, out)
			wantNoMarker(t, all)
			for _, want := range tt.wants {
				if !strings.Contains(all, want) {
					t.Errorf("the output lacks %q:\n%s", want, text(report))
				}
			}
		})
	}
	t.Run("baseline", func(t *testing.T) {
		parallelAndSlow(t)
		o, out := injectorProject(t), t.TempDir()
		o.Focus = "expects|denied|panics|contract.(answers|idempotent|messages.*)$"
		o.Inputs, o.Baseline, o.WriteBaseline = 1, filepath.Join(out, "baseline.yaml"), true
		if _, err := webhook.Check(t.Context(), o); err != nil || !strings.Contains(filesIn(t, out), "[redacted]") {
			t.Errorf("got the error %v and the baseline\n%s", err, filesIn(t, out))
		}
		wantNoMarker(t, filesIn(t, out))
	})
	t.Run("init", func(t *testing.T) {
		if testing.Short() {
			t.Skip("it starts the program three times")
		}
		t.Parallel()
		o, out := injectorProject(t), t.TempDir()
		o.Tests = []string{out}
		lines, err := webhook.Init(t.Context(), o)
		if table := filesIn(t, out); err != nil || !strings.Contains(table, "name: agent") {
			t.Errorf("got the error %v and the table\n%s", err, table)
		}
		wantNoMarker(t, fmt.Sprint(lines)+filesIn(t, out))
	})
}

// filesIn returns the names and the contents of all files below a directory.
func filesIn(t *testing.T, dir string) string {
	t.Helper()
	var all strings.Builder
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		fmt.Fprintf(&all, "%s\n%s\n", path, content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all.String()
}

// wantNoMarker fails a test if a text has the marker, also in base64 or as a list of bytes.
func wantNoMarker(t *testing.T, text string) {
	t.Helper()
	texts := []string{text}
	for _, word := range regexp.MustCompile(`[A-Za-z0-9+/]{8,}`).FindAllString(text, -1) {
		for start := range 4 {
			decoded, _ := base64.RawStdEncoding.DecodeString(word[start:]) // its end may be cut
			texts = append(texts, string(decoded))
		}
	}
	text = strings.Join(texts, "\n")
	for _, form := range []string{marker, strings.ToLower(marker), strings.Trim(fmt.Sprint([]byte(marker)), "[]")} {
		if i := strings.Index(text, form); i >= 0 {
			t.Errorf("a value is shown in:\n%s", text[max(i-300, 0):i+len(form)])
		}
	}
}
