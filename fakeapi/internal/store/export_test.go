package store

// Compact forgets the changes up to a revision, as etcd does. The store itself only limits their
// size.
func (s *Store) Compact(revision uint64) {
	s.writing.Lock()
	defer s.writing.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.history) > 0 && s.history[0].history[0].revision <= revision {
		s.forgetOldest()
	}
	for _, c := range s.collections {
		c.forgotten = revision
	}
}

// Advance increases the revision, as a write to another resource does, and returns it.
func (s *Store) Advance() uint64 {
	s.writing.Lock()
	defer s.writing.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.revision++
	return s.revision
}

// Data returns the encoded object of a key.
func (r *Resource) Data(key string) []byte {
	e, _ := r.latest(key)
	return e.data
}

// Pauses returns the number of scopes in which a watch waits for a change.
func (r *Resource) Pauses() int {
	r.store.mu.RLock()
	defer r.store.mu.RUnlock()
	return len(r.collection.pauses)
}

// LimitEncodings sets the limit of the encodings in bytes.
func (s *Store) LimitEncodings(bytes int) { s.encodings.maxBytes = bytes }

// EncodingBytes returns the size of the encodings.
func (s *Store) EncodingBytes() int { return s.encodings.bytes }
