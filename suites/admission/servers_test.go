package admission

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

func TestGroupByServer(t *testing.T) {
	needing := func(id string, needs ...format.Need) *format.LoadedCase {
		c := &format.LoadedCase{ID: id}
		c.Needs = needs
		return c
	}
	plain, webhooks := needing("plain"), needing("webhooks", format.NeedHooks)
	workloads := needing("workloads", format.NeedHooks, format.NeedLegacyWorkloads)
	configurations := needing("configurations", format.NeedV1beta1Configurations)
	for _, test := range []struct {
		target string
		cases  []*format.LoadedCase
		want   [][]string
	}{
		{target.FakeAPI, []*format.LoadedCase{plain, workloads, webhooks, configurations},
			[][]string{{"plain", "webhooks"}, {"workloads", "configurations"}}},
		{target.FakeAPI, []*format.LoadedCase{workloads}, [][]string{{"workloads"}}},
		{target.FakeAPI, []*format.LoadedCase{plain}, [][]string{{"plain"}}},
		{target.Envtest, []*format.LoadedCase{workloads, plain}, [][]string{{"workloads", "plain"}}},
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
