package admission_test

import (
	"cmp"
	"errors"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/go-logr/logr"
	"github.com/onsi/ginkgo/v2"
	"k8s.io/klog/v2"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/admission"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// TestAdmission runs the conformance suite on the target that environment variables select: TARGET
// is fakeapi, envtest or kubeconfig; KUBECONFIG, WEBHOOK_ADDRESS and YES=1 are like --kubeconfig,
// --webhook-address and --yes of "gatehouse conformance". With -short, it runs one file of each area.
func TestAdmission(t *testing.T) {
	o := admission.Options{
		Target: target.Options{
			Name: cmp.Or(os.Getenv("TARGET"), target.FakeAPI), WebhookAddress: os.Getenv("WEBHOOK_ADDRESS"),
		},
		Confirm: func(string) error {
			if os.Getenv("YES") == "" {
				return errors.New("the cases create objects in the cluster of the current context: set YES=1 to allow that")
			}
			return nil
		},
	}
	klog.SetLogger(logr.Discard()) // its messages are for operators of a cluster
	o.Exact = o.Target.Name == target.FakeAPI
	if testing.Short() {
		o.Files = shortestFiles(t)
	}
	if err := admission.Specs(o); err != nil {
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
		file := path.Dir(c.ID) + ".yaml"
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
