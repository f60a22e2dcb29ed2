// Package source reads the user's manifests from paths, directories, kustomizations, and the output
// of Helm. Start with [Read], or with [Sandbox] for untrusted files.
//
// The API of this package may change.
package source
