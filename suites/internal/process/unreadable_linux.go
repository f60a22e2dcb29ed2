package process

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

// This file uses Landlock, which needs no privilege, so it also works in a pod. Landlock can only
// allow paths. To deny one directory, the rules allow all that is beside the path to it.

const (
	fileAccess = unix.LANDLOCK_ACCESS_FS_READ_FILE
	// Without REFER, Landlock would deny each rename into another directory.
	dirAccess = fileAccess | unix.LANDLOCK_ACCESS_FS_REFER
)

// StartWithout is like Start, but the command and its descendants cannot read the files in dir,
// except those with the names in readable. They also cannot mount or gain privileges. The error is
// errors.ErrUnsupported if the system cannot enforce this; that needs Linux 5.19 with Landlock.
func (g *Group) StartWithout(cmd *exec.Cmd, dir string, readable ...string) (started *Process, err error) {
	rules, err := newRuleset()
	if err != nil {
		return nil, err
	}
	defer unix.Close(int(rules))
	if err := rules.allowAllBut(dir, readable); err != nil {
		return nil, fmt.Errorf("make %s unreadable: %w", dir, err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		// A child inherits the rules of its thread. The thread stays locked, so that no other
		// goroutine gets it.
		runtime.LockOSThread()
		if err = rules.restrictThread(); err == nil {
			started, err = g.Start(cmd)
		}
	}()
	<-done
	return started, err
}

// ruleset is the file descriptor of a Landlock ruleset.
type ruleset uintptr

func newRuleset() (ruleset, error) {
	attr := unix.LandlockRulesetAttr{Handled_access_fs: dirAccess}
	fd, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, uintptr(unsafe.Pointer(&attr)),
		unsafe.Sizeof(attr), 0)
	if errno != 0 {
		return 0, fmt.Errorf("create a Landlock ruleset: %w: %w", errors.ErrUnsupported, errno)
	}
	return ruleset(fd), nil
}

// allowAllBut allows all files outside dir, and those in dir that have the names in readable.
func (r ruleset) allowAllBut(dir string, readable []string) error {
	denied, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return err
	}
	var errs []error
	for _, name := range readable {
		if file, err := filepath.EvalSymlinks(filepath.Join(denied, name)); err == nil {
			errs = append(errs, r.allow(file, fileAccess))
		}
	}
	for ; denied != filepath.Dir(denied); denied = filepath.Dir(denied) {
		errs = append(errs, r.allowSiblings(denied))
	}
	return errors.Join(errs...)
}

// allowSiblings allows the other entries in the directory of a path.
func (r ruleset) allowSiblings(path string) error {
	entries, err := os.ReadDir(filepath.Dir(path))
	for _, entry := range entries {
		sibling := filepath.Join(filepath.Dir(path), entry.Name())
		switch {
		case sibling == path, entry.Type() == os.ModeSymlink: // the rule for its target decides
		case entry.IsDir():
			err = errors.Join(err, r.allow(sibling, dirAccess))
		default:
			err = errors.Join(err, r.allow(sibling, fileAccess))
		}
	}
	return err
}

func (r ruleset) allow(path string, access uint64) error {
	fd, err := unix.Open(path, unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil // it was removed, or the command could not open it either
	}
	defer unix.Close(fd)
	attr := unix.LandlockPathBeneathAttr{Allowed_access: access, Parent_fd: int32(fd)}
	_, _, errno := unix.Syscall6(unix.SYS_LANDLOCK_ADD_RULE, uintptr(r), unix.LANDLOCK_RULE_PATH_BENEATH,
		uintptr(unsafe.Pointer(&attr)), 0, 0, 0)
	if errno != 0 {
		return fmt.Errorf("allow %s: %w", path, errno)
	}
	return nil
}

// restrictThread applies the rules to the calling thread. That cannot be undone.
func (r ruleset) restrictThread() error {
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("set no_new_privs: %w", err)
	}
	if _, _, errno := unix.Syscall(unix.SYS_LANDLOCK_RESTRICT_SELF, uintptr(r), 0, 0); errno != 0 {
		return fmt.Errorf("apply the Landlock ruleset: %w", errno)
	}
	return nil
}
