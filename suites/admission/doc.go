// Package admission is the conformance suite. It checks whether an API server behaves as documented
// in admission.
//
// [Specs] adds the suite to a Ginkgo test: a table for each fixture file, and an entry for each of
// its cases. [Run] runs the same specs in processes of its own and returns a report; it is what
// "gatehouse conformance" calls. In both, one process starts the API server and shares it with the
// others.
package admission
