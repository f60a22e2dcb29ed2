package admission

import (
	"slices"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// caseSet returns a set of four cases in two areas.
func caseSet() *format.Set {
	return &format.Set{
		BehaviorList: &model.BehaviorList{Areas: []model.Area{{ID: "rules"}, {ID: "order"}},
			Behaviors: []model.Behavior{{ID: "webhook.a", Level: model.Must},
				{ID: "webhook.b", Level: model.May}}},
		Cases: []*format.LoadedCase{
			{ID: "rules/a/1", Area: "rules", Title: "the first", Behaviors: []string{"webhook.a"}},
			{ID: "rules/a/2", Area: "rules", Title: "the second", Behaviors: []string{"webhook.b"},
				Needs: []format.Need{format.NeedHooks}},
			{ID: "order/b/3", Area: "order", Title: "the third", Behaviors: []string{"webhook.a", "webhook.b"},
				Serial: true},
			{ID: "order/b/4", Area: "order", Title: "the fourth", Needs: []format.Need{format.NeedAudit}},
		},
	}
}

func ids(cases []*format.LoadedCase) string {
	var list []string
	for _, c := range cases {
		list = append(list, c.ID[strings.LastIndex(c.ID, "/")+1:])
	}
	return strings.Join(list, " ")
}

func TestSelector(t *testing.T) {
	for name, test := range map[string]struct {
		selection reports.Selection
		want      string
	}{
		"everything":              {reports.Selection{}, "1 2 3 4"},
		"focus on an id":          {reports.Selection{Focus: "^order/"}, "3 4"},
		"focus on a title":        {reports.Selection{Focus: "first|third"}, "1 3"},
		"area":                    {reports.Selection{Labels: "rules"}, "1 2"},
		"behavior":                {reports.Selection{Labels: "webhook.b"}, "2 3"},
		"level":                   {reports.Selection{Labels: "may"}, "2 3"},
		"need":                    {reports.Selection{Labels: "hooks || audit"}, "2 4"},
		"serial":                  {reports.Selection{Labels: "must && !serial"}, "1"},
		"a label by expression":   {reports.Selection{Labels: "/^rul/"}, "1 2"},
		"shard":                   {reports.Selection{Shard: "2/3"}, "2"},
		"first shard":             {reports.Selection{Shard: "1/3"}, "1 4"},
		"an empty shard":          {reports.Selection{Shard: "5/5"}, ""},
		"focus, labels and shard": {reports.Selection{Focus: "the", Labels: "!rules", Shard: "2/2"}, "4"},
		"nothing":                 {reports.Selection{Focus: "fifth"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := newSelector(test.selection)
			if err != nil {
				t.Fatal(err)
			}
			selected, err := s.selectCases(caseSet())
			if (err != nil) != (test.want == "") {
				t.Errorf("error %v", err)
			}
			if got := ids(selected); got != test.want {
				t.Errorf("selected %q, want %q", got, test.want)
			}
		})
	}
}

func TestLabels(t *testing.T) {
	listed := &model.BehaviorList{Behaviors: []model.Behavior{
		{ID: "webhook.a", Level: model.Must, Kind: model.Documented},
		{ID: "webhook.b", Level: model.Must, Kind: model.Documented},
		{ID: "webhook.c", Level: model.May, Kind: model.Observed},
	}}
	for name, test := range map[string]struct {
		c    format.LoadedCase
		want []string
	}{
		"behaviors and their levels, once": {
			format.LoadedCase{Area: "rules", Behaviors: []string{"webhook.b", "webhook.a", "webhook.c"}},
			[]string{"documented", "may", "must", "observed", "rules", "webhook.a", "webhook.b", "webhook.c"},
		},
		"mechanisms, needs and serial": {
			format.LoadedCase{Area: "rules", Behaviors: []string{"webhook.c"},
				Mechanisms: []model.Mechanism{model.MutatingPolicies},
				Needs:      []format.Need{format.NeedRawStore}, Serial: true},
			[]string{"may", "mutating-policies", "observed", "raw-store", "rules", "serial", "webhook.c"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			if got := labelsOf(listed, &test.c); !slices.Equal(got, test.want) {
				t.Errorf("labels %q, want %q", got, test.want)
			}
		})
	}
}
