package sender

import (
	"encoding/json"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// exits remembers which steps end the webhook's process, because each restart takes seconds.
type exits struct {
	results map[string][]*check.Result
	// survived has the steps that have reached the process and have not ended it.
	survived sets.Set[string]
}

func newExits() exits { return exits{map[string][]*check.Result{}, sets.New[string]()} }

// confirmed returns the earlier result of a step that has ended the process twice, or nil.
func (e exits) confirmed(step check.Step) *check.Result {
	earlier := e.results[e.key(step)]
	if len(earlier) < 2 {
		return nil
	}
	r := *earlier[0]
	r.Step = step
	return &r
}

func (e exits) add(r *check.Result) {
	if key := e.key(r.Step); r.Defect == check.EndsProcess {
		e.results[key] = append(e.results[key], r)
	} else if r.HasReached() {
		e.survived.Insert(key)
	}
}

// key returns what is the same for the steps for which one crash stands. Details such as the user count
// only if the process has survived the same objects.
func (e exits) key(step check.Step) string {
	parts := []any{step.Verb, step.Subresource, step.Body, step.Old, step.Setup, step.Without}
	key, _ := json.Marshal(parts) // plain data
	if e.survived.Has(string(key)) {
		key, _ = json.Marshal(step.Named("", ""))
	}
	return string(key)
}
