package webhook_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

func TestProgramWithItsOwnCertificate(t *testing.T) {
	t.Parallel()
	p := operator{webhook: configuration{Namespaces: "{}"}}.project()
	p.files, p.cases, p.clock, p.inputs = ownCertificate(t, "operator.shop.svc"), redIsDenied, checktest.NewClock(), 1
	o := p.options(t)
	o.Program, o.Focus = append(o.Program, "--certificate=tls.crt", "--key=tls.key"), "^(test/|contract.endpoint)"
	result := p.checkWith(t, o)
	wantMatches(t, text(result), map[string]int{"^FAIL": 1, "unknown authority": 1, "--ca": 1, `\$\{certDir\}`: 1})
	if len(result.Cases[0].Transcript) == 0 {
		t.Error("the failed case has no transcript")
	}
	o.CA, o.Focus = beside(o, "ca.crt"), "contract.(endpoint.tls|process.starts)"
	wantMatches(t, text(check(t, o)), map[string]int{"^passed: checked 2 of 2 rules": 1})

	writeFiles(t, beside(o, ""), ownCertificate(t, "other.shop.svc"))
	o.Focus = "contract.endpoint.tls"
	wantMatches(t, unwrapped(p.checkWith(t, o)), map[string]int{
		"fix: Issue the certificate with operator.shop.svc among": 1, "give its CA": 0,
	})
}

func TestHiddenWebhookGetsNoAdviceOnSelectors(t *testing.T) {
	t.Parallel()
	got := allText(project{
		webhook: configuration{Name: "first", IsMutating: true}, more: colors, cases: redIsDenied,
		bug: func(corev1.ConfigMap) { panic("always") }, inputs: webhook.NoInputs,
	}.check(t))
	wantMatches(t, got, map[string]int{"an earlier webhook gives no valid response": 1, "Add a case": 0})
}

func TestTypedProgramWinsOverTheFile(t *testing.T) {
	t.Parallel()
	o := project{settings: "run: {command: [a], dir: ., args: [--a=file, '--port=${port}']}"}.options(t)
	o.Handler, o.Program = nil, []string{"sh", "-c", "ls start_test.go && exit 7", "--a=typed"}
	_, err := webhook.Start(t.Context(), o)
	wantMatches(t, fmt.Sprint(err), map[string]int{"exit status 7": 1, `--a=typed --port=\d+$`: 1})
}

func TestServersAndHandlerOutliveTheContextOfStart(t *testing.T) {
	t.Parallel()
	var ofHandler context.Context
	o := project{samples: blue, cases: redIsDenied}.options(t)
	newHandler := o.Handler
	o.Handler = func(ctx context.Context, config *rest.Config) (http.Handler, error) {
		ofHandler = ctx
		return newHandler(ctx, config)
	}
	ofStart, cancel := context.WithCancel(t.Context())
	server, err := webhook.Start(ofStart, o)
	cancel()
	if err != nil {
		t.Fatal(err)
	}
	configMaps := checktest.Client(server.RESTConfig())
	red := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "a"}, Data: map[string]string{"color": "red"}}
	for range 20 { // a server that stops may still answer the first ones
		if _, err := configMaps.Create(t.Context(), red, metav1.CreateOptions{}); !apierrors.IsForbidden(err) {
			t.Errorf("got %v, want the webhook's denial", err)
		}
	}
	if ofHandler.Err() != nil {
		t.Error("the context ends with that of Start")
	}
	if err := server.Stop(); err != nil || ofHandler.Err() == nil {
		t.Errorf("got the error %v, or the context does not end with Stop", err)
	}
	o.Inputs = webhook.NoInputs
	check(t, o)
	if ofHandler.Err() == nil {
		t.Error("the context does not end with the check")
	}
}

func TestNoOptionIsIgnored(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*webhook.Options){
		"an existing cluster":  func(o *webhook.Options) { o.Target.Config = &rest.Config{} },
		"inputs: got -2":       func(o *webhook.Options) { o.Inputs = -2 },
		"or Program":           func(o *webhook.Options) { o.Program = []string{"true"} },
		"--container-paths":    func(o *webhook.Options) { o.ContainerPaths = true },
		"without SaveFindings": func(o *webhook.Options) { o.SaveFindings = false },
	} {
		o := project{samples: blue, cases: redIsDenied}.options(t)
		change(&o)
		if _, err := webhook.Check(t.Context(), o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got the error %v, want one with %q", err, want)
		}
	}
}
