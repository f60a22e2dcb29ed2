//go:build !unix

package process

import (
	"os"
	"os/exec"
)

// terminateSignal kills the process, because this system has no signal that asks a process to end.
var terminateSignal = os.Kill

// guard does not exist on this system, because it needs a Unix shell.
type guard struct{}

func startGuard(string, []string) (*guard, error) { return nil, nil }

func (*guard) adopt(*exec.Cmd) {}
func (*guard) terminateAll()   {}
func (*guard) killAll()        {}

// Wrap returns the program unchanged.
func (*Group) Wrap(program string) (string, error) { return program, nil }
