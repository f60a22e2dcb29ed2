//go:build !linux

package process

import (
	"errors"
	"os/exec"
)

// StartWithout returns errors.ErrUnsupported, because only Linux can make a directory unreadable
// for a command.
func (*Group) StartWithout(*exec.Cmd, string, ...string) (*Process, error) {
	return nil, errors.ErrUnsupported
}
