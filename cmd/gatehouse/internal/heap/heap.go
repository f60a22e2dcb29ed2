// Package heap makes the garbage collector run less often. By default, the collector runs when the
// heap has grown by a fixed percentage. With a small heap, that is several times while a program
// starts, and then every few requests.
package heap

// Ballast makes the heap larger. It needs no physical memory, because nothing writes to it. This
// package imports nothing, so that Go initializes it before the packages of Kubernetes.
var Ballast = make([]byte, 64<<20)
