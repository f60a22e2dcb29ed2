package store

import (
	"cmp"
	"slices"
	"strings"

	"k8s.io/utils/third_party/forked/golang/btree"
)

// collection holds the objects below one prefix, and their latest changes. The lock of the Store
// guards it.
type collection struct {
	entries *btree.BTree[*entry] // in order of their keys
	history []change             // oldest first
	// forgotten is the revision after which history begins. Clients cannot list or watch from an
	// earlier revision.
	forgotten uint64
	// forgetting is closed and replaced when the oldest change is forgotten.
	forgetting chan struct{}
	// pauses holds the pauses in which idle watches wait for a change, by the key of the watched
	// scope.
	pauses map[string]*pause
	// isRemoved is true if the store no longer has the collection.
	isRemoved bool
}

// newCollection returns a collection whose history begins after the revision forgotten.
func newCollection(entries []*entry, forgotten uint64) *collection {
	const degree = 16 // as in the watch cache of kube-apiserver
	c := &collection{
		entries:   btree.New(degree, func(a, b *entry) bool { return a.key < b.key }),
		forgotten: forgotten, forgetting: make(chan struct{}),
	}
	for _, e := range entries {
		c.entries.ReplaceOrInsert(e)
	}
	return c
}

// pause lets idle watches wait for the next change in their scope, such as the pods of one
// namespace. Each scope has its own pause, so that a change does not wake unrelated watches.
type pause struct {
	watches int           // the number of waiting watches
	ended   chan struct{} // closed by the change
	until   uint64        // the revision before that change, or 0 while the pause lasts
}

// change is a write that replaced one entry by another. previous is nil if the object was created,
// current is nil if it was deleted.
type change struct {
	revision          uint64
	previous, current *entry
}

func (c change) key() string {
	if c.current != nil {
		return c.current.key
	}
	return c.previous.key
}

// size estimates the bytes of memory that a change keeps in use.
func (c change) size() int {
	size := 2 << 10 // even a small object needs this much when it is decoded
	for _, e := range []*entry{c.previous, c.current} {
		if e != nil {
			size += len(e.data)
		}
	}
	return size
}

// search returns the index of the first entry whose key is not before a key.
func search(entries []*entry, key string) int {
	at, _ := slices.BinarySearchFunc(entries, key,
		func(e *entry, key string) int { return strings.Compare(e.key, key) })
	return at
}

// get returns the entry of a key, or nil.
func (c *collection) get(key string) *entry {
	e, _ := c.entries.Get(&entry{key: key})
	return e
}

// apply makes a change and wakes the watches that wait for one.
func (c *collection) apply(change change) {
	if change.current == nil {
		c.entries.Delete(change.previous)
	} else {
		c.entries.ReplaceOrInsert(change.current)
	}
	c.history = append(c.history, change)
	c.endPauses(change)
}

// forgetOldest removes the oldest change from the history and returns it.
func (c *collection) forgetOldest() change {
	oldest := c.history[0]
	c.history[0] = change{}
	if c.history = c.history[1:]; len(c.history) == 0 {
		c.history = nil // frees the array
	}
	c.forgotten = oldest.revision
	close(c.forgetting)
	c.forgetting = make(chan struct{})
	return oldest
}

// pause registers a watch as waiting for the next change in a scope. It returns the pause that all
// waiting watches of the scope share.
func (c *collection) pause(in scope) *pause {
	p, ok := c.pauses[in.key]
	if !ok {
		if c.pauses == nil {
			c.pauses = map[string]*pause{}
		}
		p = &pause{ended: make(chan struct{})}
		c.pauses[in.key] = p
	}
	p.watches++
	return p
}

// leave unregisters a watch that no longer waits for a change. It drops the pause if no other watch
// is waiting.
func (c *collection) leave(p *pause, in scope) {
	if p.watches--; p.watches == 0 && p.until == 0 {
		delete(c.pauses, in.key)
	}
}

// endPauses wakes the waiting watches whose scope contains the changed key.
func (c *collection) endPauses(change change) {
	key := change.key()
	for i := range len(key) {
		if i < len(key)-1 && key[i] != '/' {
			continue // the key of a recursive scope ends with a slash
		}
		if p, ok := c.pauses[key[:i+1]]; ok {
			p.until = change.revision - 1
			close(p.ended)
			delete(c.pauses, key[:i+1])
		}
	}
}

// since returns the remembered changes after a revision.
func (c *collection) since(revision uint64) []change {
	at, _ := slices.BinarySearchFunc(c.history, revision+1, func(change change, revision uint64) int {
		return cmp.Compare(change.revision, revision)
	})
	return c.history[at:]
}

// scope selects the keys of a request: one key or, if it is recursive, all keys that begin with it.
// The key of a recursive scope is empty or ends with a slash.
type scope struct {
	key       string
	recursive bool
}

func (s scope) contains(key string) bool {
	if s.recursive {
		return strings.HasPrefix(key, s.key)
	}
	return key == s.key
}

// list returns a copy of the entries in a scope.
func (c *collection) list(in scope) []*entry {
	if !in.recursive {
		if e := c.get(in.key); e != nil {
			return []*entry{e}
		}
		return nil
	}
	// Find the end first. Then the loop reads no keys, which are all over the memory.
	var end *entry
	if directory, isDirectory := strings.CutSuffix(in.key, "/"); isDirectory {
		c.entries.AscendGreaterOrEqual(&entry{key: directory + string('/'+1)}, func(e *entry) bool {
			end = e
			return false
		})
	}
	var entries []*entry
	c.entries.AscendGreaterOrEqual(&entry{key: in.key}, func(e *entry) bool {
		if e != end {
			entries = append(entries, e)
		}
		return e != end
	})
	return entries
}

// remove removes the entries below a prefix and returns them.
func (c *collection) remove(prefix string) []*entry {
	below := scope{strings.TrimSuffix(prefix, "/") + "/", true}
	removed := c.list(below)
	for _, e := range removed {
		c.entries.Delete(e)
	}
	return removed
}

// listAt returns the entries that were in a scope at an earlier revision. The revision must not be
// older than c.forgotten.
func (c *collection) listAt(revision uint64, in scope) []*entry {
	entries := c.list(in)
	// Undo the later changes, newest first, to find the entry that each changed key had at the
	// revision.
	past := map[string]*entry{}
	for _, change := range slices.Backward(c.since(revision)) {
		if in.contains(change.key()) {
			past[change.key()] = change.previous
		}
	}
	if len(past) == 0 {
		return entries
	}
	entries = slices.DeleteFunc(entries, func(e *entry) bool {
		_, changed := past[e.key]
		return changed
	})
	for _, e := range past {
		if e != nil {
			entries = append(entries, e)
		}
	}
	slices.SortFunc(entries, func(a, b *entry) int { return strings.Compare(a.key, b.key) })
	return entries
}
