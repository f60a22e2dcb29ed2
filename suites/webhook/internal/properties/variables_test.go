package properties

import (
	"fmt"
	"testing"

	"sigs.k8s.io/yaml"
)

func TestHiddenVariables(t *testing.T) {
	const own, fromSecret = "{name: A, value: own}", "{name: A, valueFrom: {secretKeyRef: {name: s, key: k}}}"
	for name, test := range map[string]struct {
		sent, mutated string
		isHidden      bool
	}{
		"another value":           {own, own + ", {name: A, value: new}", true},
		"no value":                {own, own + ", {name: A}", true},
		"a value from a key":      {own, own + ", " + fromSecret, true},
		"an escaped reference":    {own, own + ", {name: A, value: $$(A)}", true},
		"a key of the user":       {fromSecret, fromSecret + ", {name: A, value: new}", true},
		"a lost reference":        {own, own + ", {name: A, value: $(A)}, {name: A, value: new}", true},
		"a default that is first": {own, "{name: A, value: new}, " + own, false},
		"the same again":          {fromSecret, fromSecret + ", " + fromSecret, false},
		"a longer value":          {own, own + ", {name: A, value: own new}", false},
		"a reference":             {fromSecret, fromSecret + ", {name: A, value: $(A) new}", false},
		"an indirect reference":   {own, own + ", {name: B, value: $(A)}, {name: A, value: $(B) new}", false},
		"an empty value":          {"{name: A}", "{name: A}, {name: A, value: new}", false},
		"the user's duplicate":    {"{name: A, value: old}, " + own, "{name: A, value: old}, " + own, false},
		"a replaced value":        {own, "{name: A, value: new}", false}, // that is a note of its own
	} {
		environmentOf := func(definitions string) environment {
			var container object
			if err := yaml.Unmarshal(fmt.Appendf(nil, "{name: c, env: [%s]}", definitions), &container); err != nil {
				t.Fatal(err)
			}
			return environmentsIn(container, nil)[0]
		}
		if got := environmentOf(test.sent).hiddenIn(environmentOf(test.mutated)); (len(got) > 0) != test.isHidden {
			t.Errorf("%s: got the hidden variables %q", name, got)
		}
	}
}
