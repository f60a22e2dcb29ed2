package registration

import (
	"crypto/sha256"
	"encoding/json"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
)

// snapshot is the list of the program's webhooks on the API server at one moment. It is immutable.
type snapshot []*installation.Webhook

// Generation is a hash of the stored webhooks, without their caBundles. Unlike metadata.generation,
// it returns to its earlier value when a change is reverted.
type Generation [sha256.Size]byte

func (s snapshot) generation() Generation {
	return sha256.Sum256([]byte(strings.Join(sets.List(s.encoded()), "\n")))
}

// encoded returns a text for each webhook, without its caBundle.
func (s snapshot) encoded() sets.Set[string] {
	texts := sets.New[string]()
	for _, h := range s {
		e := withDefaults(turnedOn(h.MutatingWebhook))
		e.ClientConfig.CABundle = nil
		text, _ := json.Marshal([]any{h.Configuration, h.Mutating, e}) // no error for API types
		texts.Insert(string(text))
	}
	return texts
}

// additionsTo returns what s adds to others: copies of the webhooks in s, each with only the
// webhook rules that it lacks in others. It omits a webhook that others contain with all of its
// webhook rules.
func (s snapshot) additionsTo(others snapshot) (added snapshot) {
	for _, h := range s {
		h = new(*h)
		for _, other := range others {
			if idOf(other) == idOf(h) {
				h.Rules = rulesExcept(h.Rules, other.Rules)
			}
		}
		if len(h.Rules) > 0 || find(others, idOf(h)) == nil {
			added = append(added, h)
		}
	}
	return added
}

// find returns the webhook with an id, or nil.
func find(webhooks []*installation.Webhook, id webhookID) *installation.Webhook {
	if i := slices.IndexFunc(webhooks, func(h *installation.Webhook) bool { return idOf(h) == id }); i >= 0 {
		return webhooks[i]
	}
	return nil
}

// rulesExcept returns the webhook rules that another list lacks.
func rulesExcept(rules, others []webhookRule) []webhookRule {
	return slices.DeleteFunc(slices.Clone(rules), func(rule webhookRule) bool {
		return slices.ContainsFunc(others, func(other webhookRule) bool { return reflect.DeepEqual(rule, other) })
	})
}
