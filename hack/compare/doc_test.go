// Package compare tests that fakeapi answers requests as a real kube-apiserver does. The test needs
// the binaries of envtest:
//
//	KUBEBUILDER_ASSETS=$(hack/envtest-assets/build) hack/go test ./hack/compare -seed 2 -objects 100 -scenarios 500
package compare
