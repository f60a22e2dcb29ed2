// Package preflight answers whether a cluster will admit a set of manifests, and the pods of their
// workloads, without that cluster.
//
// [Check] starts a fake API server, and installs what the cluster already has. It applies the
// manifests, sends what controllers would create for them, and reports each denial with its
// position. [Snapshot] reads from a real cluster what Check needs to know about it.
//
// The package uses these terms:
//   - The old manifests are the installed version that an upgrade starts from (Options.From).
//   - A part is the set of manifests for one API server. Only Options.Each makes several parts.
//   - A submission is one manifest, with the results of its requests.
//   - A child is an object that a controller creates for a workload, such as a ReplicaSet or a pod.
//   - A charge is the quota usage of some objects, and a budget adds up the charges in a namespace.
//   - A hook is a Helm hook, never a webhook.
//
// Start reading at checker.check in checker.go. It runs the steps for one API server. The comment
// of checker introduces the other types.
//
// The API of this package may change.
package preflight
