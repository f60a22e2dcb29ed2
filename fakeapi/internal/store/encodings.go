package store

import (
	"container/list"
	"sync"

	"k8s.io/apimachinery/pkg/runtime"
)

// maxEncodingBytes limits the memory for the encodings of a store.
const maxEncodingBytes = 64 << 20

// encodingOverhead estimates the bytes that an encoding needs besides its data.
const encodingOverhead = 256

// format is everything besides the entry that decides how an object is encoded for a client.
type format struct {
	// codec has decoded the object. A custom resource gets a new codec when its CRD changes.
	codec runtime.Codec
	// revision is the resource version that the client sees. For a deleted object, it is not that of
	// the entry.
	revision uint64
	// encoder names the API version, the media type and its options, and the type of a watch event.
	encoder runtime.Identifier
}

// encodings are the encoded forms of one entry. They do not refer to the entry, so that the cache
// does not keep it in memory. The lock of the encodingCache guards them.
type encodings struct {
	all     []encoding
	element *list.Element // in encodingCache.order; nil if all is empty
}

type encoding struct {
	format format
	data   []byte
}

func (e encoding) size() int { return cap(e.data) + encodingOverhead }

// find returns the data of a format, or nil.
func (e *encodings) find(f format) []byte {
	for _, known := range e.all {
		if known.format == f {
			return known.data
		}
	}
	return nil
}

// encodingCache keeps the encodings that clients have received. If they need more than maxBytes,
// it drops those of the least recently used entries.
type encodingCache struct {
	maxBytes int

	mu    sync.Mutex
	order list.List // of *encodings, the least recently used first
	bytes int
}

// get returns an encoding of an entry, or nil.
func (c *encodingCache) get(e *entry, f format) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e.encodings == nil || e.encodings.element == nil {
		return nil
	}
	c.order.MoveToBack(e.encodings.element)
	return e.encodings.find(f)
}

// add keeps an encoding of an entry, unless another request has added it meanwhile.
func (c *encodingCache) add(e *entry, added encoding) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e.encodings == nil || e.encodings.element == nil {
		e.encodings = &encodings{}
		e.encodings.element = c.order.PushBack(e.encodings)
	}
	if e.encodings.find(added.format) != nil {
		return
	}
	e.encodings.all = append(e.encodings.all, added)
	c.bytes += added.size()
	for c.bytes > c.maxBytes {
		c.drop(c.order.Front().Value.(*encodings))
	}
}

// forget drops the encodings of an entry, which may be nil.
func (c *encodingCache) forget(e *entry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e != nil && e.encodings != nil && e.encodings.element != nil {
		c.drop(e.encodings)
	}
}

func (c *encodingCache) drop(dropped *encodings) {
	for _, e := range dropped.all {
		c.bytes -= e.size()
	}
	c.order.Remove(dropped.element)
	*dropped = encodings{}
}
