//go:build unix

package process

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"al.essio.dev/pkg/shellescape"
)

const terminateSignal = syscall.SIGTERM

// guard is a shell that kills the processes of a group when a pipe is closed. Only this process
// holds the other end of the pipe, so the system closes it even after SIGKILL. The shell leads the
// process group that the commands join.
type guard struct {
	cmd    *exec.Cmd
	pipe   io.WriteCloser
	marker string // an environment variable, as NAME=VALUE, that only the group's processes have
}

const markerPrefix = "GATEHOUSE_GROUP_"

// guardScript is the shell script of a guard. $1 is the group's directory, $2 is the marker
// variable, and the other arguments are the cleanup command. The script repeats the cleanup while
// processes of the group run, because they may still create something. Then it kills the processes
// with the marker, in several rounds, because a process can start another one before it is killed.
// The *.pid files are written by the scripts that Wrap creates. Read-only directories, as in
// Go's module cache, are made writable. Files are not, because they can be hard links to the user's.
const guardScript = `trap '' HUP INT TERM TSTP TTIN TTOU
echo ready
cleanup() { shift 2; "$@" >/dev/null; }
if ! read -r _ && [ $# -gt 2 ]; then
  for pause in 1 1 2 4 8 16; do
    cleanup "$@"
    sleep $pause
    grep -qsF "$2" /proc/[0-9]*/environ || break
  done
  cleanup "$@"
fi
for file in "$1"/*.pid; do [ -f "$file" ] && kill -9 "-$(cat "$file")"; done
for _ in 1 2 3 4 5 6 7 8; do
  files=$(grep -lsF "$2" /proc/[0-9]*/environ)
  [ -n "$files" ] || break
  for file in $files; do file=${file#/proc/}; kill -9 "${file%/environ}"; done
done
if ! rm -rf "$1"; then
  find "$1" -type d ! -perm -700 -exec chmod u+rwx {} \;
  rm -rf "$1"
fi
kill -9 0`

// startGuard starts the guard of a group. It returns nil if the system has no shell.
func startGuard(dir string, cleanup []string) (*guard, error) {
	g := &guard{marker: markerPrefix + rand.Text() + "=1"}
	g.cmd = exec.Command("/bin/sh", "-c", guardScript, "gatehouse-guard", dir, g.marker)
	if len(cleanup) > 0 {
		program := exec.Command(cleanup[0]).Path // the guard has another PATH
		g.cmd.Args = slices.Concat(g.cmd.Args, []string{program}, cleanup[1:])
	}
	isOuterMarker := func(variable string) bool { return strings.HasPrefix(variable, markerPrefix) }
	g.cmd.Env = append(slices.DeleteFunc(os.Environ(), isOuterMarker), "PATH=/usr/bin:/bin:"+os.Getenv("PATH"))
	g.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	var err error
	if g.pipe, err = g.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	ready, err := g.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := g.cmd.Start(); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	if _, err := ready.Read(make([]byte, 1)); err != nil { // until then, terminateAll would end the guard
		return nil, errors.Join(err, g.cmd.Wait())
	}
	return g, nil
}

// adopt makes a command start as a member of the group. That is not the foreground process group,
// so the command cannot read from the terminal.
func (g *guard) adopt(cmd *exec.Cmd) {
	cmd.Env = append(cmd.Environ(), g.marker)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: g.cmd.Process.Pid}
}

// terminateAll asks all members of the process group to end.
func (g *guard) terminateAll() { _ = syscall.Kill(-g.cmd.Process.Pid, terminateSignal) }

// killAll kills the processes and the guard. It waits until they no longer exist, so that their
// ports are free. The wait has a limit, because in some containers no process reaps orphans that have
// ended.
func (g *guard) killAll() {
	group := -g.cmd.Process.Pid
	_, _ = fmt.Fprintln(g.pipe) // no cleanup is needed
	_ = g.pipe.Close()
	_ = g.cmd.Process.Signal(syscall.SIGCONT) // in case a member has stopped the process group
	_ = g.cmd.Wait()                          // fails, because the guard kills itself too
	_ = syscall.Kill(group, syscall.SIGKILL)  // in case somebody has killed the guard before
	for end := time.Now().Add(3 * time.Second); syscall.Kill(group, 0) == nil && time.Now().Before(end); {
		time.Sleep(5 * time.Millisecond)
	}
}

// Wrap returns the path of a script that runs a program as a member of the group. It is for
// libraries that start the program themselves, in a process group of its own. The library must
// stop the program before Close is called.
func (g *Group) Wrap(program string) (string, error) {
	if g.guard == nil {
		return program, nil
	}
	path := filepath.Join(g.Dir, filepath.Base(program))
	script := fmt.Sprintf("#!/bin/sh\necho $$ >%s\nexport %s\nexec %s \"$@\"\n",
		shellescape.Quote(path+".pid"), g.guard.marker, shellescape.Quote(program))
	if err := os.WriteFile(path, []byte(script), 0o700); err != nil {
		return "", fmt.Errorf("wrap %s: %w", program, err)
	}
	return path, nil
}
