package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/hack/generate/internal/console"
)

// TestKubectl runs the commands in fakeapi/testdata/kubectl with the real kubectl. The output must be the
// same as with a kube-apiserver.
func TestKubectl(t *testing.T) {
	if os.Getenv("KUBEBUILDER_ASSETS") == "" {
		t.Skip("needs kubectl: set KUBEBUILDER_ASSETS")
	}
	kubectl, err := console.FindKubectl(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	files, err := filepath.Glob(filepath.Join("../../../fakeapi", sessions))
	if err != nil || len(files) == 0 {
		t.Fatal("no sessions: ", err)
	}
	for _, path := range files {
		name := strings.TrimSuffix(filepath.Base(path), ".txt")
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			data, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			session, err := console.Parse(data)
			if err != nil {
				t.Fatalf("%s: %v", path, err)
			}
			server, err := fakeapi.Start(t.Context(), fakeapi.Options{})
			if err != nil {
				t.Fatal(err)
			}
			defer server.Stop()
			player := console.Player{Kubectl: kubectl, Config: server.RESTConfig(), Directory: filepath.Dir(path)}
			outputs, err := player.Play(t.Context(), session)
			if err != nil {
				t.Fatalf("%s: %v", path, err)
			}
			for i, command := range session.Commands {
				same := slices.Equal(outputs[i], command.Output)
				switch {
				case command.Deviation != "" && same:
					t.Errorf("%s:%d: %s: kubectl prints the same, without the deviation %q", path, command.Number,
						command.Line, command.Deviation)
				case command.Deviation == "" && !same:
					t.Errorf("%s:%d: %s (-real +fakeapi):\n%s", path, command.Number, command.Line,
						cmp.Diff(command.Output, outputs[i]))
				}
			}
		})
	}
}
