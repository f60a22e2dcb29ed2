// Package controllers does what the controllers of a Kubernetes cluster do.
//
// [Builtin] has the controllers that every server runs, such as the one that establishes
// CRDs. They work on the store, and a client can wait for them.
//
// [Start] runs the controllers that a user selects. The code of most is that of
// kube-controller-manager: k8s.io/kubernetes/pkg/controller. The package that wires them there,
// cmd/kube-controller-manager/app, links a kubelet and the whole kube-apiserver, so table.go
// creates the controllers itself. The controllers "pods", "volumes" and "load-balancers" are our
// own.
package controllers
