// Package certs creates certificates for test servers, such as API servers and webhooks, and for
// their clients. The keys exist only in memory. Start reading at Authority.
//
// The API of this package may change.
package certs
