// Command gatehouse runs a fake Kubernetes API server for tests, runs the admission conformance
// suite, checks admission webhooks, and tests admission policies. `gatehouse --help` lists its
// commands.
package main
