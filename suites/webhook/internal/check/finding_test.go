package check

import (
	"testing"

	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
)

// configured is a webhook whose manifests are named in gatehouse.yaml.
type configured struct{ UnderTest }

func (configured) Environment() Environment { return Environment{ManifestsFrom: "gatehouse.yaml"} }

func TestEachFindingHasAPosition(t *testing.T) {
	entry, field := tree.Position{File: "a.yaml", Line: 5}, tree.Position{File: "a.yaml", Line: 9}
	h := &installation.Webhook{Position: entry}
	for want, outcome := range map[tree.Position]Outcome{
		field:                    FailedAt(field, Diagnostic{Webhook: h}),
		entry:                    Failed(Diagnostic{Webhook: h}),
		{File: "gatehouse.yaml"}: Failed(Diagnostic{}),
	} {
		r := &run{tested: configured{}}
		p := r.newPass(&Check{}, Input{}, r.newAttempt())
		p.conclude(outcome)
		if got := p.findings[0].Position(); got != want {
			t.Errorf("got the position %v, want %v", got, want)
		}
	}
}
