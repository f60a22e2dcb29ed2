package pod

import (
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file adapts a container to a process on this machine.

// CommandLine returns a local command, followed by the container's arguments. The command replaces
// the program in the container's entry point, such as /manager or python3 /app/main.py. If both
// have a flag with the same name, the container's flag is dropped.
func (c *Container) CommandLine(command []string) []string {
	isFlag := func(word string) bool { return strings.HasPrefix(word, "-") }
	entryPoint := c.Command
	for _, word := range slices.DeleteFunc(slices.Clone(command), isFlag) {
		same := slices.IndexFunc(entryPoint, func(other string) bool { return path.Base(other) == path.Base(word) })
		if same >= 0 { // a script follows the flags of its interpreter
			entryPoint = entryPoint[same+1:]
		} else if len(entryPoint) > 0 && !isFlag(entryPoint[0]) {
			entryPoint = entryPoint[1:]
		}
	}
	nameOf := func(flag string) string {
		name, _, _ := strings.Cut(strings.TrimLeft(flag, "-"), "=")
		return name
	}
	words, own := slices.Clone(command), slices.Concat(entryPoint, c.Args)
	for i := 0; i < len(own); i++ {
		isSame := func(word string) bool { return isFlag(word) && nameOf(word) == nameOf(own[i]) }
		switch {
		case !isFlag(own[i]) || !slices.ContainsFunc(command, isSame):
			words = append(words, own[i])
		case !strings.Contains(own[i], "=") && i+1 < len(own) && !isFlag(own[i+1]):
			i++ // the value of the flag
		}
	}
	return words
}

var (
	// portInText matches a number that may be a port of the pod: a whole value, as in --port=9443,
	// or the end of a local address, as in :8080 or localhost:8080.
	portInText = regexp.MustCompile(`((?:^|=)|(?:^|=|//)(?:localhost|0\.0\.0\.0|127\.0\.0\.1|\[::1?\])?:)(\d{2,5})($|[/,])`)
	// nameOfPort matches the name of a flag or a variable whose number may be a port.
	nameOfPort = regexp.MustCompile(`(?i)port|addr|listen|bind`)
)

// WithPorts replaces the port numbers in text, which is an argument or the value of an environment
// variable. name is the variable's name, the flag before the argument, or "". newPort is called for
// each number that may be a port, and returns its replacement or the same number.
func WithPorts(name, text string, newPort func(int) int) string {
	if flag, _, hasValue := strings.Cut(text, "="); hasValue {
		name = flag
	}
	return portInText.ReplaceAllStringFunc(text, func(match string) string {
		parts := portInText.FindStringSubmatch(match)
		if isAddress := strings.HasSuffix(parts[1], ":"); !isAddress && name != "" && !nameOfPort.MatchString(name) {
			return match
		}
		port, _ := strconv.Atoi(parts[2]) // it has few digits
		if replaced := newPort(port); replaced != port {
			return parts[1] + strconv.Itoa(replaced) + parts[3]
		}
		return match
	})
}

// pathInText matches an absolute path that is a value, or an item of a list.
var pathInText = regexp.MustCompile(`(^|[=,\s]|file://)(/[^,\s]*)`)

// WithRoot puts root before each path in text that is inside a mounted volume. For example,
// --cert=/certs/tls.crt becomes --cert=ROOT/certs/tls.crt.
func (c *Container) WithRoot(text, root string) string {
	return pathInText.ReplaceAllStringFunc(text, func(match string) string {
		parts := pathInText.FindStringSubmatch(match)
		isInMount := func(m Mount) bool { return strings.HasPrefix(parts[2]+"/", m.Path+"/") }
		if !slices.ContainsFunc(c.Mounts, isInMount) {
			return match
		}
		return parts[1] + root + parts[2]
	})
}
