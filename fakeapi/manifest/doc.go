// Package manifest reads Kubernetes objects from YAML and JSON as kubectl does, and installs them in an API
// server. It records the position of each object, for error messages. Start with [Parse] and [Loader].
//
// The package also limits the memory that input can use: [ReadFile] and [ReadAll] replace the
// functions of the standard library, and [CheckYAML] rejects YAML aliases that expand to too much
// data.
//
// Importing the package sets AccumulatedCopySizeLimit of gopkg.in/evanphx/json-patch.v4, as a kube-apiserver does.
// Without it, a small patch can fill the memory. That library has one limit for the process and reads it without a
// lock, so it cannot be set later.
//
// The API of this package may change.
package manifest
