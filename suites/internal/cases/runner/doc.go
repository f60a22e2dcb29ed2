// Package runner runs one case of a table on an API server: a fixture of the conformance suite
// ([Observe]), or a case that a user has written ([UserTables.Run]). It creates a namespace, starts
// the webhook servers, creates the setup, sends the steps, compares the responses with the
// expectations, and deletes all objects again. The package does not depend on a test framework. It
// reaches the server through the REST API and [APIServer].
//
// The runner runs a case once, and returns what it saw. The conformance suite decides whether the
// case runs again, and whether a wrong response counts as a failure.
//
// The comments use these words:
//   - A part is a place in a case that sends requests, such as setup[0] or steps[1].
//   - The configurations of a case are its webhook configurations, policies and bindings.
//   - The transcript lists the requests of a case with their responses and webhook calls.
//   - A probe is a request with which the target finds out whether a write is in effect.
//   - A control request is an extra request that shows whether the case caused an error. Usually
//     it repeats the failed request after the case's configurations were deleted.
//   - A route is a way for the API server to reach the webhook servers: a URL or a Service.
//   - The owner is whoever installed an existing cluster's own webhooks and policies; see [Owner].
//
// Start reading at Observe. Package compare contains the comparisons.
package runner
