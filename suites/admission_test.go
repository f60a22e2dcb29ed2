package suites_test

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/ginkgo/v2/types"

	"github.com/gatehouse-dev/gatehouse/fixtures"
	"github.com/gatehouse-dev/gatehouse/suites/admission"
	"github.com/gatehouse-dev/gatehouse/suites/runner"
	"github.com/gatehouse-dev/gatehouse/suites/target"
	"github.com/gatehouse-dev/gatehouse/suites/target/remote"
)

// TestAdmission runs the conformance cases on the target that environment variables select: TARGET
// is fakeapi, envtest or kubeconfig; KUBECONFIG, HOOK_ADDRESS and YES=1 are like --kubeconfig,
// --hook-address and --yes of "gatehouse conformance". The processes of a parallel run share the target.
// Without TARGET, it runs a sample of the cases on fakeapi, because "make conformance" runs all.
func TestAdmission(t *testing.T) {
	set, err := fixtures.Builtin()
	if err != nil {
		t.Fatal(err)
	}
	name := os.Getenv("TARGET")
	if name == "" {
		name = target.FakeAPI
		set.Cases = firstOfEachFile(set.Cases)
	}
	if name == target.Kubeconfig && os.Getenv("YES") == "" {
		t.Fatal("the cases create objects in the cluster of the current context: set YES=1 to allow that")
	}
	parts := target.GroupByServer(name, set.Cases)
	var started startedTargets
	servers := map[string]*runner.Server{} // by case id
	ginkgo.SynchronizedBeforeSuite(func(ctx context.Context) []byte {
		var handovers []remote.Handover
		for _, cases := range parts {
			handover, err := started.open(ctx, name, cases)
			must(err)
			handovers = append(handovers, handover)
		}
		data, err := json.Marshal(handovers)
		must(err)
		return data
	}, func(_ context.Context, data []byte) {
		var handovers []remote.Handover
		must(json.Unmarshal(data, &handovers))
		for i, handover := range handovers {
			connected, disconnect, err := admission.Connect(handover)
			must(err)
			ginkgo.DeferCleanup(disconnect)
			if name == target.FakeAPI {
				connected.Strictness = fixtures.Exact
			}
			for _, c := range parts[i] {
				servers[c.ID] = connected
			}
		}
	})
	ginkgo.SynchronizedAfterSuite(func() {}, func() { must(started.close()) })
	admission.Specs(admission.Options{Set: set,
		Server: func(c *fixtures.LoadedCase) *runner.Server { return servers[c.ID] }})
	ginkgo.ReportAfterSuite("cases executed", func(report ginkgo.Report) {
		specs := report.SpecReports.WithLeafNodeType(types.NodeTypeIt)
		if !report.SuiteConfig.DryRun && specs.CountWithState(types.SpecStatePassed|types.SpecStateFailureStates) == 0 {
			ginkgo.Fail("no case was executed")
		}
	})
	ginkgo.RunSpecs(t, "Kubernetes admission")
}

// firstOfEachFile returns the first case of each file, without cases about cost limits. These use as much CPU
// time as the limits allow, so their requests time out on a slow machine.
func firstOfEachFile(cases []*fixtures.LoadedCase) []*fixtures.LoadedCase {
	cheap := slices.DeleteFunc(slices.Clone(cases), func(c *fixtures.LoadedCase) bool {
		return slices.ContainsFunc(c.Behaviors, func(id string) bool { return strings.Contains(id, ".cost") })
	})
	return slices.CompactFunc(cheap, func(a, b *fixtures.LoadedCase) bool { return path.Dir(a.ID) == path.Dir(b.ID) })
}

// must fails the running Ginkgo node if err is not nil.
func must(err error) {
	if err != nil {
		ginkgo.Fail(err.Error(), 1)
	}
}

// startedTargets are the targets that the first process of a run has started and shares with the
// others.
type startedTargets struct {
	targets []runner.Target
	owners  []*remote.Owner
}

// open starts a server of the target for the cases and shares it.
func (o *startedTargets) open(ctx context.Context, name string,
	cases []*fixtures.LoadedCase) (remote.Handover, error) {
	options := target.Options{Name: name, Needs: target.Needs(cases)}
	if name == target.Kubeconfig {
		options.WebhookAddress = os.Getenv("HOOK_ADDRESS")
	}
	opened, err := target.Open(ctx, options)
	if err != nil {
		return remote.Handover{}, err
	}
	o.targets = append(o.targets, opened)
	owner, err := remote.Serve(opened)
	if err != nil {
		return remote.Handover{}, err
	}
	o.owners = append(o.owners, owner)
	return owner.Handover(), nil
}

func (o *startedTargets) close() error {
	var errs []error
	for _, owner := range o.owners {
		errs = append(errs, owner.Close())
	}
	for _, opened := range o.targets {
		errs = append(errs, opened.Stop())
	}
	return errors.Join(errs...)
}
