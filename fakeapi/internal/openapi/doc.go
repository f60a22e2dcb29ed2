// Package openapi provides the OpenAPI documents that the server returns. The documents of built-in
// kinds are recordings from a kube-apiserver. The documents of custom resources are built from
// their CRDs with the code of a kube-apiserver. Each document is created when it is first
// needed.
package openapi
