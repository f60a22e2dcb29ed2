package webhook_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/source"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy"
)

// operator describes the manifests of runOperator. As in many charts, their objects have no namespace.
type operator struct {
	// mode is the flag --mode, which chooses a behavior.
	mode string
	// certificate and key replace the file names cert.pem and key.pem in the volume. volume has further
	// fields of its source.
	certificate, key, volume string
	// container is a second container, and port a second port of the Service.
	container, port string
	// role replaces cluster-admin.
	role string
	// certManager has the fields of an object of cert-manager. The operator then has no permission to create
	// CRDs, so that no run waits for that one.
	certManager string
	// settings replaces the name of the object that the operator needs. version is a patch for the version
	// in its CRD.
	settings, version string
	// webhook gets the Service, and by default matches only new ConfigMaps in the namespace tenant.
	webhook configuration
	more    string
}

const operatorManifests = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: operator}
spec:
  selector: {matchLabels: {app: operator}}
  template:
    metadata: {labels: {app: operator}}
    spec:
      serviceAccountName: operator
      containers:
      - name: manager
        image: operator
        command: [/manager]
        args: [--address=:9443, --certificate=/operator/certs/%s, --key=/operator/certs/%s, --mode=$(MODE)]
        env:
        - {name: MODE, valueFrom: {configMapKeyRef: {name: operator, key: mode}}}
        - {name: OPERATOR_POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        ports: [{name: https, containerPort: 9443}]
        readinessProbe: {httpGet: {path: /ready, port: https, scheme: HTTPS}}
        volumeMounts: [{name: certs, mountPath: /operator/certs}]
      %s
      volumes: [{name: certs, secret: {secretName: certs, %s}}]
---
{apiVersion: v1, kind: ServiceAccount, metadata: {name: operator}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: operator}, data: {mode: %s}}
---
apiVersion: v1
kind: Service
metadata: {name: operator}
spec: {selector: {app: operator}, ports: [{name: https, port: 443, targetPort: https}, %s]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: operator}
roleRef: {kind: ClusterRole, name: %s}
subjects: [{kind: ServiceAccount, name: operator, namespace: shop}]
---
{apiVersion: example.com/v1, kind: Settings, metadata: {name: %s}}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: settings.example.com}
spec:
  group: example.com
  scope: Cluster
  names: {plural: settings, singular: setting, kind: Settings}
  versions: [%s]
