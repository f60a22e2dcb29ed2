package manifest

import (
	"errors"
	"fmt"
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
