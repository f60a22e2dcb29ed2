package webhook_test

import (
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

func TestDebugAcceptsALateResponseAndKeepsTheServers(t *testing.T) {
	parallelAndSlow(t)
	const timeout = time.Second
	var stops atomic.Int32
	impatient := configuration{Fields: "timeoutSeconds: 1"}
	o := project{webhook: impatient, samples: blue, cases: redIsDenied, bug: func(c corev1.ConfigMap) {
		if c.Name == "fire" {
			stops.Add(1)
			time.Sleep(2 * timeout)
		}
	}}.options(t)
	o.Focus = "^test/|in-time|graceful-shutdown"
	report, session, err := webhook.Debug(t.Context(), o)
	if err != nil || session == nil {
		t.Fatal(err, text(report))
	}
	failures := keys(report, reports.LevelFailure, reports.LevelWarning)
	if report.ExitStatus != 3 || len(failures) > 0 || report.Cases[0].Outcome != reports.Pass || stops.Load() != 1 {
		t.Errorf("got the status %d after %d stops:\n%s", report.ExitStatus, stops.Load(), allText(report))
	}
	wantMatches(t, allText(report), map[string]int{"--debug leaves out .*graceful-shutdown": 1})

	config, err := clientcmd.BuildConfigFromFlags("", session.Kubeconfig)
	if err != nil {
		t.Fatal(err)
	}
	red := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "rose"}, Data: map[string]string{"color": "red"}}
	configMaps := kubernetes.NewForConfigOrDie(config).CoreV1().ConfigMaps("default")
	if _, err := configMaps.Create(t.Context(), red, metav1.CreateOptions{}); err == nil ||
		!strings.Contains(err.Error(), "not red") {
		t.Errorf("got the error %v after the run, want the webhook's denial", err)
	}
	if err := session.Stop(); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(session.Kubeconfig); err == nil {
		t.Error("the kubeconfig stays")
	}
}

func TestDebugWritesNoBaseline(t *testing.T) {
	t.Parallel()
	o := project{samples: blue, cases: "{create: red.yaml}"}.options(t)
	o.Inputs, o.Baseline, o.WriteBaseline = webhook.NoInputs, filepath.Join(t.TempDir(), "baseline.yaml"), true
	report, session, _ := webhook.Debug(t.Context(), o)
	if session != nil {
		defer session.Stop()
	}
	if _, err := os.Stat(o.Baseline); err == nil || report.ExitStatus != 3 || len(report.Cases) != 1 {
		t.Errorf("got the status %d, and the error %v for the baseline:\n%s", report.ExitStatus, err, text(report))
	}
}
