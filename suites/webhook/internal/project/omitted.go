package project

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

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
	// Fix is set if a webhook is lost with the object, which is then a gap.
	Fix string
}

func (p *Project) omit(o manifest.Object, reason string) {
	p.Omitted = append(p.Omitted, Omission{Object: o, Reason: reason})
}

// omitFor records that an object is left out for another one with the same kind and name.
func (p *Project) omitFor(used, o manifest.Object) {
	isOther := func(path ...string) bool {
		return !reflect.DeepEqual(edit.Get(o.Object, path...), edit.Get(used.Object, path...))
	}
	omission := Omission{Object: o, Reason: "Gatehouse installs the object with the same name in " + used.File + " instead"}
	if len(webhooksOf(o)) > 0 && (isOther("webhooks") || isOther("spec", "conversion")) {
		omission.Fix = "Name only the manifests that you deploy together, such as one overlay."
	}
	p.Omitted = append(p.Omitted, omission)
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

// omitWrapped records the objects that have a webhook configuration inside, such as a Template of OpenShift.
func (p *Project) omitWrapped(manifests []manifest.Object) {
	isOther := func(o manifest.Object) bool { return !o.IsWebhookConfiguration() }
	configurations := slices.DeleteFunc(slices.Clone(manifests), isOther)
	for _, o := range manifests {
		if manifest.CanHaveCRDs(o.ID().Group) && !olm.IsServiceVersion(o) && HasOtherWebhook(o, configurations) {
			p.Omitted = append(p.Omitted, Omission{
				Object: o, Reason: "Gatehouse does not unpack this kind",
				Fix: "Add the webhook configuration to the manifests as an object of its own.",
			})
		}
	}
}

// HasOtherWebhook reports whether an object has a webhook that the manifests lack.
func HasOtherWebhook(o manifest.Object, manifests []manifest.Object) bool {
	own := sets.New(webhooksOf(o)...)
	for _, m := range manifests {
		if len(own) > 0 {
			own.Delete(webhooksOf(m)...)
		}
	}
	return len(own) > 0
}

// webhooksOf identifies the webhooks in an object, at any depth: by their type, name and rules, which
// kustomize rarely changes, or by the name of the CRD that they convert. A patch lacks the rules or the
// versions, and so has no webhook.
func webhooksOf(o manifest.Object) (ids []string) {
	add := func(kind, name, rules any) {
		if rules != nil {
			ids = append(ids, fmt.Sprint(strings.HasPrefix(fmt.Sprint(kind), "Mutating"), name, rules))
		}
	}
	if o.IsCRD() {
		spec := o.Object["spec"]
		if edit.Get(spec, "conversion", "strategy") == "Webhook" && edit.Get(spec, "versions") != nil {
			ids = append(ids, o.GetName())
		}
		return ids
	}
	for _, path := range edit.Leaves(o.Object) {
		if len(path) < 3 {
			continue
		}
		owner, list, item := path[:len(path)-3], path[len(path)-3], path[:len(path)-1].Get(o.Object)
		switch kind := fmt.Sprint(owner.Child("kind").Get(o.Object)); {
		case list == "webhooks" && path[len(path)-1] == "name" && strings.HasSuffix(kind, "WebhookConfiguration"):
			add(kind, edit.Get(item, "name"), edit.Get(item, "rules"))
		case list == "webhookdefinitions" && path[len(path)-1] == "type":
			add(edit.Get(item, "type"), edit.Get(item, "generateName"), edit.Get(item, "rules"))
		}
	}
	return ids
}
