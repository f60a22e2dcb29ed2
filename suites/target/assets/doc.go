// Package assets knows where the binaries of a real control plane are. They come from
// hack/envtest-assets/build or from setup-envtest.
//
// The API of this package may change.
package assets
