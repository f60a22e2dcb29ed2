package suites_test

import (
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gatehouse-dev/gatehouse/fixtures"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/terminal"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/config"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/faulty"
)

// Environment variables that make this test binary run as a webhook.
const (
	nameVariable    = "GATEHOUSE_FAULTY_WEBHOOK"
	portVariable    = "GATEHOUSE_FAULTY_PORT"
	certDirVariable = "GATEHOUSE_FAULTY_CERTS"
)

func TestMain(m *testing.M) {
	name := os.Getenv(nameVariable)
	if name == "" {
		os.Exit(m.Run())
	}
	all := append(faulty.All(), faulty.Correct(), faulty.CorrectWithOwnPath(), faulty.CorrectWithPolicies())
	i := slices.IndexFunc(all, func(a faulty.Webhook) bool { return a.Name == name })
	server := faulty.Server{Address: "127.0.0.1:" + os.Getenv(portVariable), CertDir: os.Getenv(certDirVariable)}
	if err := all[i].Main(server); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// timeRules are rules that depend on the speed of this machine. The tests ignore unexpected results
// of them.
var timeRules = []string{"contract.time.half-timeout", "contract.response.within-timeout"}

// TestEveryRuleHasFaultyWebhook checks that each behavior in the ledger has a rule, and that each
// rule has a faulty webhook, or a note that says why there is none.
func TestEveryRuleHasFaultyWebhook(t *testing.T) {
	set, err := fixtures.Builtin()
	if err != nil {
		t.Fatal(err)
	}
	rules := webhook.RuleIDs()
	if unique := slices.Compact(slices.Sorted(slices.Values(rules))); len(unique) != len(rules) {
		t.Error("a rule is in the table twice")
	}
	count := map[string]int{}
	for _, a := range faulty.All() {
		count[a.Rule]++
	}
	if area, _ := set.Ledger.Area(webhook.Area); !area.Finished || area.CheckedBy != fixtures.CheckedByWebhook {
		t.Errorf("the area %s is not finished, or not checked by webhook", webhook.Area)
	}
	entries, err := set.Ledger.OfArea(webhook.Area)
	if err != nil {
		t.Fatal(err)
	}
	for _, b := range entries {
		switch {
		case !slices.Contains(rules, b.ID):
			t.Errorf("%s: %s has no rule", b.Position, b.ID)
		case isNotObservable(b) && (count[b.ID] > 0 || b.Level == fixtures.Must):
			t.Errorf("%s: %s cannot be observed according to its notes, but has %d faulty webhooks and level %s",
				b.Position, b.ID, count[b.ID], b.Level)
		case !isNotObservable(b) && count[b.ID] == 0:
			t.Errorf("%s: %s has no faulty webhook, and its notes do not begin with %q",
				b.Position, b.ID, notObservable)
		}
		delete(count, b.ID)
	}
	for _, id := range rules {
		if _, ok := set.Ledger.Behavior(id); !ok {
			t.Errorf("the rule %s is not in the ledger", id)
		}
	}
	for id := range count {
		t.Errorf("a faulty webhook breaks %s, which is not in the ledger", id)
	}
}

// notObservable is the beginning of the notes of behaviors that cannot be checked from outside a webhook.
const notObservable = "cannot be observed from outside"

func isNotObservable(b fixtures.Behavior) bool { return strings.HasPrefix(b.Notes, notObservable) }

// notTriggered are rules that check something the correct webhook never does, such as warnings.
var notTriggered = []string{
	"contract.mutating.idempotent-anyway", "contract.mutating.no-patch-when-denying",
	"contract.registration.if-needed-where-required", "contract.warnings.length", "contract.warnings.no-prefix",
	"contract.audit.key-format", "contract.audit.value-size",
}

// atURL are rules for servers at a URL, and asProcess are rules for servers that Gatehouse starts.
var (
	atURL = []string{"contract.endpoint.certificate-names", "contract.endpoint.certificate-lasting",
		"contract.endpoint.certificate-strong"}
	asProcess = []string{
		"contract.access.allowed", "contract.validating.read-only", "contract.dry-run.none-has-no-effects",
		"contract.dry-run.no-side-effects",
		"contract.side-effects.no-files", "contract.availability.graceful-shutdown",
		"contract.availability.cert-rotation", "contract.availability.restart",
		"contract.time.memory",
	}
)

// TestCorrectWebhook checks that the correct webhook passes all rules, and that almost all rules have
// something to check.
func TestCorrectWebhook(t *testing.T) {
	ledger, err := fixtures.BuiltinLedger()
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		tested       faulty.Webhook
		notTriggered []string
	}{
		{faulty.Correct(), slices.Concat(notTriggered, atURL)},
		{faulty.CorrectWithOwnPath(), slices.Concat(notTriggered, atURL)},
		{faulty.CorrectWithPolicies(), slices.Concat(notTriggered, atURL)},
		{faulty.CorrectAtURL(), slices.Concat(notTriggered, asProcess)},
	} {
		t.Run(test.tested.Name, func(t *testing.T) {
			for _, r := range check(t, test.tested, test.tested.ServerCertificate == nil).Results {
				rule, want := r.Behaviors[0], reports.Pass
				if b, _ := ledger.Behavior(rule); isNotObservable(b) || slices.Contains(test.notTriggered, rule) {
					want = reports.NotRun
				}
				if r.Outcome != want && !slices.Contains(timeRules, rule) {
					t.Errorf("%s: %s, want %s (%s)\n%s", rule, r.Outcome, want, r.Reason, terminal.Describe(r))
				}
			}
		})
	}
}

