// Package recent provides a log that keeps values only for the most recent keys.
package recent

import (
	"reflect"
	"slices"
	"sync"
)

// MaxBytes limits the estimated total size of the keys and values in a Log.
const MaxBytes = 64 << 20

// Log stores several values for each key, in the order in which they were added. It removes the
// oldest keys while it has too many keys or more than MaxBytes. It is safe for concurrent use. A nil
// Log stores nothing.
type Log[V any] struct {
	maxKeys int

	mu      sync.Mutex
	entries map[string]*entry[V]
	keys    []string // oldest first
	bytes   int
}

type entry[V any] struct {
	values []V
	bytes  int
}

// New returns a log that stores up to the given number of keys, or nil if the number is negative.
func New[V any](keys int) *Log[V] {
	if keys < 0 {
		return nil
	}
	return &Log[V]{entries: map[string]*entry[V]{}, maxKeys: max(keys, 1)}
}

// Add adds a value to a key. Its size is the result of SizeOf.
func (l *Log[V]) Add(key string, value V) {
	if l == nil {
		return
	}
	size := len(key) + SizeOf(value)
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.entries[key]
	if e == nil {
		e = &entry[V]{}
		l.entries[key], l.keys = e, append(l.keys, key)
	}
	e.values = append(e.values, value)
	l.grow(e, size)
}

// Grow increases the size that is counted for a key. Use it for memory that Add could not measure,
// because the value grew later or has unexported fields.
func (l *Log[V]) Grow(key string, bytes int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e := l.entries[key]; e != nil {
		l.grow(e, bytes)
	}
}

func (l *Log[V]) grow(e *entry[V], bytes int) {
	e.bytes += bytes
	l.bytes += bytes
	for len(l.keys) > l.maxKeys || l.bytes > MaxBytes {
		l.bytes -= l.entries[l.keys[0]].bytes
		delete(l.entries, l.keys[0])
		l.keys[0], l.keys = "", l.keys[1:]
	}
}

// Get returns a copy of the values of a key, or nil if the log does not have the key.
func (l *Log[V]) Get(key string) []V {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if e := l.entries[key]; e != nil {
		return slices.Clone(e.values)
	}
	return nil
}

// All returns the values of all keys, the oldest first.
func (l *Log[V]) All() []V {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	values := make([]V, 0, len(l.keys))
	for _, key := range l.keys {
		values = append(values, l.entries[key].values...)
	}
	return values
}

// SizeOf estimates the bytes of memory that a value without cycles uses. It does not follow
// unexported fields.
func SizeOf(value any) int { return referencedSize(reflect.ValueOf(&value).Elem()) }

// referencedSize returns the size of what a value points to.
func referencedSize(v reflect.Value) (size int) {
	switch v.Kind() {
	case reflect.String:
		return v.Len()
	case reflect.Pointer, reflect.Interface:
		if !v.IsNil() {
			return int(v.Elem().Type().Size()) + referencedSize(v.Elem())
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if field := v.Field(i); field.CanInterface() {
				size += referencedSize(field)
			}
		}
	case reflect.Slice:
		size = v.Cap() * int(v.Type().Elem().Size())
		if v.Type().Elem().Kind() != reflect.Uint8 {
			for i := range v.Len() {
				size += referencedSize(v.Index(i))
			}
		}
	case reflect.Map:
		if v.Len() > 0 {
			const minSlots = 8
			size = max(v.Len(), minSlots) * int(v.Type().Key().Size()+v.Type().Elem().Size())
		}
		for entries := v.MapRange(); entries.Next(); {
			size += referencedSize(entries.Key()) + referencedSize(entries.Value())
		}
	}
	return size
}
