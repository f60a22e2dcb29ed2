// Package runner runs conformance cases on an API server. For each case, [Run] creates a namespace,
// starts the webhook servers, creates the setup objects, runs the steps, compares the responses
// with the expectations of the fixture, and deletes all objects again. The package does not depend
// on a test framework. It uses the server only through its REST API and the target.Target
// interface.
//
// The runner runs a case once, and returns what it has seen. Retries and excuses are decisions of the
// conformance suite.
//
// Start reading at Observe. The comparisons are plain functions: checkAnswer compares a response
// with an Expect, checkCalls compares webhook calls with the expected sequence, and subset compares
// an object with the expected fields.
package runner
