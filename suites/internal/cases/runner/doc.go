// Package runner runs one case of a table on an API server: a fixture of the conformance suite, or
// a case that a user has written. [Run] creates a namespace, starts the webhook servers, creates the
// setup, sends the steps, compares the responses with the expectations, and deletes all objects
// again. The package does not depend on a test framework. It reaches the server through the REST API
// and [APIServer].
//
// The runner runs a case once, and returns what it has seen. The conformance suite decides whether
// the case runs again, and whether a wrong answer counts as a failure.
//
// The comments use these words:
//   - A part is a place in a case that sends requests, such as setup[0] or steps[1].
//   - A rule is a webhook or a policy. An existing cluster can have its own webhooks and policies.
//   - A probe is a request with which the target finds out whether a write is in effect.
//
// Start reading at Observe. Package compare has the comparisons.
package runner
