package store

import (
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// Backend persists the objects of a Store, so that they outlive the process. Its methods are never
// called concurrently.
type Backend interface {
	// Load returns what was written before.
	Load() (Snapshot, error)
	// Write replaces or removes the record of a key. If it returns an error, the Backend may still have
	// made the write.
	Write(Record) error
}

// Record is the stored state of one object.
type Record struct {
	Key      string
	Revision uint64
	Data     []byte // empty if the object was deleted
}

// Snapshot is the content of a Backend.
type Snapshot struct {
	Records []Record // in order of their keys
	// Revision is the highest revision that was written, also if that write deleted an object. It is 0
	// if nothing was written.
	Revision uint64
}

// BackendError returns the latest error of the backend, or nil. Use it to inspect the cause: the
// failed write itself returns an API error that contains only the message.
func (s *Store) BackendError() error {
	s.writing.Lock()
	defer s.writing.Unlock()
	return s.failure
}

// save writes a change to the backend, if there is one. The caller must hold s.writing.
func (s *Store) save(c change) error {
	backend := s.options.Backend
	if backend == nil {
		return nil
	}
	failed := func(err error) error {
		s.failure = fmt.Errorf("write %s: %w", etcdRoot+c.key(), err)
		return apierrors.NewInternalError(s.failure)
	}
	if s.undo != nil {
		if err := backend.Write(*s.undo); err != nil {
			return failed(err)
		}
		s.undo = nil
	}
	if err := backend.Write(c.record()); err != nil {
		undo := change{previous: c.current, current: c.previous}
		if c.previous != nil {
			undo.revision = c.previous.revision
		}
		s.undo = new(undo.record())
		return failed(err)
	}
	return nil
}

// record converts a change to the Record that is written to the backend.
func (c change) record() Record {
	record := Record{Key: c.key(), Revision: c.revision}
	if c.current != nil {
		record.Data = c.current.data
	}
	return record
}
