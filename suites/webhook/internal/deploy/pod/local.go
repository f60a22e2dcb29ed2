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
// the container's program and its script, such as /manager or python3 /app/main.py. If both have a
// flag with the same name, or the same subcommand, the container's is dropped.
func (c *Container) CommandLine(command []string) []string {
	nameOf := func(flag string) string {
		name, _, _ := strings.Cut(strings.TrimLeft(flag, "-"), "=")
		return name
	}
	words, own := slices.Clone(command), c.argumentsFor(command)
	for i := 0; i < len(own); i++ {
		isSame := func(word string) bool { return isFlag(word) && nameOf(word) == nameOf(own[i]) }
		switch {
		case isRepeated(own, i, command):
		case !isFlag(own[i]) || !slices.ContainsFunc(command, isSame):
			words = append(words, own[i])
		case !strings.Contains(own[i], "=") && i+1 < len(own) && !isFlag(own[i+1]):
			i++ // the value of the flag
		}
	}
	return words
}

// argumentsFor returns the words of the container's command line after its program. If that is an
// interpreter or a wrapper, it also skips what this starts.
func (c *Container) argumentsFor(command []string) []string {
	words := slices.Concat(c.Command, c.Args)
	// If both name the same script, the words before it only start it.
	if i := indexOfScript(command); i > 0 && path.Ext(command[i]) != "" {
		isSame := func(word string) bool { return path.Base(word) == path.Base(command[i]) }
		if same := slices.IndexFunc(words, isSame); same >= 0 {
			return words[same+1:]
		}
	}
	// Without a command, the image's entry point is the program, unless the arguments begin with one.
	for isProgram := len(c.Command) > 0; len(words) > 0; {
		script := indexOfScript(words)
		isLocal := hasWord(command, words[0]) && (script > 0 || isFile(words[0]))
		if !isProgram && !isLocal {
			break
		}
		words, isProgram = words[max(script, 1):], script > 0
	}
	return words
}

// launcher matches the names of common programs that start another program or a script.
var launcher = regexp.MustCompile(`^(python[\d.]*|node|npm|java|ruby|perl|php|dotnet|(ba)?sh|env|tini|dumb-init)$`)

// indexOfScript returns the index of the script or the program that a command line starts, or -1 if
// it does not begin with a launcher.
func indexOfScript(words []string) int {
	if !launcher.MatchString(path.Base(words[0])) {
		return -1
	}
	flagsWithValue := []string{"-cp", "-classpath", "-r", "--require", "--import", "-W", "-X"}
	for i := 1; i < len(words); i++ {
		isSetting := isFlag(words[i]) || strings.Contains(words[i], "=") || slices.Contains(flagsWithValue, words[i-1])
		if !isSetting {
			return i
		}
	}
	return -1
}

func isFlag(word string) bool { return strings.HasPrefix(word, "-") }

func isFile(word string) bool { return !isFlag(word) && strings.ContainsAny(word, "./") }

// isRepeated reports whether own[i] is a subcommand that the local command has too. A word after a
// flag may be its value, so it counts only if the word is clearly a subcommand in the other list.
func isRepeated(own []string, i int, command []string) bool {
	if isSubcommand(own, i) {
		return hasWord(command[1:], own[i])
	}
	local := slices.Index(command, own[i])
	return local > 0 && isSubcommand(command, local) && slices.Index(own, own[i]) == i
}

// hasWord reports whether a local command has a word of the container's. A file may be in another
// directory.
func hasWord(command []string, word string) bool {
	return slices.ContainsFunc(command, func(local string) bool {
		return local == word || (isFile(word) && path.Base(local) == path.Base(word))
	})
}

// isSubcommand reports whether words[i] is neither a flag nor a possible value of one.
func isSubcommand(words []string, i int) bool {
	return !isFlag(words[i]) && (i == 0 || !isFlag(words[i-1]) || strings.Contains(words[i-1], "="))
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
