package admission

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// caseSet returns a set of four cases in two areas.
func caseSet() *format.Set {
	return &format.Set{
		Ledger: &format.Ledger{Areas: []format.Area{{ID: "rules"}, {ID: "order"}},
			Behaviors: []format.Behavior{{ID: "webhook.a", Level: format.Must},
				{ID: "webhook.b", Level: format.May}}},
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
	// Case 3 is serial, so it is distributed separately. Case 2 has no time and counts as the
	// average of 1 and 4.
	times := map[string]time.Duration{"rules/a/1": 1, "order/b/3": 50, "order/b/4": 5}
	for name, test := range map[string]struct {
		selection reports.Selection
		times     map[string]time.Duration
		want      string
	}{
		"everything":              {reports.Selection{}, nil, "1 2 3 4"},
		"focus on an id":          {reports.Selection{Focus: "^order/"}, nil, "3 4"},
		"focus on a title":        {reports.Selection{Focus: "first|third"}, nil, "1 3"},
		"area":                    {reports.Selection{Labels: "rules"}, nil, "1 2"},
		"behavior":                {reports.Selection{Labels: "webhook.b"}, nil, "2 3"},
		"level":                   {reports.Selection{Labels: "may"}, nil, "2 3"},
		"need":                    {reports.Selection{Labels: "hooks || audit"}, nil, "2 4"},
		"serial":                  {reports.Selection{Labels: "must && !serial"}, nil, "1"},
		"a label by expression":   {reports.Selection{Labels: "/^rul/"}, nil, "1 2"},
		"shard":                   {reports.Selection{Shard: "2/3"}, nil, "2"},
		"first shard":             {reports.Selection{Shard: "1/3"}, nil, "1 4"},
		"shard by times":          {reports.Selection{Shard: "1/2"}, times, "3 4"},
		"other shard by times":    {reports.Selection{Shard: "2/2"}, times, "1 2"},
		"times without shards":    {reports.Selection{}, times, "1 2 3 4"},
		"an empty shard":          {reports.Selection{Shard: "5/5"}, nil, ""},
		"focus, labels and shard": {reports.Selection{Focus: "the", Labels: "!rules", Shard: "2/2"}, nil, "4"},
		"nothing":                 {reports.Selection{Focus: "fifth"}, nil, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := newSelector(test.selection, test.times)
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

func TestBalance(t *testing.T) {
	times := map[string]time.Duration{"rules/a/1": 9, "order/b/3": 3, "order/b/4": 4}
	for _, test := range []struct {
		cases, groups int
		want          []string
	}{
		{4, 2, []string{"1 3", "2 4"}}, // 2 has no time and counts as 5, the average
		{4, 3, []string{"1", "2", "3 4"}},
		{2, 3, []string{"1", "2", ""}},
	} {
		var got []string
		for _, group := range balance(caseSet().Cases[:test.cases], times, test.groups) {
			got = append(got, ids(group))
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%d cases for %d: %q, want %q", test.cases, test.groups, got, test.want)
		}
	}
}

func TestLabels(t *testing.T) {
	ledger := &format.Ledger{Behaviors: []format.Behavior{{ID: "webhook.a", Level: format.Must},
		{ID: "webhook.b", Level: format.Must}, {ID: "webhook.c", Level: format.May}}}
	for name, test := range map[string]struct {
		c    format.LoadedCase
		want []string
	}{
		"behaviors and their levels, once": {
			format.LoadedCase{Area: "rules", Behaviors: []string{"webhook.b", "webhook.a", "webhook.c"}},
			[]string{"may", "must", "rules", "webhook.a", "webhook.b", "webhook.c"},
		},
		"needs and serial": {
			format.LoadedCase{Area: "rules", Behaviors: []string{"webhook.c"},
				Needs: []format.Need{format.NeedRawStore}, Serial: true},
			[]string{"may", "raw-store", "rules", "serial", "webhook.c"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			if got := labelsOf(ledger, &test.c); !slices.Equal(got, test.want) {
				t.Errorf("labels %q, want %q", got, test.want)
			}
		})
	}
}

// TestFiles checks that only the named files are read.
func TestFiles(t *testing.T) {
	const file = "matching-rules/operations.yaml"
	j, err := newJob(RunOptions{Options: Options{Files: []string{file}}})
	if err != nil {
		t.Fatal(err)
	}
	if slices.ContainsFunc(j.set.Cases, func(c *format.LoadedCase) bool { return fileOf(c.ID) != file }) {
		t.Error("other files were read")
	}
}
