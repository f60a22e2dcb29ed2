// Package tempdir lets the program start on a read-only file system. Import it for its side effect.
//
// Package envtest of controller-runtime creates a directory while it is initialized, in the user's
// cache or else in the temporary directory, and panics if both fail. In that case, this package
// selects /dev/shm as the temporary directory, which is writable in containers.
//
// This package must be initialized before envtest. Go initializes packages in the order of their
// paths, but each one after its imports. So this package may import only packages that envtest also
// imports.
package tempdir

import (
	"os"
	"path/filepath"
)

func init() {
	isUsable := func(dir string) bool { return os.MkdirAll(filepath.Join(dir, "kubebuilder-envtest"), 0o750) == nil }
	if cache, err := os.UserCacheDir(); (err == nil && isUsable(cache)) || isUsable(os.TempDir()) {
		return
	}
	const fallback = "/dev/shm"
	if !isUsable(fallback) || os.Setenv("TMPDIR", fallback) != nil {
		_, _ = os.Stderr.WriteString("gatehouse: cannot write to " + os.TempDir() + ": set TMPDIR to a writable directory\n")
		os.Exit(3)
	}
}
