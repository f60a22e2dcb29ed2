package preflight

import (
	"os"
	"path/filepath"

	"github.com/gatehouse-dev/gatehouse/suites/internal/driver"
)

// scope returns what the findings depend on: the cluster, the user and the old manifests. A directory
// counts too, because kustomizations change the objects of the same files.
func (o Options) scope() (s driver.Scope) {
	addPaths := func(flag string, paths ...string) {
		for _, path := range paths {
			s.Arguments = append(s.Arguments, flag+filepath.ToSlash(filepath.Clean(path)))
		}
	}
	addPaths("--cluster ", o.Cluster...)
	addPaths("--from ", o.From...)
	if o.User != "" {
		s.Arguments = append(s.Arguments, "--as "+o.User)
	}
	for _, path := range o.Manifests {
		if info, err := os.Stat(path); err == nil && info.IsDir() {
			addPaths("", path)
		}
	}
	return s
}
