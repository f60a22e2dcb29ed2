// Package secrets removes the data of Secrets from results. It works on text, so it also finds data
// in messages and in parts of objects.
package secrets

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// Other texts contain shorter lines by chance.
const (
	minValueLine      = 8
	minAnnotationLine = 32
)

// Hider replaces the data of Secrets by "[hidden]".
type Hider struct{ replacer *strings.Replacer }

// NewHider returns a Hider for the Secrets. It hides their values in base64 and as text, and their
// long annotations, in which kubectl and other programs keep copies of the values.
func NewHider(secrets []*unstructured.Unstructured) Hider {
	texts := sets.New[string]()
	addLines := func(text string, minLength int) { // JSON and YAML change line breaks
		for line := range strings.Lines(text) {
			if line = strings.TrimSpace(line); len(line) >= minLength {
				quoted, _ := json.Marshal(line) // no error for a string
				texts.Insert(line, string(quoted[1:len(quoted)-1]))
			}
		}
	}
	for _, secret := range secrets {
		for _, field := range []string{"data", "stringData"} {
			values, _ := secret.Object[field].(map[string]any)
			for _, value := range values {
				text, _ := value.(string)
				if decoded, err := base64.StdEncoding.DecodeString(text); field == "data" && err == nil {
					text = string(decoded)
				}
				addLines(text, minValueLine)
				addLines(base64.StdEncoding.EncodeToString([]byte(text)), 1)
			}
		}
		for _, annotation := range secret.GetAnnotations() {
			addLines(annotation, minAnnotationLine)
		}
	}
	var pairs []string
	longestFirst := func(a, b string) int { return cmp.Compare(len(b), len(a)) } // one text can begin with another
	for _, text := range slices.SortedFunc(slices.Values(texts.UnsortedList()), longestFirst) {
		pairs = append(pairs, text, "[hidden]")
	}
	return Hider{strings.NewReplacer(pairs...)}
}

// Hide changes texts.
func (h Hider) Hide(texts ...*string) {
	for _, text := range texts {
		*text = h.replacer.Replace(*text)
	}
}

// HideEach changes the texts in a list.
func (h Hider) HideEach(texts []string) {
	for i := range texts {
		h.Hide(&texts[i])
	}
}

// HideResult changes all texts of a result that can come from an API server or a webhook.
func (h Hider) HideResult(r *reports.Result) {
	h.Hide(&r.Reason)
	h.HideEach(r.Notes)
	for i := range r.Failures {
		f := &r.Failures[i]
		h.Hide(&f.Message, &f.Expected, &f.Actual, &f.Advice, &f.Key, &f.Step, &f.Object, &f.Output)
	}
	for i := range r.Transcript {
		step := &r.Transcript[i]
		h.Hide(&step.Step, &step.Body, &step.Answer, &step.Decision)
		h.HideEach(step.Warnings)
		for j := range step.Calls {
			h.Hide(&step.Calls[j].Review, &step.Calls[j].Answer)
		}
	}
}