`

const plainCertificate = "kind: Certificate, spec: {secretName: certs}"

// String returns the manifests.
func (o operator) String() string {
	const reader = `{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: reader},
  rules: [{apiGroups: ["*"], resources: ["*"], verbs: [get]}, {apiGroups: [""], resources: [secrets], verbs: ["*"]}]}`
	if o.certManager != "" {
		o.role = "reader"
		o.more = documents(o.more, reader, "{apiVersion: cert-manager.io/v1, metadata: {name: operator}, "+o.certManager+"}")
	}
	if o.container != "" {
		o.container = "- " + o.container
	}
	c := o.webhook
	c.Name, c.Client, c.ReviewVersions = "operator", "{service: {name: operator, namespace: shop}}", "v1"
	c.Rules = cmp.Or(c.Rules, checktest.Rule("CREATE", "v1", "configmaps"))
	c.Namespaces = cmp.Or(c.Namespaces, "{matchLabels: {kubernetes.io/metadata.name: tenant}}")
	version := checktest.With("{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}",
		o.version)
	return fmt.Sprintf(operatorManifests, cmp.Or(o.certificate, "cert.pem"), cmp.Or(o.key, "key.pem"), o.container,
		o.volume, cmp.Or(o.mode, "usual"), o.port, cmp.Or(o.role, "cluster-admin"), cmp.Or(o.settings, "default"),
		version) + documents(c.String(), o.more)
}

// project returns the operator with a sample, for a check of its start and its responses.
func (o operator) project() project {
	return project{
		manifests: o.String(), samples: blue, isProcess: true, focus: "contract.(answers|process.starts)", inputs: 3,
	}
}

func (o operator) options(t *testing.T) webhook.Options { return o.project().options(t) }

const buildArgument = "build-kustomizations"

// TestMain runs the test binary as the operator, the injector or the talker if it has the environment
// of that pod, and as the child process of a Sandbox if it has buildArgument.
func TestMain(m *testing.M) {
	if slices.Contains(os.Args, buildArgument) {
		_ = source.ServeBuilds() // the parent sees that no response comes
		return
	}
	if os.Getenv(injectorVariable) != "" {
		log.Fatal(runInjector(context.Background()))
	}
	if os.Getenv(talkerVariable) != "" {
		log.Fatal(runTalker())
	}
	if os.Getenv("OPERATOR_POD") == "" {
		os.Exit(m.Run())
	}
	fmt.Fprintln(os.Stderr, runOperator(context.Background()))
	os.Exit(1)
}

// runOperator reads the objects that it needs, and then serves a webhook that allows everything.
func runOperator(ctx context.Context) error {
	flags := flag.NewFlagSet("operator", flag.ExitOnError)
	address, mode := flags.String("address", "", ""), flags.String("mode", "", "")
	certificate, key := flags.String("certificate", "", ""), flags.String("key", "", "")
	flags.String("p", "", "")
	_ = flags.Parse(os.Args[1:]) // it exits after an error
	if log, err := os.OpenFile("starts", os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600); err == nil {
		fmt.Fprintln(log)
	}
	if starts, _ := os.ReadFile("starts"); *mode == "starts-once" && len(starts) > 1 {
		return errors.New("the lock is taken")
	}
	if starts, _ := os.ReadFile("starts"); *mode == "waits-for-a-lock" && len(starts) > 1 {
		time.Sleep(time.Hour)
	}
	if starts, _ := os.ReadFile("starts"); *mode == "exits" || (*mode == "exits-once" && len(starts) == 1) {
		os.Exit(0)
	}
	if *mode == "reconciler-panics" {
		const trace = "panic: nil map\nmain.reconcile()\n\t/src/controller.go:12\n"
		go wait.Forever(func() { fmt.Print(trace) }, 5*time.Millisecond)
	}
	if *mode == "cluster-name" {
		return errors.New("cannot connect to kubernetes.default.svc:443")
	}
	loader := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(clientcmd.NewDefaultClientConfigLoadingRules(),
		&clientcmd.ConfigOverrides{})
	namespace, _, _ := loader.Namespace() // ClientConfig has the same errors
	config, err := loader.ClientConfig()
	if *mode == "in-cluster" {
		config, err = rest.InClusterConfig()
	}
	if err != nil {
		return err
	}
	for _, path := range []string{
		"/apis/example.com/v1/settings/default", "/apis/apps/v1/namespaces/shop/deployments/operator",
		"/api/v1/namespaces/" + namespace + "/pods/" + os.Getenv("OPERATOR_POD"),
	} {
		if err := kubernetes.NewForConfigOrDie(config).RESTClient().Get().AbsPath(path).Do(ctx).Error(); err != nil {
			return err
		}
	}
	if err := prepareOperator(ctx, *mode, config); err != nil {
		return err
	}
	if *mode == "repeats" {
		for second := range 20 {
			fmt.Printf("12:00:%02d.5 waiting for the database\n\tretrying\n", second)
		}
		return errors.New("gave up")
	}
	isLeader := (*mode == "leader-crashes" || *mode == "needs-lease") && takesLease(ctx, config)
	if *mode == "needs-lease" && !isLeader {
		fmt.Println("the lease is held")
		return errors.New("another process is running")
	}
	if _, field, isReader := strings.Cut(*mode, "reads-"); isReader {
		go exitForSettings(ctx, config, field)
	}
	mux := http.NewServeMux()
	mux.HandleFunc("/ready", func(w http.ResponseWriter, _ *http.Request) {
		if *mode == "never-ready" || (*mode == "writes-later" && createSettings(ctx, config) != nil) {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	decide := func(_ context.Context, r admission.Request) admission.Response {
		if (*mode == "crashes" && r.Name == "sky") || *mode == "always-crashes" || *mode == "starts-once" {
			os.Exit(1)
		}
		if strings.HasPrefix(*mode, "reviews-") && bytes.Contains(r.OldObject.Raw, []byte(`"conditions"`)) {
			exitForCondition()
		}
		if isLeader {
			crashAsLeader()
		}
		if *mode == "quotes-keystore" {
			fmt.Println(quoteKeystore(*key))
			return admission.Errored(http.StatusInternalServerError, errors.New("panic: "+quoteKeystore(*key)))
		}
		if ending, isRare := strings.CutPrefix(*mode, "once-"); isRare && r.Name != "sky" {
			endOnce(ending)
		}
		if *mode == "gives-up" {
			giveUp()
		}
		if *mode == "reconciler-panics" && r.Name != "sky" {
			if strings.Contains(r.Name, ".") {
				fmt.Print("panic: a dot\nmain.decide()\n\t/src/webhook.go:7\n")
			}
			return admission.Errored(http.StatusInternalServerError, errors.New("wrong name"))
		}
		return admission.Allowed("").WithWarnings("ConfigMaps are deprecated here")
	}
	if path, hasOnePath := strings.CutPrefix(*mode, "serves-"); hasOnePath {
		mux.Handle("/"+path, &admission.Webhook{Handler: admission.HandlerFunc(decide)})
	} else {
		mux.Handle("/", &admission.Webhook{Handler: admission.HandlerFunc(decide)})
	}
	if filepath.Ext(*key) == ".p12" {
		return serveWithKeystore("127.0.0.1"+*address, *key, mux)
	}
	return http.ListenAndServeTLS("127.0.0.1"+*address, *certificate, *key, mux)
}

// takesLease reports whether this process has created the Lease of the operator.
func takesLease(ctx context.Context, config *rest.Config) bool {
	leases := kubernetes.NewForConfigOrDie(config).CoordinationV1().Leases("shop")
	if _, err := leases.Get(ctx, "operator", metav1.GetOptions{}); err == nil {
		return false
	}
	lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Name: "operator"}}
	_, err := leases.Create(ctx, lease, metav1.CreateOptions{})
	return err == nil
}

// crashAsLeader prints a stack trace during the first review, and ends the operator during the
// second. So it looks like a controller that crashes between two reviews.
func crashAsLeader() {
	if os.Mkdir("printed", 0o700) != nil {
		os.Exit(2)
	}
	fmt.Print("panic: nil map\nmain.reconcile()\n\t/src/controller.go:12\n")
}

// giveUp prints why the operator ends during its first review, and ends it during the second.
func giveUp() {
	switch {
	case os.Mkdir("printed", 0o700) == nil:
		fmt.Println("the lease is lost; the password was ultramarine")
	case os.Mkdir("ended", 0o700) == nil:
		os.Exit(7)
	}
}

func TestProcessRunsAsItsPod(t *testing.T) {
	t.Parallel()
	o := operator{certManager: "kind: Issuer"}.options(t)
	o.Focus, o.RotationWait = "", time.Millisecond
	report := check(t, o)
	got := allText(report)
	if len(report.Gaps) > 0 || keys(report, reports.LevelFailure) != nil || !strings.Contains(got, "1 of 1 webhook") {
		t.Errorf("want no gap and no failure:\n%s", got)
	}
	for _, want := range []string{"/operator/certs/key.pem", "--mode=usual", "Issuer", " requests to the API server; "} {
		wantContains(t, got, want)
	}
}

func TestContainerPaths(t *testing.T) {
	t.Parallel()
	o := operator{mode: "in-cluster"}.options(t)
	if _, err := webhook.Check(t.Context(), o); err == nil || !strings.Contains(err.Error(), "add --container-paths") {
		t.Errorf("got the error %v, want one that names the flag", err)
	}
	if err := exec.CommandContext(t.Context(), "bwrap", "--dev-bind", "/", "/", "true").Run(); err != nil {
		t.Skipf("bubblewrap does not work here: %v", err)
	}
	o.ContainerPaths = true
	if report := check(t, o); report.Verdict != reports.VerdictPassed {
		t.Errorf("got\n%s", text(report))
	}
}

func TestProgramThatNeedsTheNameOfTheAPIServer(t *testing.T) {
	t.Parallel()
	_, err := webhook.Check(t.Context(), operator{mode: "cluster-name"}.options(t))
	wantMatches(t, fmt.Sprint(err), map[string]int{
		"likely cause: the name kubernetes.default.svc does not resolve here: .*KUBECONFIG": 1, "troubleshooting": 0,
	})
}

func TestProcessThatDoesNotStartIsNotAFailure(t *testing.T) {
	t.Parallel()
	neverReady, wrongKey := operator{mode: "never-ready"}.options(t), operator{}.options(t)
	writeFiles(t, beside(neverReady, ""), map[string]string{
		"gatehouse.yaml": "{manifests: [colors.yaml], run: {command: [manager], ready: {timeout: 3s}}}",
	})
	wrongKey.Program = append(wrongKey.Program, "--key=key.pem")
	for want, o := range map[string]webhook.Options{
		"before it was ready (exit status 0)":            operator{mode: "exits"}.options(t),
		"set run.ready.timeout":                          neverReady,
		"docs/troubleshooting.md#the-webhook-does-not":   wrongKey,
		"GET /apis/example.com/v1/settings/default: 404": operator{settings: "other"}.options(t),
	} {
		report, err := webhook.Check(t.Context(), o)
		if err == nil || !strings.Contains(err.Error(), want) || report.ExitStatus != 3 || len(report.Checked) > 0 {
			t.Errorf("got the error %v and\n%swant exit status 3 and %q", err, text(report), want)
		}
		if strings.Contains(text(report), "no request reaches the webhook") {
			t.Errorf("a gap blames the rules of the webhook:\n%s", text(report))
		}
	}
}

func TestProcessThatCrashesIsStartedFewTimes(t *testing.T) {
	skipIfShort(t, "it starts a webhook many times")
	t.Parallel()
	o := operator{mode: "crashes"}.options(t)
	o.Inputs = webhook.DefaultInputs
	report := check(t, o)
	starts, _ := os.ReadFile(beside(o, "starts"))
	if strings.Count(text(report), "FAIL ") != 1 || len(starts) < 2 || len(starts) > 21 {
		t.Errorf("got %d starts and\n%s", len(starts), text(report))
	}
}

// TestProcessThatAlwaysCrashes uses up the restarts before the findings are confirmed.
func TestProcessThatAlwaysCrashes(t *testing.T) {
	skipIfShort(t, "it starts a webhook many times")
	t.Parallel()
	p := operator{mode: "always-crashes", webhook: mutating("*", "v1", "configmaps")}.project()
	p.focus = ""
	for i := range 13 {
		p.cases += fmt.Sprintf("{name: c%d, create: %s}, ", i, configMap("a, namespace: tenant", ""))
	}
	report := p.check(t)
	got, failures := text(report), fmt.Sprint(keys(report, reports.LevelFailure))
	if !strings.Contains(got, "exited more than") || strings.Contains(got, "could not reproduce") ||
		strings.Contains(got, "did not occur again") ||
		!strings.Contains(failures, "contract.samples.admitted") {
		t.Errorf("want no more restarts, a failure for the sample and nothing inconclusive, got:\n%s", got)
	}
}

func TestFailedRestartShowsItsOutput(t *testing.T) {
	t.Parallel()
	got := text(check(t, operator{mode: "starts-once"}.options(t)))
	wantContains(t, got, "does not start again", "the lock is taken")
}

func TestCertificateFillsAnOptionalVolume(t *testing.T) {
	t.Parallel()
	o := operator{certManager: plainCertificate, volume: "optional: true"}.options(t)
	if report := check(t, o); report.Verdict != reports.VerdictPassed {
		t.Errorf("got\n%s", text(report))
	}
}

func TestFirstStart(t *testing.T) {
	skipIfShort(t, "it starts a webhook many times")
	t.Parallel()
	const (
		emptySecret = "{apiVersion: v1, kind: Secret, metadata: {name: certs}}"
		testPod     = `{apiVersion: v1, kind: Pod, spec: {containers: [{name: a, image: a}]},
  metadata: {name: webhook-test, labels: {app: operator}, annotations: {helm.sh/hook: test}}}`
		isFilled, staysEmpty, optional = "put a certificate into the Secret certs", "no such file", "optional: true"
	)
	roleFor := func(secret string) string {
		return `{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: own}, rules: [
  {apiGroups: ["*"], resources: ["*"], verbs: [get]},
  {apiGroups: [""], resources: [secrets], resourceNames: [` + secret + `], verbs: [update]}]}`
	}
	second := configuration{
		Name: "another", Client: "{service: {name: operator, namespace: shop, port: 444}}",
		Rules: checktest.Rule("CREATE", "v1", "*"), Namespaces: "{}", Fields: "failurePolicy: Ignore",
	}
	for name, test := range map[string]struct {
		want string
		operator
	}{
		"exits once":  {"exited with status 0 before", operator{mode: "exits-once"}},
		"a Helm test": {"passed:", operator{more: testPod}},
		"a Secret for another service account": {
			isFilled, operator{role: "own", more: documents(emptySecret, roleFor("other"))},
		},
		"a Secret for its own service account": {staysEmpty, operator{more: emptySecret}},
		"an optional Secret that a role may change": {
			staysEmpty, operator{role: "own", more: roleFor("certs"), volume: optional},
		},
		"an optional Secret and a role for another": {
			isFilled, operator{role: "own", more: roleFor("other"), volume: optional},
		},
		"two servers": {"another container serves the webhook: operator/second", operator{
			container: "{name: second, image: a, ports: [{containerPort: 444}]}", port: "{name: b, port: 444}",
			more: second.String(),
		}},
	} {
		o := test.options(t)
		o.Focus, o.Inputs = "", webhook.NoInputs
		report, err := webhook.Check(t.Context(), o)
		if got := fmt.Sprint(allText(report), err); !strings.Contains(got, test.want) || report.ExitStatus == 1 {
			t.Errorf("%s: want %q and no failure:\n%s", name, test.want, got)
		}
	}
}

// ownCertificate returns the files of a certificate for a DNS name, from a new authority.
func ownCertificate(t *testing.T, name string) map[string]string {
	t.Helper()
	issuer, err := certs.NewAuthority("own")
	checktest.NoError(t, err)
	files, err := deploy.CertificateFiles(issuer, []string{name})
	checktest.NoError(t, err)
	return map[string]string{
		"tls.crt": string(files["tls.crt"]), "tls.key": string(files["tls.key"]), "ca.crt": string(files["ca.crt"]),
	}
}

func TestIssuerFromASecret(t *testing.T) {
	t.Parallel()
	files := ownCertificate(t, "operator.shop.svc")
	wantPassed(t, operator{
		webhook: configuration{Annotations: "{cert-manager.io/inject-ca-from-secret: shop/certs}"},
		more: fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: certs}, stringData: {cert.pem: %q, key.pem: %q, ca.crt: %q}}",
			files["tls.crt"], files["tls.key"], files["ca.crt"]),
	}.options(t))
}

func TestStackTraceOfAControllerIsNotThatOfACall(t *testing.T) {
	t.Parallel()
	o := operator{mode: "reconciler-panics"}.options(t)
	o.Inputs = 6
	report := check(t, o)
	failures, warnings := keys(report, reports.LevelFailure), keys(report, reports.LevelWarning)
	if len(failures) != 1 || !strings.Contains(text(report), "panic: a dot") || fmt.Sprint(warnings) != "[webhook.traces]" {
		t.Errorf("got %q and %q, want a failure for the handler, and a warning for the controller:\n%s",
			failures, warnings, text(report))
	}
}

func TestConfigurationsOneAfterAnother(t *testing.T) {
	t.Parallel()
	p := project{cases: redIsDenied, clock: checktest.NewClock(), only: "answers$", inputs: 1}
	p.files = map[string]string{"gatehouse.yaml": "tests: [test.yaml]"}
	p.start = func(client *kubernetes.Clientset) error {
		p.clock.AfterFunc(300*time.Millisecond, func() {
			if err := register(client, configuration{Name: "second"}); err != nil {
				t.Error(err)
			}
		})
		return register(client, configuration{Name: "first"})
	}
	wantContains(t, text(p.check(t)), "2 of 2 webhooks")
}

// notesCRD has a conversion webhook.
const notesCRD = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: notes.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: notes, kind: Note}
  conversion:
    strategy: Webhook
    webhook: {conversionReviewVersions: [v1], clientConfig: {url: "https://notes.example.com/"}}
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}
  - {name: v2, served: true, storage: false, schema: {openAPIV3Schema: {type: object}}}
`

