package layout

import (
	"path"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// BundleReadme is the file that explains the bundle of a failed case.
const BundleReadme = "README.md"

// BundlePath returns the path of a case's bundle, relative to the directory of all bundles, with
// slashes.
func BundlePath(id string) string { return strings.TrimPrefix(path.Clean("/"+id), "/") }

// HasBundle reports whether the case gets a bundle. A case that passed unexpectedly gets none,
// because it has no transcript.
func HasBundle(r reports.Result) bool {
	return r.Outcome == reports.Error || r.Outcome == reports.Fail && len(r.Transcript) > 0
}
