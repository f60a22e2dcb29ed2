package source

import (
	"regexp"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

// template is the path of the file in a chart from which Helm rendered an object. It is stored in
// the object's Origin.
type template string

func (t template) File() string { return string(t) }

// Template returns the file in a chart from which Helm has rendered an object, such as shop/templates/web.yaml. It
// returns "" for other objects.
func Template(o manifest.Object) string {
	path, _ := o.Origin.(template)
	return string(path)
}

// IsInCRDs reports whether an object comes from the directory crds of a chart, which Helm installs only once.
func IsInCRDs(o manifest.Object) bool {
	path := "/" + Template(o)
	return strings.Contains(path, "/crds/") && !strings.Contains(path, "/templates/")
}

// withHelm sets the Origin of objects from the "# Source:" comments that helm template prints. It
// also sets IsReplaced for Helm hooks: several hooks can have the same name, because each replaces
// the one before it.
func withHelm(objects []manifest.Object) []manifest.Object {
	for i := range objects {
		o := &objects[i]
		if i > 0 && IsInCRDs(objects[i-1]) { // Helm names such a file only once
			o.Origin = objects[i-1].Origin
		}
		if match := helmComment.FindStringSubmatch(o.Preamble); match != nil {
			o.Origin = template(strings.TrimSpace(match[1]))
		}
		o.IsReplaced = o.GetAnnotations()["helm.sh/hook"] != ""
	}
	return objects
}

// helmComment matches the last comment in a text that names a file of a chart.
var helmComment = regexp.MustCompile(`(?m)(?s:.*)^# Source: ([^\s:]+/(?:templates|crds)/.*|crds/.*)$`)

// isChart reports whether a directory is a Helm chart.
func (s *Sandbox) isChart(dir string) bool { return s.exists(dir, "Chart.yaml") }