func TestOwnIssuerInACRD(t *testing.T) {
	t.Parallel()
	issuer := base64.StdEncoding.EncodeToString([]byte(ownCertificate(t, "notes.example.com")["ca.crt"]))
	var inject func() error
	o := project{
		manifests: notesCRD + administrator, focus: "contract.round-trip.answers", inputs: 5,
		start: func(client *kubernetes.Clientset) error {
			inject = func() error { return patchConversion(client, `{"caBundle": "`+issuer+`"}`) }
			return inject()
		},
		handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if err := errors.Join(inject(), convert(w, r)); err != nil {
				t.Error(err)
			}
		}),
	}.options(t)
	report := check(t, o)
	isRule := func(item reports.Item) bool { return item.Name == o.Focus }
	if report.Verdict != reports.VerdictPassed || !slices.ContainsFunc(report.Checked, isRule) {
		t.Errorf("got\n%s", text(report))
	}
}

// convert answers a ConversionReview for versions that do not differ.
func convert(w http.ResponseWriter, r *http.Request) error {
	var review struct {
		Request struct {
			UID, DesiredAPIVersion string
			Objects                []map[string]any
		}
	}
	if err := json.NewDecoder(r.Body).Decode(&review); err != nil {
		return err
	}
	for _, object := range review.Request.Objects {
		object["apiVersion"] = review.Request.DesiredAPIVersion
	}
	w.Header().Set("Content-Type", "application/json")
	return json.NewEncoder(w).Encode(map[string]any{
		"apiVersion": "apiextensions.k8s.io/v1", "kind": "ConversionReview", "response": map[string]any{
			"uid": review.Request.UID, "result": map[string]any{"status": "Success"},
			"convertedObjects": review.Request.Objects,
		},
	})
}

