package check

import (
	"fmt"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/generate"
)

// coverage counts what the variations have tried.
type coverage struct {
	valid, crashed int
	// onlyCreated counts the valid variations that were not updated or deleted; see
	// [Pass.RepeatsDenial].
	onlyCreated int
	// repeated counts the variations that got only their first request; see effects.
	repeated int
	fields   map[*Resource]sets.Set[string]
}

func (c *coverage) add(p *Pass) {
	switch created := p.Created(); {
	case created.Code == 0 || len(p.broken) > 0:
		c.crashed++
	case !created.Rejected() && !created.IsWaived():
		c.valid++
		if p.RepeatsDenial() {
			c.onlyCreated++
		}
		r := p.ResourceOf(created.Body)
		c.fields[r] = c.fields[r].Union(sets.New(generate.Fields(p.SchemaOf(created.Body), created.Body)...))
	}
}

func (c *coverage) statistics(tested UnderTest) []string {
	tried, all := 0, 0
	for r, fields := range c.fields {
		tried += len(fields)
		all += len(generate.Fields(tested.SchemaOf(r.Empty()), nil))
	}
	statistics := []string{reports.Count(c.valid, "valid variation")}
	if all > 0 {
		statistics[0] += fmt.Sprintf(", with %d of the %d fields in the schemas", tried, all)
	}
	if c.onlyCreated > 0 {
		statistics = append(statistics, "Gatehouse sent no updates or deletions for "+
			reports.Count(c.onlyCreated, "variation")+
			" with the same denial as the generated object")
	}
	if c.repeated > 0 {
		statistics = append(statistics, "Gatehouse sent no updates or deletions for "+
			reports.Count(c.repeated, "variation")+", because the same change had the same result on another object")
	}
	if c.crashed > 0 {
		statistics = append(statistics, reports.Count(c.crashed, "variation")+" without a valid response")
	}
	return statistics
}
