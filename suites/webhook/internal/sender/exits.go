package sender

import (
	"encoding/json"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// exits remembers which requests make the webhook's process exit, so that they are not sent over
// and over. Each restart takes seconds.
type exits struct {
	results map[string][]*check.Result
	// survived contains the keys of the steps that reached the process without making it exit.
	survived sets.Set[string]
}

func newExits() exits { return exits{map[string][]*check.Result{}, sets.New[string]()} }

// confirmed returns the earlier result of a step that already made the process exit twice, or nil.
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

// key returns a key that is equal for the steps that are assumed to crash in the same way: those
// with the same verb and objects. If the process survived such a step, details such as the user
// must matter, so the key then includes them.
func (e exits) key(step check.Step) string {
	parts := []any{step.Verb, step.Subresource, step.Body, step.Old, step.Setup, step.Namespaces, step.Without}
	key, _ := json.Marshal(parts) // plain data
	if e.survived.Has(string(key)) {
		key, _ = json.Marshal(step.Named("", ""))
	}
	return string(key)
}