// TestFaultyWebhooks checks that each faulty webhook is found by the rule that it breaks, and by no other
// rule.
func TestFaultyWebhooks(t *testing.T) {
	for _, tested := range faulty.All() {
		t.Run(strings.TrimPrefix(tested.Rule, "contract.")+" "+tested.Name, func(t *testing.T) {
			t.Parallel()
			report := check(t, tested, tested.NeedsProcess)
			var found []string
			for _, r := range report.Results {
				if r.Outcome == reports.Pass && len(r.Notes) > 0 { // users do not notice the fault
					found = append(found, r.Behaviors[0])
				}
				if r.Outcome == reports.Fail || r.Outcome == reports.Warn || r.Outcome == reports.Error {
					found = append(found, r.Behaviors[0])
					if slices.Contains(timeRules, r.Behaviors[0]) && r.Behaviors[0] != tested.Rule {
						t.Logf("slow at the moment: %s", r.Failures[0].Message)
					} else if r.Behaviors[0] != tested.Rule {
						t.Errorf("%s was reported too:\n%s", r.Behaviors[0], terminal.Describe(r))
					}
					if len(r.Failures) == 0 || r.Failures[0].Advice == "" {
						t.Errorf("%s gives no advice", r.Behaviors[0])
					}
				}
			}
			if !slices.Contains(found, tested.Rule) {
				t.Errorf("the rule did not report the webhook that %s", tested.Name)
			}
		})
	}
}

// TestFixedWebhooks checks that no rule reports a faulty webhook after its fix.
func TestFixedWebhooks(t *testing.T) {
	for _, tested := range faulty.Fixed() {
		t.Run(tested.Name, func(t *testing.T) {
			t.Parallel()
			for _, r := range check(t, tested, tested.NeedsProcess).Results {
				if len(r.Failures) > 0 && !slices.Contains(timeRules, r.Behaviors[0]) {
					t.Errorf("%s was reported:\n%s", r.Behaviors[0], terminal.Describe(r))
				}
			}
		})
	}
}

