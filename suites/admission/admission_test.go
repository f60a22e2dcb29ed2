package admission

import (
	"cmp"
	"maps"
	"os"
	"path"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/onsi/ginkgo/v2"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/admission/internal/launcher"
)

// TestAdmission is the conformance suite. It has the flags of gatehouse conformance, as in
//
//	ginkgo -p ./suites/admission -- --target=envtest --out=/tmp/reports
//
// With -short, it runs one file of each area.
func TestAdmission(t *testing.T) {
	o, err := flags.Options(t.Context(), os.Stdin, os.Stderr)
	if err != nil {
		t.Fatal(err)
	}
	if testing.Short() {
		o.Selection.Focus, o.Exact = "^("+strings.Join(shortestFiles(t), "|")+")/", true
	}
	if config, _ := ginkgo.GinkgoConfiguration(); config.ParallelTotal > runtime.GOMAXPROCS(0) {
		runtime.GOMAXPROCS(1) // more threads would only cost CPU time
	}
	o.Progress = nil // Ginkgo shows it
	link, err := launcher.Dial()
	if err != nil {
		t.Fatal(err)
	}
	defer link.Close()
	if link == nil { // or the launcher writes them
		o.Reports = flags.Reports.Files()
	}
	if err := specs(o, link); err != nil {
		t.Fatal(err)
	}
	ginkgo.RunSpecs(t, "Kubernetes admission")
}

// shortestFiles returns the file with the fewest cases of each area, without files about cost limits.
// These use as much CPU time as the limits allow, so their requests time out on a slow machine.
func shortestFiles(t *testing.T) []string {
	set, err := format.Builtin()
	if err != nil {
		t.Fatal(err)
	}
	weight := map[string]int{}
	for _, c := range set.Cases {
		file := path.Dir(c.ID)
		if weight[file]++; strings.Contains(strings.Join(c.Behaviors, " "), ".cost") {
			weight[file] += len(set.Cases)
		}
	}
	shortest := map[string]string{}
	for _, file := range slices.Sorted(maps.Keys(weight)) {
		if area := path.Dir(file); weight[file] < cmp.Or(weight[shortest[area]], len(set.Cases)) {
			shortest[area] = file
		}
	}
	return slices.Collect(maps.Values(shortest))
}
