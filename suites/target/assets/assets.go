package assets

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
)

// Variable is the environment variable with the directory of the binaries. envtest uses the same
// one.
const Variable = "KUBEBUILDER_ASSETS"

// Version is the version of the binaries that hack/envtest-assets/build creates.
const Version = "v1.37.4"

// Directory returns the directory of the binaries: KUBEBUILDER_ASSETS if it is set, otherwise the
// cache directory that hack/envtest-assets/build writes to. The directory may not exist.
func Directory() (string, error) {
	if directory := os.Getenv(Variable); directory != "" {
		return directory, nil
	}
	cache := os.Getenv("XDG_CACHE_HOME")
	if cache == "" {
		home, err := os.UserHomeDir()
		if err != nil {
			return "", fmt.Errorf("find the cache directory of the envtest assets: %w", err)
		}
		cache = filepath.Join(home, ".cache")
	}
	return filepath.Join(cache, "gatehouse", "envtest", fmt.Sprintf("%s-%s-%s", Version[len("v"):], runtime.GOOS,
		runtime.GOARCH)), nil
}
