// Package target provides the API server that a suite tests: a fakeapi in this process, a real
// kube-apiserver started with envtest, or an existing cluster. Call [Open] to get it.
//
// The API of this package may change.
package target
