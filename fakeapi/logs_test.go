package fakeapi_test

import (
	"os"
	"os/exec"
	"regexp"
	"testing"

	"k8s.io/klog/v2"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
)

// TestNothingIsLogged runs itself in another process, and reads what that prints.
func TestNothingIsLogged(t *testing.T) {
	t.Parallel()
	if os.Getenv("LOG_SOMETHING") != "" {
		s := script{t, start(t, fakeapi.Options{GarbageCollector: true})}
		s.must("POST "+servicesPath, "{metadata: {name: a}, spec: {selector: {a: b}, ports: [{port: 80}]}}")
		s.expect("POST "+servicesPath, "metadata: {name: b, resourceVersion: '1'}", "^[45]")
		s.expect("POST /api/v1/namespaces/default/secrets", "metadata: {name: b, resourceVersion: '1'}", "^500")
		klog.InfoS("structured", "a", 1)
		klog.Infof("plain")
		klog.V(1).InfoS("verbose")
		return
	}
	command := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestNothingIsLogged$")
	command.Env = append(os.Environ(), "LOG_SOMETHING=1")
	output, err := command.CombinedOutput()
	want := regexp.MustCompile(`^I.* logs_test.go:\d+\] "structured" a=1\nI.* logs_test.go:\d+\] plain\nPASS\n`)
	if err != nil || !want.Match(output) {
		t.Errorf("got the error %v and\n%s", err, output)
	}
}
