package admission

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/fixtures"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

func TestGroupByServer(t *testing.T) {
	needing := func(id string, needs ...fixtures.Need) *fixtures.LoadedCase {
		c := &fixtures.LoadedCase{ID: id}
		c.Needs = needs
		return c
	}
	plain, webhooks := needing("plain"), needing("webhooks", fixtures.NeedHooks)
	workloads := needing("workloads", fixtures.NeedHooks, fixtures.NeedLegacyWorkloads)
	configurations := needing("configurations", fixtures.NeedV1beta1Configurations)
	for _, test := range []struct {
		target string
		cases  []*fixtures.LoadedCase
		want   [][]string
	}{
		{target.FakeAPI, []*fixtures.LoadedCase{plain, workloads, webhooks, configurations},
			[][]string{{"plain", "webhooks"}, {"workloads", "configurations"}}},
		{target.FakeAPI, []*fixtures.LoadedCase{workloads}, [][]string{{"workloads"}}},
		{target.FakeAPI, []*fixtures.LoadedCase{plain}, [][]string{{"plain"}}},
		{target.Envtest, []*fixtures.LoadedCase{workloads, plain}, [][]string{{"workloads", "plain"}}},
	} {
		var got [][]string
		for _, part := range groupByServer(test.target, test.cases) {
			var ids []string
			for _, c := range part {
				ids = append(ids, c.ID)
			}
			got = append(got, ids)
		}
		if diff := cmp.Diff(test.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", test.target, diff)
		}
	}
}
