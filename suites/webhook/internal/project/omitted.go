package project

import (
	"fmt"
	"reflect"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/olm"
)

// This file records the objects of the manifests that are not installed.

// Omission is an object of the user's files that is not installed.
type Omission struct {
	manifest.Object
	Reason string
	// HasWebhook means that the object registers a webhook, and differs in that from the installed one.
	HasWebhook bool
}

func (p *Project) omit(o manifest.Object, reason string) {
	p.Omitted = append(p.Omitted, Omission{Object: o, Reason: reason})
}

// omitFor records that an object is left out for another one with the same kind and name.
func (p *Project) omitFor(used, o manifest.Object) {
	isOther := func(path ...string) bool {
		return !reflect.DeepEqual(edit.Get(o.Object, path...), edit.Get(used.Object, path...))
	}
	p.Omitted = append(p.Omitted, Omission{
		Object: o, HasWebhook: len(webhooksOf(o)) > 0 && (isOther("webhooks") || isOther("spec", "conversion")),
		Reason: fmt.Sprintf("Gatehouse installs the object with the same name in %s instead", used.File),
	})
}

// omitRepeated records the objects that differ from an earlier one with the same kind and name, which is
// the one that gets installed. Each webhook configuration is used, whatever its name is. shadowed are the
// objects that the reader has left out for that reason.
func (p *Project) omitRepeated(manifests, shadowed []manifest.Object) {
	firsts := map[manifest.ID]manifest.Object{}
	for _, o := range manifests {
		switch first, isRepeated := firsts[o.ID()]; {
		case !isRepeated:
			firsts[o.ID()] = o
		case o.GetName() != "" && !o.IsWebhookConfiguration() && !reflect.DeepEqual(o.Object, first.Object):
			p.omitFor(first, o)
		}
	}
	for _, o := range shadowed {
		p.omitFor(firsts[o.ID()], o)
	}
}

// HasOtherWebhook reports whether an object registers a webhook whose name the manifests lack.
func HasOtherWebhook(o manifest.Object, manifests []manifest.Object) bool {
	known := sets.New[string]()
	for _, m := range manifests {
		known.Insert(webhooksOf(m)...)
	}
	return !known.HasAll(webhooksOf(o)...)
}

// webhooksOf returns the names of the webhooks that an object registers, and for a conversion webhook
// the name of its CRD. A patch of kustomize lacks the rules or the versions, and so has no webhook.
func webhooksOf(o manifest.Object) (names []string) {
	add := func(list any, name, required string) {
		items, _ := list.([]any)
		for _, item := range items {
			if edit.Get(item, required) != nil {
				names = append(names, fmt.Sprint(edit.Get(item, name)))
			}
		}
	}
	switch {
	case o.IsWebhookConfiguration():
		add(o.Object["webhooks"], "name", "rules")
	case olm.IsServiceVersion(o):
		add(edit.Get(o.Object, "spec", "webhookdefinitions"), "generateName", "type")
	case o.IsCRD() && edit.Get(o.Object, "spec", "versions") != nil &&
		edit.Get(o.Object, "spec", "conversion", "strategy") == "Webhook":
		names = append(names, o.GetName())
	}
	return names
}
