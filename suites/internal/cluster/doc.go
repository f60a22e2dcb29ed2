// Package cluster handles an API server that can fail during a run, and cleans up after runs.
//
// A [Monitor] resends the suite's own requests, waits out an outage (a time in which the server is
// not ready), notices expired credentials, and reports panics of the server. Such events are
// incidents, which the report lists. After a 401 or 403, the Monitor sends a control request: a
// harmless request that shows whether the run's credentials still work.
//
// The objects of a run carry the label [RunLabel], by which [FindLeftovers] finds them. The other
// functions classify the errors of a server.
//
// Start reading at [Monitor.Wrap].
package cluster
