// Package datafile keeps the objects of API servers in a file. A server opens the file itself, or it
// uses a Client for a file that another process serves.
package datafile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"syscall"
	"time"

	"go.etcd.io/bbolt"
	bbolterrors "go.etcd.io/bbolt/errors"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/store"
)

// File is a data file. It is safe for use by several goroutines.
type File struct{ db *bbolt.DB }

// lockTimeout is how long Open waits for another process to release its lock on the file.
const lockTimeout = time.Second

// ErrUnavailable means that a file cannot be opened or written, for example because another process
// uses it or the disk is full.
var ErrUnavailable = errors.New("cannot use the data directory")

// Open opens the file in a directory. It creates both if they do not exist. Only one process can
// have a file open. Each write is on the disk when it returns.
func Open(directory string) (*File, error) {
	f, err := OpenTemporary(directory)
	if err != nil {
		return nil, err
	}
	f.db.NoSync, f.db.NoGrowSync = false, false
	if err := f.db.Sync(); err != nil {
		return nil, errors.Join(fmt.Errorf("%w: %w", ErrUnavailable, err), f.Close())
	}
	return f, nil
}

// OpenTemporary is like Open, for a file that need not survive a crash of the machine. Its writes are
// faster. They survive the end of the process, because they are in the page cache.
func OpenTemporary(directory string) (*File, error) {
	if err := os.MkdirAll(directory, 0o700); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	path := filepath.Join(directory, "gatehouse.db")
	info, err := os.Stat(path)
	isNew := errors.Is(err, fs.ErrNotExist)
	if err == nil {
		if err := checkSize(path, info); err != nil {
			return nil, err
		}
	}
	db, err := open(path, false)
	if err != nil {
		if isNew && !errors.Is(err, errLocked) {
			_ = os.Remove(path) // otherwise the next server reports the incomplete file as damaged
		}
		return nil, err
	}
	return &File{db}, nil
}

var errLocked = errors.New("another process uses it")

func open(path string, readOnly bool) (db *bbolt.DB, err error) {
	defer reportDamage(path, &err, debug.SetPanicOnFault(true))
	db, err = bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: readOnly, Timeout: lockTimeout, NoSync: true,
		NoGrowSync: true, FreelistType: bbolt.FreelistMapType, NoStatistics: true})
	if _, isSystemError := errors.AsType[syscall.Errno](err); isSystemError {
		return nil, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	if errors.Is(err, bbolterrors.ErrTimeout) {
		return nil, fmt.Errorf("%w: open %s: %w", ErrUnavailable, path, errLocked)
	}
	if err != nil {
		return nil, damaged(path, err)
	}
	return db, nil
}

// checkSize returns an error if a file is truncated. bbolt does not check this. It treats an empty
// file as a new one, and it reads past the end of a truncated file unless it opens the file
// read-only.
func checkSize(path string, info fs.FileInfo) error {
	if info.Size() == 0 {
		return damaged(path, "it is empty")
	}
	db, err := open(path, true)
	if err != nil {
		return err
	}
	defer db.Close()
	return db.View(func(tx *bbolt.Tx) error {
		info, err := os.Stat(path) // again, because another process can have written until it released the lock
		if err == nil && info.Size() < tx.Size() {
			return damaged(path, fmt.Sprintf("it has %d of %d bytes", info.Size(), tx.Size()))
		}
		return err
	})
}

// reportDamage sets err if bbolt panics or accesses invalid memory, which it does when it reads a
// damaged page. It restores the earlier value of debug.SetPanicOnFault.
func reportDamage(path string, err *error, panicOnFault bool) {
	debug.SetPanicOnFault(panicOnFault)
	if damage := recover(); damage != nil {
		*err = damaged(path, damage)
	}
}

func damaged(path string, damage any) error {
	return fmt.Errorf("%s is damaged: remove it to start without its objects (%v)", path, damage)
}

// Close closes the file after the last write. Later writes return an error.
func (f *File) Close() error { return f.db.Close() }

// Section returns a part of the file. Each server that uses the file needs its own section.
func (f *File) Section(name string) store.Backend { return section{f.db, []byte(name)} }

// section is the bbolt bucket of one store.Backend. Each value is a revision in eight bytes,
// followed by the data. The sequence number of the bucket holds the highest revision.
type section struct {
	db   *bbolt.DB
	name []byte
}

// Load implements store.Backend.
func (s section) Load() (snapshot store.Snapshot, err error) {
	defer reportDamage(s.db.Path(), &err, debug.SetPanicOnFault(true))
	err = s.db.View(func(tx *bbolt.Tx) error {
		bucket := tx.Bucket(s.name)
		if bucket == nil {
			return nil
		}
		snapshot.Revision = bucket.Sequence()
		return bucket.ForEach(func(key, value []byte) error {
			snapshot.Records = append(snapshot.Records, store.Record{
				Key: string(key), Revision: binary.BigEndian.Uint64(value), Data: bytes.Clone(value[8:]),
			})
			return nil
		})
	})
	return snapshot, err
}

// Write implements store.Backend.
func (s section) Write(record store.Record) error {
	err := s.db.Update(func(tx *bbolt.Tx) error {
		bucket, err := tx.CreateBucketIfNotExists(s.name)
		if err != nil {
			return err
		}
		if err := bucket.SetSequence(max(record.Revision, bucket.Sequence())); err != nil {
			return err
		}
		if len(record.Data) == 0 {
			return bucket.Delete([]byte(record.Key))
		}
		return bucket.Put([]byte(record.Key),
			append(binary.BigEndian.AppendUint64(nil, record.Revision), record.Data...))
	})
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return nil
}
