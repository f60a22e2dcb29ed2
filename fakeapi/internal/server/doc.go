// Package server handles HTTPS connections and requests: TLS, authentication, authorization, audit,
// routing, discovery, OpenAPI, and shutdown. Start reading at NewHandler.
//
// A request passes these filters, in this order: Audit-ID, panic recovery, request info, deadline,
// warnings, authentication (401), audit, impersonation, flow control, authorization (403). Then the
// Router calls the handler of the resource, which decodes the object, runs admission and writes to
// the storage. For get, list and watch, a reader adds the objects as the store has encoded them.
//
// Most filters and all handlers of resources come from k8s.io/apiserver. Comments explain why this
// package has its own version of the others.
package server
