package fakeapi_test

import (
	"bytes"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// TestDependencies checks that users do not link an etcd server, and that few packages depend on Go
// APIs that Kubernetes can change at any time. It also checks that imports run downward.
func TestDependencies(t *testing.T) {
	command := exec.CommandContext(t.Context(), "go", "list", "-deps", "-f", "{{.ImportPath}} {{join .Imports \" \"}}",
		"./fakeapi/...", "./cmd/...")
	command.Dir = ".."
	var problems bytes.Buffer
	command.Stderr = &problems
	output, err := command.Output()
	if err != nil {
		t.Fatalf("go list: %v\n%s", err, problems.String())
	}
	const ours, internal = "github.com/gatehouse-dev/gatehouse/", "github.com/gatehouse-dev/gatehouse/fakeapi/internal/"
	allowed := []string{
		ours + "suites/preflight", ours + "suites/internal/workloads", ours + "suites/webhook/internal/deploy/pod",
		internal + "registry", internal + "plugins", internal + "controllers", ours + "cmd/gatehouse/internal/kubeapiserver",
	}
	for line := range strings.Lines(string(output)) {
		fields := strings.Fields(line)
		path, imports := fields[0], fields[1:]
		if below(path, "go.etcd.io/etcd/server") {
			t.Errorf("%s is linked: a server needs no etcd", path)
		}
		if !strings.HasPrefix(path, ours) {
			continue
		}
		for _, imported := range imports {
			if !mayImport(strings.TrimPrefix(path, ours), strings.TrimPrefix(imported, ours)) {
				t.Errorf("%s imports %s: see the map in docs/architecture.md", path, imported)
			}
			switch {
			case below(imported, "k8s.io/kubernetes") && !slices.Contains(allowed, path):
				t.Errorf("%s imports %s: only %v may, so that an upgrade breaks few places", path, imported, allowed)
			case below(path, internal+"admission") && slices.Contains(allowed, imported):
				t.Errorf("%s imports %s: the admission chain is to get what it needs through its options", path,
					imported)
			case strings.HasSuffix(imported, "/config"): // the files of --admission-control-config-file
			case below(imported, "k8s.io/apiserver/pkg/admission/plugin/webhook"),
				below(imported, "k8s.io/apiserver/pkg/admission/plugin/policy"):
				t.Errorf("%s imports %s: the admission chain is to be independent of it", path, imported)
			}
		}
	}
}

func below(path, root string) bool { return path == root || strings.HasPrefix(path, root+"/") }

// mayImport reports whether one of our packages may import another package.
func mayImport(path, imported string) bool {
	const shared, server, webhook = "suites/internal/", "fakeapi/internal/", "suites/webhook/internal/"
	if imported == "fixtures/model" {
		return true
	}
	if path == "reports" || path == "fixtures/model" { // programs that read reports import only these
		return !below(imported, "fakeapi") && !below(imported, "fixtures") && !below(imported, "suites")
	}
	// Each part of the webhook check imports only those before it.
	order := []string{
		"check", "project", "reach", "report", "crash", "apiclient", "program", "forwarder", "registration", "sender",
		"samples", "cases", "footprint", "undertest",
	}
	indexOf := func(path string) int {
		return slices.IndexFunc(order, func(part string) bool { return path == webhook+part })
	}
	if indexOf(path) >= 0 && indexOf(imported) > indexOf(path) {
		return false
	}
	for dir, forbidden := range map[string][]string{
		"fakeapi":            {"fixtures", "reports", "suites", "sigs.k8s.io/kustomize", "os/exec"},
		"fixtures":           {"reports", "suites"},
		"reports":            {"suites"},
		server + "store":     {server + "registry", server + "server"},
		server + "registry":  {server + "server"},
		server + "admission": {server + "store", server + "registry", server + "server"},

		"suites/internal":       {"suites/admission", "suites/policy", "suites/preflight", "suites/webhook"},
		shared + "client":       {"fakeapi", "fixtures", "reports", "suites"},
		"suites/target":         {shared + "cases"},
		shared + "cluster":      {shared + "cases", "suites/target"},
		shared + "object":       {shared + "cases", shared + "lint", shared + "installation"},
		shared + "driver":       {shared + "cases", shared + "lint", shared + "installation", "suites/target"},
		shared + "installation": {shared + "cases", shared + "lint"},
		shared + "lint":         {shared + "cases"},
		shared + "cases":        {shared + "lint", shared + "installation"},
		webhook + "deploy":      {shared + "cases", webhook + "check"},
		webhook + "check":       {webhook + "properties"},
		webhook + "properties":  {webhook + "project", webhook + "undertest"},
	} {
		if below(path, dir) && slices.ContainsFunc(forbidden, func(root string) bool { return below(imported, root) }) {
			return false
		}
	}
	return true
}
