package rules

import (
	"slices"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/capture"
)

// This file checks how mutating webhooks add and change the containers of a pod.

// completesAddedContainers checks whether a container that another webhook adds after this one gets the same
// changes as one that was there before.
func completesAddedContainers(e *capture.Evidence) Result {
	r := Result{NotApplicable: "no webhook with reinvocationPolicy IfNeeded changes the containers of pods"}
	before := map[*capture.Call]map[string]any{} // the changed container, by the call with the original object
	for _, c := range e.Calls {
		if c.Variant != capture.PeerFields && c.Variant != capture.AddedContainerAfter {
			continue
		}
		container := capture.PeerContainer(c.PatchedObject())
		switch {
		case container == nil || !c.Allowed() || !c.Webhook.CanBeReinvoked():
		case c.Variant == capture.PeerFields:
			before[c.Base] = container
		case before[c.Base] != nil:
			r.Checked++
			if !capture.EqualObjects(before[c.Base], container) {
				r.addCall(c, "the webhook changes a container that another webhook adds before it, but not in the same way "+
					"one that another webhook adds after it")
			}
		}
	}
	return r
}

// unusableContainers checks for patches that API servers accept, but that keep a container from
// starting or let it harm its node.
func unusableContainers(e *capture.Evidence) Result {
	adds := func(find func(map[string]any) string, message string) func(*capture.Evidence) Result {
		return eachCall("", func(c *capture.Call) bool {
			isValid := c.StoresObject() ||
				slices.Contains([]capture.Variant{capture.CreateDenied, capture.Varied, capture.OtherUser}, c.Variant)
			return isValid && c.Webhook.Mutating && c.Allowed() && c.ChangesObject()
		}, func(c *capture.Call) string {
			if name := find(c.PatchedObject()); name != "" && find(c.Object()) == "" {
				return "the container " + name + message
			}
			return ""
		})
	}
	return all(
		advise("Set runAsNonRoot: false in containers that must run as root.",
			adds(capture.RootContainer, " can never start: the pod has runAsNonRoot: true, but the webhook "+
				"sets runAsUser: 0 without runAsNonRoot: false")),
		advise("Leave pods with hostNetwork: true unchanged.",
			adds(capture.NetworkContainer, " may change the network of the whole node: the pod has "+
				"hostNetwork: true, and the webhook gives the container the capability NET_ADMIN")))(e)
}

// replacesInitImages checks that a webhook that replaces the image of a container also replaces it in init containers.
func replacesInitImages(e *capture.Evidence) Result {
	r := Result{}
	for _, c := range e.Calls {
		if c.Variant != capture.SameInitImage || !c.Allowed() || !capture.ReplacesImage(c.Object(), c.PatchedObject()) {
			continue
		}
		r.Checked++
		if capture.InitImage(c.PatchedObject()) == capture.InitImage(c.Object()) && !selectsContainers(e, c.Base) {
			r.change = "Replace the images of initContainers in the same way as those of containers."
			r.addCall(c, "the webhook replaces the image of a container, but not the same image of an init container")
		}
	}
	return r
}

// selectsContainers reports whether a webhook replaces only the images of certain containers: it
// does not change a renamed copy of a container. The call creates the pod without the copy.
func selectsContainers(e *capture.Evidence, create *capture.Call) bool {
	return slices.ContainsFunc(e.Calls, func(c *capture.Call) bool {
		return c.Base == create && c.Variant == capture.Varied && capture.SplitsImage(c.Object(), c.PatchedObject())
	})
}

// patchesOfNewPods selects the calls in which a webhook changes a sample pod.
func patchesOfNewPods(c *capture.Call) bool {
	return c.Variant == capture.Create && c.Resource().String() == "pods" && c.Allowed() && patchesOfMutating(c)
}

// unlimitedContainer returns a message if the webhook adds a container without resources.
func unlimitedContainer(c *capture.Call) string {
	name := capture.UnlimitedContainer(c.Object(), c.PatchedObject())
	if name == "" {
		return ""
	}
	return "the webhook adds the container " + name + " without requests or limits"
}
