// Package admission is the conformance suite. It checks whether an API server behaves as documented
// in admission.
//
// [Specs] adds the suite to a Ginkgo test: a table for each fixture file, and an entry for each of
// its cases. It is what "make conformance" runs. [Run] runs the same cases in goroutines and returns a
// report; it is what "gatehouse conformance" calls. [Flags] are the flags of both.
//
// The API of this package may change.
package admission
