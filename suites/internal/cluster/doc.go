// Package cluster is the connection to an API server that can fail. A [Monitor] sends the suite's own requests
// again, waits out an outage, notices that the credentials have expired, and counts panics.
// The objects of a run have its
// [RunLabel], by which [FindLeftovers] finds them. The other functions say what an error of the server means.
//
// Start reading at [Monitor.Wrap].
package cluster
