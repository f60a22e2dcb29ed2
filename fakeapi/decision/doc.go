// Package decision defines the record of an admission decision: which webhooks and policies fakeapi
// considered for a request, what they did, and why. Explain formats a record as text.
//
// The API of this package may change.
package decision
