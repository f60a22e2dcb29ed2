package deploy

import (
	"context"
	"os/exec"
	"testing"

	"k8s.io/apimachinery/pkg/util/wait"
)

func TestFreePortWhileProgramsStart(t *testing.T) {
	var starters wait.Group
	defer starters.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	for range 4 {
		starters.Start(func() {
			for ctx.Err() == nil {
				_ = exec.Command("true").Run()
			}
		})
	}
	for range 2000 {
		port, err := freePort(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if (&Endpoint{Address: localAddress(port)}).IsListening(ctx) {
			t.Fatalf("port %d accepts connections", port)
		}
	}
}
