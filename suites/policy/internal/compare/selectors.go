package compare

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/undertest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// label is a label that a selector may treat differently from others. A nil value removes it.
type label struct {
	key   string
	value any
}

// on returns a copy of an object with the label.
func (l label) on(object check.Object) check.Object {
	if l.value == nil {
		return edit.Without(object, "metadata", "labels", l.key)
	}
	return edit.With(object, l.value, "metadata", "labels", l.key)
}

// labelsToTry returns labels for the keys in one kind of selector: with each value that a side names, with
// another value, and without one. It returns nothing if both sides have the same selectors.
func (c *Comparison) labelsToTry(selectorOf func(undertest.Selection) *metav1.LabelSelector) []label {
	var texts [2][]string
	values := map[string][]string{}
	for i, s := range []*Side{c.Old, c.New} {
		for j, selection := range s.rules().Selections() {
			selector, _ := metav1.LabelSelectorAsSelector(cmp.Or(selectorOf(selection), &metav1.LabelSelector{}))
			if selector == nil { // the API server rejects it
				continue
			}
			requirements, _ := selector.Requirements()
			for _, r := range requirements {
				values[r.Key()] = append(values[r.Key()], r.ValuesUnsorted()...)
				texts[i] = append(texts[i], fmt.Sprint(j, " ", r.String()))
			}
		}
	}
	if slices.Equal(texts[0], texts[1]) {
		return nil
	}
	var labels []label
	for _, key := range slices.Sorted(maps.Keys(values)) {
		for _, value := range sets.List(sets.New(values[key]...).Insert("other")) {
			labels = append(labels, label{key, value})
		}
		labels = append(labels, label{key, nil})
	}
	return labels
}

// addNamespaces adds variations of the first namespace, each with one other label.
func (c *Comparison) addNamespaces() {
	selectorOf := func(s undertest.Selection) *metav1.LabelSelector { return s.NamespaceSelector }
	for i, l := range c.labelsToTry(selectorOf) {
		namespace := edit.With(l.on(c.namespaces[0]), fmt.Sprint("selected-", i+1), "metadata", "name")
		if l.key == corev1.LabelMetadataName && l.value != nil { // the API server sets this label
			namespace = edit.With(c.namespaces[0], l.value, "metadata", "name")
		}
		c.namespaces = append(c.namespaces, namespace)
	}
}
