// Package registry serves every kind of object through Kubernetes' own registries, over a
// [store.Store] in memory.
//
// The code of Kubernetes handles the built-in kinds: their defaults, validation, conversions,
// subresources and table columns come from k8s.io/kubernetes/pkg/registry. Custom resources are
// served by apiextensions-apiserver. This package gives both their storage and builds each API
// group when it is first used. It also looks up stored objects for admission, authorization and
// controllers.
//
// Start reading at [Registry]. A storage is Kubernetes' rest.Storage for a resource or subresource.
// The type table gives direct access to the stored objects of a resource, as a database table does.
//
// The Go API of k8s.io/kubernetes is not stable. Few packages import it: this one, plugins, controllers,
// and the command that acts as a kube-apiserver.
package registry
