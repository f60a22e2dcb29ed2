// Package process starts child processes, keeps the end of their output, and stops them with all
// their descendants, also if this process is killed.
//
// Create a [Group], start commands with [Group.Start], and call [Group.Close] at the end.
//
// The descendants of a command are the members of its process group and, on Linux, all processes
// that have inherited its environment, such as daemons. On a system without /bin/sh, Close kills
// only the commands themselves, and nothing stops them if this process is killed.
package process

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
)

// Group is a set of processes that end together, with a temporary directory. Its methods must not
// be called concurrently.
type Group struct {
	// Dir is a directory that only this user can read. It is removed when the processes end.
	Dir string

	guard     *guard // nil if the system has no shell
	processes []*Process
	closeOnce sync.Once
}

// NewGroup returns a group without processes. The name becomes part of the name of its directory.
//
// cleanup is a command for what the processes leave elsewhere, such as a container. It runs only if this process
// ends without Close, and then several times.
func NewGroup(name string, cleanup ...string) (*Group, error) {
	dir, err := os.MkdirTemp("", "gatehouse-"+name+"-")
	if err != nil {
		return nil, fmt.Errorf("create a temporary directory: %w", err)
	}
	guard, err := startGuard(dir, cleanup)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start the guard of child processes: %w", err), os.RemoveAll(dir))
	}
	return &Group{Dir: dir, guard: guard}, nil
}

// Close kills the processes of the group and their descendants, waits until they have ended, and
// removes the directory. It may be called more than once.
func (g *Group) Close() (err error) {
	g.closeOnce.Do(func() {
		pids, _ := filepath.Glob(filepath.Join(g.Dir, "*.pid"))
		for _, file := range pids { // the programs of Wrap have ended, so other processes may have their ids
			err = errors.Join(err, os.Remove(file))
		}
		if g.guard != nil {
			g.guard.killAll()
		}
		for _, p := range g.processes {
			p.kill()
		}
		err = errors.Join(err, os.RemoveAll(g.Dir))
	})
	return err
}
