package webhook_test

import (
	"context"
	"encoding/base64"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gomodules.xyz/jsonpatch/v2"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

const talkerVariable = "TALKER_DATABASE"

// talkerManifests are the manifests of runTalker. Each credential is made up, and has the marker.
const talkerManifests = `
apiVersion: v1
kind: Secret
metadata: {name: talker, namespace: shop}
stringData: {url: "postgres://shop:Qz7xInSecret@db.example/shop"}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: talker, namespace: shop}, data: {mail: Qz7xInConfigMap}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: talker, namespace: shop}
spec:
  selector: {matchLabels: {app: talker}}
  template:
    metadata: {labels: {app: talker}}
    spec:
      containers:
      - name: talker
        image: talker
        command: [/talker]
        args: [--address=:9443, --certs=/certs, --secret-name=webhook-cert, --password, Qz7x1]
        env:
        - {name: TALKER_DATABASE, valueFrom: {secretKeyRef: {name: talker, key: url}}}
        - {name: TALKER_MAIL_PASSWORD, valueFrom: {configMapKeyRef: {name: talker, key: mail}}}
        - {name: TALKER_API_KEY, value: Qz7x2}
        ports: [{containerPort: 9443}]
        volumeMounts: [{name: certs, mountPath: /certs}]
      volumes: [{name: certs, secret: {secretName: certs}}]
---
apiVersion: v1
kind: Service
metadata: {name: talker, namespace: shop}
spec: {selector: {app: talker}, ports: [{port: 443, targetPort: 9443}]}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: talker}
webhooks:
- name: talker.example.com
  clientConfig: {service: {name: talker, namespace: shop}}
  rules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [configmaps]}]
  namespaceSelector: {matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, values: [shop]}]}
  sideEffects: None
  admissionReviewVersions: [v1]
`

// runTalker serves a webhook that gets a credential in each possible way, and repeats them without
// their names. The name of the ConfigMap chooses where.
func runTalker() error {
	flags := flag.NewFlagSet("talker", flag.ExitOnError)
	address, certs, fails := flags.String("address", "", ""), flags.String("certs", "", ""), flags.Bool("fail", false, "")
	token, password := flags.String("api-token", "", ""), flags.String("password", "", "")
	flags.String("secret-name", "", "")
	_ = flags.Parse(os.Args[1:]) // it exits after an error
	database, urlErr := url.Parse(os.Getenv(talkerVariable))
	key, keyErr := os.ReadFile(*certs + "/tls.key")
	config, err := clientcmd.BuildConfigFromFlags("", os.Getenv("KUBECONFIG"))
	if err := errors.Join(urlErr, keyErr, err); err != nil {
		return err
	}
	if !strings.HasPrefix(*token, marker) {
		return errors.New("the token is wrong")
	}
	inSecret, _ := database.User.Password()
	values := []string{*token, *password, inSecret}
	for _, name := range []string{"JOB_TOKEN", "RUN_TOKEN", "MAIL_PASSWORD", "API_KEY"} {
		values = append(values, os.Getenv("TALKER_"+name))
	}
	values = append(values, config.BearerToken, string(key))
	text := fmt.Sprintf("commit %s has %q", os.Getenv("GITHUB_SHA"), values)
	if *fails {
		return errors.New("cannot reach the database: " + text)
	}
	decide := func(_ context.Context, r admission.Request) admission.Response {
		fmt.Println(base64.StdEncoding.EncodeToString([]byte(text)))
		switch r.Name {
		case "denied":
			return admission.Denied(text)
		case "panics":
			panic(text)
		}
		data := map[string]string{"copy": *token, "all": text, "apiToken": "Qz7xCompiledIn", "mode": "fast"}
		return admission.Patched("", jsonpatch.NewOperation("add", "/data", data)).WithWarnings(values[:4]...)
	}
	handler := &admission.Webhook{Handler: admission.HandlerFunc(decide), RecoverPanic: new(false)}
	return http.ListenAndServeTLS("127.0.0.1"+*address, *certs+"/tls.crt", *certs+"/tls.key", handler)
}

const commitSHA = "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b"

// talkerProject returns the options for the talker, and sets the variables of its job.
func talkerProject(t *testing.T) webhook.Options {
	t.Helper()
	t.Setenv("TALKER_JOB_TOKEN", "Qz7xInJob")
	t.Setenv("GITHUB_SHA", commitSHA)
	files := map[string]string{
		"gatehouse.yaml": "{manifests: [talker.yaml], samples: [maps], tests: [test.yaml], " +
			"run: {env: {TALKER_RUN_TOKEN: Qz7xInRun, TALKER_JOB_TOKEN: '${env:TALKER_JOB_TOKEN}'}}}",
		"talker.yaml": talkerManifests,
		"test.yaml": `cases:
- {name: compares, create: maps/changed.yaml, expect: {object: {data: {copy: Qz7xInFlag}}, warned: Qz7xInSecret}}
- {name: compares-denial, create: maps/denied.yaml, expect: {denied: Qz7xInJob}}
- {name: differs, create: maps/changed.yaml, expect: {object: {data: {copy: Qz7xInJob, apiToken: gatehouse}}}}
`,
	}
	for _, name := range []string{"changed", "denied", "panics"} {
		files["maps/"+name+".yaml"] = "{apiVersion: v1, kind: ConfigMap, metadata: {name: " + name + "}}"
	}
	o := project{files: files}.options(t)
	o.Handler, o.Program = nil, []string{testBinary(t), "--api-token=Qz7xInFlag"}
	o.Command, o.Inputs = append([]string{"gatehouse", "webhook", "--"}, o.Program...), webhook.NoInputs
	return o
}

// wantNoCredential is like wantNoMarker, and also looks for the token and the key that Gatehouse made.
func wantNoCredential(t *testing.T, text string) {
	t.Helper()
	wantNoMarker(t, text)
	for _, sign := range []string{"eyJhbGci", "PRIVATE KEY-----\nM", `PRIVATE KEY-----\nM`} {
		if i := strings.Index(text, sign); i >= 0 {
			t.Errorf("a credential is shown in:\n%s", text[max(i-300, 0):i+len(sign)])
		}
	}
}

// TestNoCredentialIsWritten tests the promise of SECURITY.md.
func TestNoCredentialIsWritten(t *testing.T) {
	const quote = "commit " + commitSHA + ` has ["[redacted]" "[redacted]" "[redacted]"`
	for name, tt := range map[string]struct {
		flag, manifests string
		wants           []string
	}{
		"it runs": {wants: []string{
			"panic serving", "denies the object: " + quote, "review.json", "Run it again", "baseline.yaml", "fast",
			"--secret-name=webhook-cert --password '[redacted]'", "--api-token=[redacted]",
		}},
		"it does not start":    {flag: "--fail", wants: []string{"cannot reach the database: " + quote, "--api-token=[redacted]"}},
		"a manifest is broken": {manifests: "{kind: [", wants: []string{"report.json"}},
	} {
		t.Run(name, func(t *testing.T) {
			var progress strings.Builder
			o, out := talkerProject(t), t.TempDir()
			o.Program = append(o.Program, strings.Fields(tt.flag)...)
			o.Explain, o.Progress, o.Reports, o.Failures = true, &progress, output.Files{Dir: out}, out+"/failures"
			if tt.manifests != "" {
				o.Manifests = []string{"-"}
				o.Stdin = strings.NewReader(tt.manifests)
			}
			report, err := webhook.Check(t.Context(), o)
			all := fmt.Sprintln(&progress, allText(report), err) + filesIn(t, out)
			if name == "it runs" {
				o.Baseline, o.WriteBaseline = filepath.Join(t.TempDir(), "baseline.yaml"), true
				check(t, o)
				all += filesIn(t, filepath.Dir(o.Baseline))
				wantComparisons(t, report)
			}
			wantNoCredential(t, all)
			for _, want := range tt.wants {
				if !strings.Contains(all, want) {
					t.Errorf("the output lacks %q:\n%s", want, allText(report))
				}
			}
		})
	}
}

// wantComparisons fails a test unless the cases of the talker were compared with the real values.
func wantComparisons(t *testing.T, report reports.Report) {
	t.Helper()
	var outcomes []reports.Outcome
	for _, c := range report.Cases {
		outcomes = append(outcomes, c.Outcome)
	}
	if want := []reports.Outcome{reports.Pass, reports.Pass, reports.Fail}; !slices.Equal(outcomes, want) {
		t.Errorf("the cases have the outcomes %v, want %v", outcomes, want)
	}
}

func TestInitAsksForAVariable(t *testing.T) {
	skipIfShort(t, "it starts the program four times")
	o, out := talkerProject(t), t.TempDir()
	dir := filepath.Dir(o.ConfigFile)
	withPassword := filepath.Join(dir, "with-password.yaml")
	const sample = "{apiVersion: v1, kind: ConfigMap, metadata: {name: db}, data: {password: swordfish, a: b}}"
	if err := os.WriteFile(withPassword, []byte(sample), 0o600); err != nil {
		t.Fatal(err)
	}
	o.Manifests = []string{filepath.Join(dir, "talker.yaml")}
	o.Samples = []string{filepath.Join(dir, "maps/changed.yaml"), filepath.Join(dir, "maps/denied.yaml"), withPassword}
	o.ConfigFile, o.Tests, o.Inputs = filepath.Join(out, "gatehouse.yaml"), []string{out}, 1
	o.Program = append(o.Program, "--password", "Qz7xInJob")
	lines, err := webhook.Init(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	all := strings.Join(lines, "\n") + filesIn(t, out)
	wantNoCredential(t, strings.ReplaceAll(all, "swordfish", marker))
	for _, want := range []string{
		"--api-token=${env:WEBHOOK_API_TOKEN}", "WEBHOOK_API_TOKEN, which you must set",
		"${env:TALKER_JOB_TOKEN}", "TALKER_JOB_TOKEN, which has it now", "mode: fast",
	} {
		if !strings.Contains(all, want) {
			t.Errorf("the output lacks %q:\n%s", want, all)
		}
	}

	written := webhook.Options{ConfigFile: o.ConfigFile, Inputs: webhook.NoInputs, Focus: "webhook/"}
	written.Tests = []string{filepath.Join(out, "webhook.yaml")}
	_, err = webhook.Check(t.Context(), written)
	if !errors.As(err, new(*reports.InputError)) || !strings.Contains(err.Error(), "variable WEBHOOK_API_TOKEN") {
		t.Errorf("without the variable, the error is %v", err)
	}
	t.Setenv("WEBHOOK_API_TOKEN", "Qz7xInFlag")
	if report := check(t, written); len(report.Cases) < 3 || report.Verdict != reports.VerdictPassed {
		t.Errorf("the table does not pass:\n%s", allText(report))
	}
}
