// Package controllers implements the few controllers that an API server needs.
//
// [Builtin] contains the controllers that every server runs, such as the one that establishes CRDs.
// They read the store directly, and the response to a write can wait for them. A task is the work
// of one controller on one object, and a round is one run of a task.
//
// [StartGarbageCollector] runs the garbage collector of kube-controller-manager.
package controllers
