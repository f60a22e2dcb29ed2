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
	"net"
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
	sockets   *Group // has a shorter Dir; nil until Listen needs it
	closeOnce sync.Once
}

// NewGroup returns a group without processes. The name becomes part of the name of its directory.
//
// cleanup is an optional command that removes what the processes leave outside the directory, such
// as a container. It runs only if this process ends without calling Close. It is then repeated for
// up to half a minute, during which the processes can end by themselves before they are killed.
func NewGroup(name string, cleanup ...string) (*Group, error) {
	return newGroupIn(os.TempDir(), name, cleanup...)
}

func newGroupIn(parent, name string, cleanup ...string) (*Group, error) {
	dir, err := os.MkdirTemp(parent, "gatehouse-"+name+"-")
	if err != nil {
		return nil, fmt.Errorf("create a temporary directory: %w", err)
	}
	guard, err := startGuard(dir, cleanup)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start the guard of child processes: %w", err), os.RemoveAll(dir))
	}
	return &Group{Dir: dir, guard: guard}, nil
}

// maxSocketPath is the longest path of a Unix socket on macOS, in bytes. Linux allows 107.
const maxSocketPath = 103

// Listen listens on a Unix socket that only this user can reach. The socket is in Dir, or below /tmp
// if that path would be too long. The caller must close the listener.
func (g *Group) Listen(name string) (net.Listener, error) {
	if path := filepath.Join(g.Dir, name); len(path) <= maxSocketPath {
		return net.Listen("unix", path)
	}
	if g.sockets == nil {
		sockets, err := newGroupIn("/tmp", "sockets")
		if err != nil {
			return nil, fmt.Errorf("the path %s is too long for a socket: set a shorter TMPDIR: %w", g.Dir, err)
		}
		g.sockets = sockets
	}
	return net.Listen("unix", filepath.Join(g.sockets.Dir, name))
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
		if g.sockets != nil {
			err = errors.Join(err, g.sockets.Close())
		}
		err = errors.Join(err, os.RemoveAll(g.Dir))
	})
	return err
}
