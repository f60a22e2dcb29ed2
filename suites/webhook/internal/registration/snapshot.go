package registration

import (
	"crypto/sha256"
	"encoding/json"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
)

// snapshot has the webhooks that the program has stored at one time. Nothing changes them.
type snapshot []*manifests.Webhook

// Generation identifies a state of the stored webhooks. It is equal for equal sets of webhooks,
// whatever their caBundles are. A change that is taken back leaves no new generation.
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

// additionsTo returns copies of the webhooks with only those webhook rules that other snapshots
// lack. It leaves out a webhook that they have with all of its rules.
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
func find(webhooks []*manifests.Webhook, id webhookID) *manifests.Webhook {
	if i := slices.IndexFunc(webhooks, func(h *manifests.Webhook) bool { return idOf(h) == id }); i >= 0 {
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
