package fakeapi_test

import (
	"context"
	"errors"
	"io"
	"net/http/httptrace"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"k8s.io/klog/v2"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
)

// TestKlogBelongsToTheUser runs itself in another process, and reads what that logs.
func TestKlogBelongsToTheUser(t *testing.T) {
	t.Parallel()
	if os.Getenv("LOG_SOMETHING") != "" {
		klog.LogToStderr(false)
		klog.SetOutput(os.Stdout)
		s := script{t, start(t, fakeapi.Options{GarbageCollector: true})}
		s.must("POST /api/v1/namespaces/default/secrets", "metadata: {name: a}")
		s.must("POST "+servicesPath, "{metadata: {name: a}, spec: {type: NodePort, ports: [{port: 80}]}}")
		s.must("POST "+servicesPath, "{metadata: {name: b}, spec: {type: ExternalName, externalName: b.example}}")
		s.must("PATCH "+servicesPath+"/b", "spec: {type: ClusterIP, externalName: null, ports: [{port: 80}]}")
		for _, name := range []string{"a", "b", "c", "d"} { // as a chart does; each one interrupts the collector
			s.must("POST "+crdsPath, crdOf(name+"s", "kind: "+strings.ToUpper(name), ""))
		}
		s.abandonRequest()
		s.server.Stop()
		klog.Info("my own line")
		return
	}
	command := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestKlogBelongsToTheUser$")
	command.Env = append(os.Environ(), "LOG_SOMETHING=1")
	output, err := command.Output()
	if want := regexp.MustCompile(`^I.*\] my own line\nPASS\n`); err != nil || !want.Match(output) {
		t.Errorf("got the error %v and\n%s", err, output)
	}
}

// abandonRequest cancels a request while the server waits for its body.
func (s script) abandonRequest() {
	ctx, cancel := context.WithCancel(s.Context())
	defer cancel()
	body, sender := io.Pipe()
	context.AfterFunc(ctx, func() { _ = sender.CloseWithError(ctx.Err()) }) // it returns no error
	trace := &httptrace.ClientTrace{Got100Continue: cancel}                 // the handler has begun to read
	err := clientFor(s.T, s.server.RESTConfig()).RESTClient().Post().AbsPath(configMapsPath).Body(body).
		SetHeader("Expect", "100-continue").Do(httptrace.WithClientTrace(ctx, trace)).Error()
	if !errors.Is(err, context.Canceled) {
		s.Errorf("got the error %v, want a canceled request", err)
	}
}
