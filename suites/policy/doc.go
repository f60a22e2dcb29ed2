// Package policy tests admission policies and the validation rules of custom resources, without a cluster.
//
// [Test] runs tables of cases, reports which expression decided each case and which expressions no
// case covers, and looks for bugs in the manifests. [Specs] does the same in a Ginkgo suite.
// The manual describes the tables:
// https://github.com/gatehouse-dev/gatehouse/blob/main/docs/experimental.md#test-policies
//
// The API of this package may change.
package policy
