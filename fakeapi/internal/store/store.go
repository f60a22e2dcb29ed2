// Package store keeps API objects in memory. It is the storage below Kubernetes' generic registry. A
// Backend can keep them, too, so that they exist after a restart.
//
// Store.Resource returns the storage.Interface of one resource. It behaves like the storage of a
// real API server (etcd with a watch cache), but synchronously: each write is visible to the next
// request. Objects do not expire: the store ignores their time to live.
//
// Start reading at Resource. A collection holds the objects of one resource and their history,
// which is the list of recent changes. As in etcd, each write gets a revision, which clients see as
// the resource version. A revision is forgotten when its change is dropped from the history.
//
// An object never changes at one revision, so the store also keeps it as it was encoded for clients.
// Get, list and watch share these encodings: see Reading and Writing.
package store

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
)

// Options configure a Store.
type Options struct {
	// Written, if set, is called after each write, before the writer gets its response, and without
	// a lock. Calls for concurrent writes may arrive in any order. It is not called for an object
	// that the codec of the writer cannot decode. It gets the context of the writer.
	Written func(context.Context, Change)
	// Backend, if set, gets each change before a client can see it. Snapshot is its content: the store
	// begins with these objects. Resource versions continue after those of the snapshot.
	Backend  Backend
	Snapshot Snapshot
}

// Change is a write to one object.
type Change struct {
	Type watch.EventType // watch.Added, watch.Modified or watch.Deleted
	// Object is the object as the codec of the writer decodes it, or the last state of a deleted
	// object. It must not be changed.
	Object runtime.Object
	// Revision is the revision of the write. Replaced is the previous revision of the object, or 0
	// if the write created it.
	Revision, Replaced uint64
}

// maxHistoryBytes limits the sum of the sizes of the changes that a store remembers.
const maxHistoryBytes = 64 << 20

// Store keeps the objects of all resources. It is safe for use by several goroutines.
type Store struct {
	options Options

	// writing lets one writer at a time write to the backend. Readers do not wait for that. A writer
	// locks it before mu, and needs both to change revision or a collection.
	writing sync.Mutex
	// undo is set if the backend returned an error for the latest write, which it may have stored
	// anyway. It restores the earlier state, and is written before the next change.
	undo *Record
	// failure is the latest error of the backend.
	failure error

	mu          sync.RWMutex
	revision    uint64                 // of the latest write
	collections map[string]*collection // by prefix
	loaded      *collection            // entries of the snapshot whose collection does not exist yet
	// forgotten is the revision after which the history of a new collection begins.
	forgotten uint64
	// history orders the changes of all collections, so that the oldest can be dropped. It has one
	// element for each change, oldest first: the collection that holds the change.
	history      []*collection
	historyBytes int

	encodings encodingCache
}

// New returns a store with the objects of Options.Snapshot, which usually is empty.
func New(options Options) *Store {
	// Even an empty store starts at revision 1, because the resource version 0 means "any" in the
	// API.
	s := &Store{options: options, revision: max(options.Snapshot.Revision, 1), collections: map[string]*collection{}}
	s.encodings.maxBytes = maxEncodingBytes
	s.loaded, s.forgotten = newCollection(nil, 0), s.revision
	for _, record := range options.Snapshot.Records {
		s.loaded.entries.ReplaceOrInsert(&entry{key: record.Key, data: record.Data, revision: record.Revision})
	}
	s.options.Snapshot.Records = nil // the entries have the data
	return s
}

// Revision returns the resource version of the latest write.
func (s *Store) Revision() uint64 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.revision
}

// Resource returns the storage of one resource. Resources with the same Config.Prefix share their
// objects.
func (s *Store) Resource(config Config) *Resource {
	s.mu.Lock()
	defer s.mu.Unlock()
	c, ok := s.collections[config.Prefix]
	if !ok {
		c = newCollection(s.loaded.remove(config.Prefix), s.forgotten)
		s.collections[config.Prefix] = c
	}
	return &Resource{config: config, store: s, collection: c}
}

// Has reports whether the resource with a prefix, such as "/pods", has an object whose key begins
// with below, such as "/pods/default/". It decodes nothing.
func (s *Store) Has(prefix, below string) (found bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	cmp.Or(s.collections[prefix], s.loaded).entries.AscendGreaterOrEqual(&entry{key: below}, func(e *entry) bool {
		found = strings.HasPrefix(e.key, below)
		return false
	})
	return found
}

// apply makes a change in a collection. If the history is full, it forgets the oldest changes of all
// collections. The caller must hold both locks.
func (s *Store) apply(c *collection, change change) {
	c.apply(change)
	s.encodings.forget(change.previous)
	s.history = append(s.history, c)
	s.historyBytes += change.size()
	for s.historyBytes > maxHistoryBytes {
		s.forgetOldest()
	}
}

func (s *Store) forgetOldest() {
	oldest := s.history[0].forgetOldest()
	s.historyBytes -= oldest.size()
	s.encodings.forget(oldest.previous) // watches have encoded it since it was replaced
	s.history[0] = nil
	s.history = s.history[1:]
}

// ClearDecoded frees the decoded objects and the encodings of a prefix, or of all prefixes if it is
// empty. Call it when codecs are replaced, because both keep their codec in memory.
func (s *Store) ClearDecoded(prefix string) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for name, c := range s.collections {
		if prefix != "" && name != prefix {
			continue
		}
		for _, e := range c.list(scope{recursive: true}) {
			e.decoded.Store(nil)
			e.labels.Store(0)
			s.encodings.forget(e)
		}
		for _, change := range c.history {
			if change.previous != nil {
				change.previous.decoded.Store(nil)
				s.encodings.forget(change.previous)
			}
		}
	}
}

// RemoveIfEmpty frees the history of a prefix that has no objects. Its existing Resources can no longer
// write, and new ones cannot list or watch from an earlier revision.
func (s *Store) RemoveIfEmpty(prefix string) {
	s.writing.Lock()
	defer s.writing.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.collections[prefix]
	if c == nil || c.entries.Len() > 0 {
		return
	}
	// The collection keeps its history for the watches that have not ended yet.
	delete(s.collections, prefix)
	c.isRemoved = true
	s.forgotten = max(s.forgotten, c.forgotten)
	s.history = slices.DeleteFunc(s.history, func(of *collection) bool { return of == c })
	for _, change := range c.history {
		s.historyBytes -= change.size()
		s.encodings.forget(change.previous)
		s.forgotten = max(s.forgotten, change.revision)
	}
}
