package manifest

import (
	"errors"
	"fmt"
	"strings"

	"al.essio.dev/pkg/shellescape"
)

// InvalidError is a mistake in a manifest or a kustomization, for which no cluster would get it.
type InvalidError struct {
	Position Position
	// Object is the kind and the name, or "" if the mistake keeps them from being read.
	Object string
	Err    error
}

func (e *InvalidError) Error() string {
	if e.Object == "" {
		return fmt.Sprintf("%s: %v", e.Position, e.Err)
	}
	return fmt.Sprintf("%s: %s: %v", e.Position, e.Object, e.Err)
}

func (e *InvalidError) Unwrap() error { return e.Err }

// SkippedError means that a file or a directory was not read, although it may be right.
type SkippedError struct {
	Path string
	// Group is the kustomization that would have read the file, or "".
	Group string
	// Reason says why it was not read, and Remedy how to get it read.
	Reason, Remedy string
}

func (e *SkippedError) Error() string { return e.Path + ": " + e.Reason + ". " + e.Remedy }

// Extract takes the errors of one type out of those that errors.Join has joined, and returns the rest.
func Extract[E error](err error) (found []E, rest error) {
	if joined, isJoined := err.(interface{ Unwrap() []error }); isJoined {
		var others []error
		for _, part := range joined.Unwrap() {
			inPart, other := Extract[E](part)
			found, others = append(found, inPart...), append(others, other)
		}
		if len(found) > 0 {
			return found, errors.Join(others...)
		}
		return nil, err
	}
	if one, isOne := errors.AsType[E](err); isOne {
		return []E{one}, nil
	}
	return nil, err
}

// argument returns a path as a word in a command line that users can copy.
func argument(path string) string {
	if strings.HasPrefix(path, "-") {
		path = "./" + path
	}
	return shellescape.Quote(path)
}
