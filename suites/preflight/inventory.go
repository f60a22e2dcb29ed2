package preflight

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
)

// inventory records the objects that the API server has stored, and facts derived from them, such
// as the quota usage in each namespace.
type inventory struct {
	// manifests holds the manifest of each stored object.
	manifests map[manifest.ID]manifest.Object
	// limitRanges and budgets are keyed by namespace.
	limitRanges map[string][]manifest.ID
	budgets     map[string]*budget
	// converted maps each custom kind whose conversion webhook skipConversion removed to its
	// storage version.
	converted map[schema.GroupKind]string
	// withPods are the custom kinds whose schema has a pod template.
	withPods sets.Set[schema.GroupVersionKind]
}

func newInventory() *inventory {
	return &inventory{
		manifests:   map[manifest.ID]manifest.Object{},
		limitRanges: map[string][]manifest.ID{},
		budgets:     map[string]*budget{},
		converted:   map[schema.GroupKind]string{},
		withPods:    sets.New[schema.GroupVersionKind](),
	}
}

// register records that the API server has stored an object.
func (inv *inventory) register(
	ctx context.Context, api *api, o manifest.Object, result manifest.Result,
) (*storedObject, error) {
	inv.add(o)
	if o.GetKind() == "CustomResourceDefinition" {
		inv.findPodTemplates(o)
		if err := inv.skipConversion(ctx, api, o, result.JSON); err != nil {
			return nil, err
		}
	}
	return newStoredObject(o, result, inv.budgetOf(o.GetNamespace()), api.evaluators)
}

// add records the manifest of an object.
func (inv *inventory) add(o manifest.Object) {
	if _, isUpdate := inv.manifests[o.ID()]; o.GetKind() == "LimitRange" && !isUpdate {
		inv.limitRanges[o.GetNamespace()] = append(inv.limitRanges[o.GetNamespace()], o.ID())
	}
	inv.manifests[o.ID()] = o
}

// remove records that the API server has deleted an object.
func (inv *inventory) remove(id manifest.ID) {
	delete(inv.manifests, id)
	inv.limitRanges[id.Namespace] = slices.DeleteFunc(inv.limitRanges[id.Namespace], func(other manifest.ID) bool {
		return other == id
	})
	inv.budgetOf(id.Namespace).remove(id)
}

func (inv *inventory) budgetOf(namespace string) *budget {
	if inv.budgets[namespace] == nil {
		inv.budgets[namespace] = newBudget()
	}
	return inv.budgets[namespace]
}

// findPodTemplates records the versions of a CRD whose schema has a pod template.
func (inv *inventory) findPodTemplates(crd manifest.Object) {
	kind, _ := definedKind(crd)
	versions, _ := edit.Path{"spec", "versions"}.Get(crd.Object).([]any)
	for _, version := range versions {
		name, _ := edit.Path{"name"}.Get(version).(string)
		if workloads.HasPodSpec(edit.Path{"schema", "openAPIV3Schema"}.Get(version)) {
			inv.withPods.Insert(kind.WithVersion(name))
		}
	}
}

// skipConversion removes the conversion webhook from a stored CRD, unless Options.ServiceAddresses
// says where to call the webhook.
func (inv *inventory) skipConversion(ctx context.Context, api *api, o manifest.Object, stored []byte) error {
	strategy, _, _ := unstructured.NestedString(o.Object, "spec", "conversion", "strategy")
	if strategy != string(apiextensionsv1.WebhookConverter) {
		return nil
	}
	var crd apiextensionsv1.CustomResourceDefinition
	if err := json.Unmarshal(stored, &crd); err != nil {
		return err
	}
	spec := &crd.Spec
	if webhook := spec.Conversion.Webhook; webhook == nil || api.hasAddress(webhook.ClientConfig) {
		return nil
	}
	for _, version := range spec.Versions {
		if version.Storage {
			inv.converted[schema.GroupKind{Group: spec.Group, Kind: spec.Names.Kind}] = version.Name
		}
	}
	spec.Conversion, crd.ResourceVersion = nil, ""
	return api.store(ctx, crd)
}

// ensureNamespace handles an object that the API server rejected. If the object is a Namespace, it
// stores a namespace with only that name, so that the objects in it can still be checked.
func (inv *inventory) ensureNamespace(ctx context.Context, api *api, o manifest.Object) {
	if _, exists := inv.manifests[o.ID()]; o.GetKind() == "Namespace" && !exists {
		_ = api.store(ctx, newObject(coreID("Namespace", "", o.GetName()), nil)) // fails without a name
	}
}

// culpritOf identifies the plugin, policy or webhook that denied a request. name is for the
// baseline key. description is for the message, and includes the position of the responsible
// manifest.
func (inv *inventory) culpritOf(step decision.Step, namespace string) (name, description string) {
	configuration := func(kind string) manifest.ID {
		return clusterID(admissionregistrationv1.GroupName, kind, step.Configuration)
	}
	var ids []manifest.ID
	switch step.Plugin {
	case "PodSecurity":
		return step.Plugin, "Pod Security in " + inv.describe(coreID("Namespace", "", namespace))
	case "ValidatingAdmissionWebhook", "MutatingAdmissionWebhook":
		id := configuration(strings.Replace(step.Plugin, "AdmissionWebhook", "WebhookConfiguration", 1))
		return "webhook " + step.Name, "webhook " + step.Name + " of " + inv.describe(id)
	case "ValidatingAdmissionPolicy", "MutatingAdmissionPolicy":
		return step.Plugin + " " + step.Configuration, inv.describe(configuration(step.Plugin))
	case "LimitRanger": // its message does not name the LimitRange, so list all
		ids = inv.limitRanges[namespace]
	case "ResourceQuota":
		for _, quota := range slices.Sorted(maps.Keys(inv.budgetOf(namespace).quotas)) {
			if strings.Contains(step.Reason, "quota: "+quota+",") ||
				strings.Contains(step.Reason, "quota: "+quota+":") {
				ids = append(ids, coreID("ResourceQuota", namespace, quota))
			}
		}
	}
	var descriptions []string
	for _, id := range ids {
		descriptions = append(descriptions, inv.describe(id))
	}
	return step.Plugin, cmp.Or(strings.Join(descriptions, " or "), "the admission plugin "+step.Plugin)
}

// describe returns the kind and name of an object, with the position of its manifest if it has one.
func (inv *inventory) describe(id manifest.ID) string {
	if o, ok := inv.manifests[id]; ok {
		return fmt.Sprintf("%s %s (%s)", id.Kind, id.Name, place(o))
	}
	return id.Kind + " " + id.Name
}