const loader = "{name: loader, image: loader}"

func TestNotFoundWithoutAContainerIsAGap(t *testing.T) {
	t.Parallel()
	second := configuration{
		Name: "second", Client: "{service: {name: operator, namespace: shop, path: /second}}",
		Rules: checktest.Rule("CREATE", "v1", "configmaps"), Namespaces: "{}",
	}
	for name, test := range map[string]struct {
		operator
		isFailure bool
	}{
		"with a second container": {operator{mode: "serves-second", container: loader}, false},
		"without one":             {operator{mode: "serves-second"}, true},
		"beside a working path":   {operator{mode: "serves-second", container: loader, more: second.String()}, true},
	} {
		o := test.options(t)
		o.Focus, o.Inputs = "contract.endpoint.path", 1
		report := check(t, o)
		got := oneLine(text(report))
		namesLoader := strings.Contains(got, "containers of its pod: loader")
		if (report.ExitStatus == 1) != test.isFailure || namesLoader == test.isFailure {
			t.Errorf("%s: got\n%s", name, text(report))
		}
	}
}

func TestRunSkipsAnAcceptedCaseWithOnlyNotFound(t *testing.T) {
	t.Parallel()
	p := operator{mode: "serves-second", container: loader}.project()
	p.focus, p.table = "", `cases:
- {name: reached, create: {apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: tenant}}}
- {name: skipped, create: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}, expect: skipped}`
	o := p.options(t)
	o.Inputs, o.Baseline, o.WriteBaseline = webhook.NoInputs, filepath.Join(t.TempDir(), "baseline.yaml"), true
	check(t, o)
	o.WriteBaseline = false
	if report := webhook.Run(t, o); !slices.Contains(gapKeys(report), "gap case test/reached") {
		t.Errorf("got\n%s", text(report))
	}
}

// TestShutdownWithoutAHandler starts the operator through env, so that it does not look like a Go program.
func TestShutdownWithoutAHandler(t *testing.T) {
	t.Parallel()
	o := operator{}.options(t)
	o.Focus, o.Inputs = "graceful-shutdown", 1
	wantMatches(t, text(check(t, o)), map[string]int{"^NOTE .*graceful-shutdown .* does not answer": 1, "^passed": 1})
}