// TestWebhookTables checks that tables of the webhook's author run with the webhook, and that each case
// has its own result.
func TestWebhookTables(t *testing.T) {
	const table = `title: Pods are labeled
steps:
- create: {apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {containers: [{name: web, image: "registry.example/web:v1"}]}}
  expect: {code: 201, object: {metadata: {labels: {test.example.com/labeled: "${value}"}}}}
cases:
- {name: right, set: {value: "yes"}}
- {name: wrong, set: {value: "no"}}
`
	report := check(t, faulty.Correct(), true, table)
	outcomes := map[string]reports.Outcome{}
	for _, r := range report.Results {
		outcomes[r.ID] = r.Outcome
	}
	for id, want := range map[string]reports.Outcome{"tables/table/right": reports.Pass,
		"tables/table/wrong": reports.Fail} {
		var found []reports.Outcome
		for got, outcome := range outcomes {
			if strings.HasSuffix(got, id) {
				found = append(found, outcome)
			}
		}
		if len(found) != 1 || found[0] != want {
			t.Errorf("%s: %v, want %s", id, found, want)
		}
	}
	if report.ExitStatus != 1 {
		t.Errorf("exit status %d, want 1", report.ExitStatus)
	}
}

// check checks a test webhook, in this process or in a process of its own, with tables of its
// author.
func check(t *testing.T, tested faulty.Webhook, process bool, tables ...string) reports.Report {
	t.Helper()
	dir := t.TempDir()
	files, err := tested.Files()
	if err != nil {
		t.Fatal(err)
	}
	dirs := "[]"
	for _, table := range tables {
		dirs = "[tables]"
		files["tables/table.yaml"] = table
		if err := os.Mkdir(filepath.Join(dir, "tables"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const message = "are not allowed"
	const samples = `
samples:
  setup: [setup.yaml]
  admitted: [admitted.yaml]
  refused: [{file: rejected.yaml, message: ` + message + `}]
`
	var early []string // the rules that the webhook broke before the check ended
	o := webhook.Options{
		Limits: webhook.Limits{
			Load: 10 * time.Millisecond, MemoryReviews: 1500, Memory: time.Minute, Rotation: time.Second,
		},
		Progress: func(text string) {
			if _, rule, found := strings.Cut(text, " ("); found && strings.HasPrefix(text, "- ") {
				early = append(early, strings.TrimSuffix(rule, ")"))
			}
		},
	}
	writeConfig := func(text string) {
		o.ConfigFile = filepath.Join(dir, "gatehouse.yaml")
		if err := os.WriteFile(o.ConfigFile, []byte("manifests: [manifests.yaml]\n"+text+samples), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	switch {
	case tested.ServerCertificate != nil:
		writeConfig(fmt.Sprintf("url: %s\nca: ca.crt", listen(t, tested, filepath.Join(dir, "ca.crt"))))
	case process:
		writeConfig(fmt.Sprintf(`fixtures: %s
run:
  ready: {timeout: 15s}
  command: [%q]
  env: {GOGC: "10", %s: %q, %s: "${port}", %s: "${certDir}"}`,
			dirs, os.Args[0], nameVariable, tested.Name, portVariable, certDirVariable))
	default:
		o.Manifests, o.Handler = []string{filepath.Join(dir, "manifests.yaml")}, tested.NewHandler
		o.Samples = config.Samples{
			Setup:    []string{filepath.Join(dir, "setup.yaml")},
			Admitted: []string{filepath.Join(dir, "admitted.yaml")},
			Refused:  []config.Refused{{File: filepath.Join(dir, "rejected.yaml"), Message: message}},
			User:     tested.User,
		}
	}
	report, err := webhook.Check(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range report.Results {
		wasReported := slices.ContainsFunc(early, func(rule string) bool { return slices.Contains(r.Behaviors, rule) })
		if wasReported && r.Outcome != reports.Fail && r.Outcome != reports.Warn {
			t.Errorf("%s was reported during the check, but not in the end", r.ID)
		}
	}
	return report
}

// listen starts a webhook's server, writes the certificate that verifies it to a file, and returns
// its URL.
func listen(t *testing.T, tested faulty.Webhook, ca string) string {
	t.Helper()
	certificate, key := tested.ServerCertificate.Make()
	pair, err := tls.X509KeyPair(certificate, key)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(ca, certificate, 0o600); err != nil {
		t.Fatal(err)
	}
	handler, err := tested.NewHandler(webhook.Environment{})
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewUnstartedServer(handler)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{pair}}
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	t.Cleanup(server.Close)
	return server.URL
}
