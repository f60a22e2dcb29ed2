// Package controllers has the few controllers that an API server needs.
//
// [Builtin] has the controllers that every server runs, such as the one that establishes
// CRDs. They work on the store, and a client can wait for them.
//
// [StartGarbageCollector] runs the garbage collector of kube-controller-manager.
package controllers
