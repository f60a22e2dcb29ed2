package container

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/onsi/gomega"
)

// slowEngine is an engine whose start takes a moment after its input has ended. It logs its steps beside itself.
const slowEngine = `#!/bin/sh
[ "$1" = start ] || exit 0
echo begins >>"$0.log"
cat >/dev/null
sleep 5
echo ends >>"$0.log"
`

// TestStartIsNotKilled checks that the engine can finish a start, after an interruption and after SIGKILL.
func TestStartIsNotKilled(t *testing.T) {
	const variable = "GATEHOUSE_TEST_ENGINE"
	start := func(ctx context.Context, program string) {
		_, _ = (&Engine{program: program}).Start(ctx, Options{Image: &Image{}}) // the agent never answers
	}
	if program := os.Getenv(variable); program != "" {
		start(t.Context(), program)
		return
	}
	for name, run := range map[string]func(context.Context, string){
		"interrupted": start,
		"killed": func(ctx context.Context, program string) {
			child := exec.CommandContext(ctx, os.Args[0], "-test.run=^TestStartIsNotKilled$")
			child.Env = append(os.Environ(), variable+"="+program)
			_ = child.Run() // it is killed
		},
	} {
		program := filepath.Join(t.TempDir(), "engine")
		if err := os.WriteFile(program, []byte(slowEngine), 0o700); err != nil { // before any test forks
			t.Fatal(err)
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g, log := gomega.NewWithT(t), func() ([]byte, error) { return os.ReadFile(program + ".log") }
			ctx, cancel := context.WithCancel(t.Context())
			done := make(chan struct{})
			go func() {
				defer close(done)
				run(ctx, program)
			}()
			g.Eventually(log, time.Minute).Should(gomega.BeEquivalentTo("begins\n"))
			cancel()
			<-done
			g.Eventually(log, 3*time.Minute).Should(gomega.BeEquivalentTo("begins\nends\n"))
		})
	}
}
