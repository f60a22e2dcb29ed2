// Package compare compares what an API server has done with the expectations of a step. Each function takes plain
// data and returns the differences. An error means that the expectation itself is invalid.
//
// Start reading at [Response]. [Calls] compares webhook calls with the expected sequence, and [Subset] compares an
// object with the expected fields.
package compare
