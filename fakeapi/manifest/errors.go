package manifest

import (
	"errors"
	"fmt"
)

// InvalidError describes a manifest or a kustomization that cannot be applied to any cluster, for
// example because of a syntax error or a missing kind.
type InvalidError struct {
	Position Position
	// Object is the kind and the name of the object, or "" if they could not be read.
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

// Extract splits err, which may be a result of errors.Join, into the errors of type E and the
// remaining errors.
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
