package contract

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

func preservesFaults() []fault {
	return []fault{
		{rule: "preserves", name: "replaces a list",
			key: "mutate.example.com Widget spec.ports", want: "the patch removes spec.ports[0]",
			admitted: strings.Replace(widget, "size: 3", "ports: [{name: web}]", 1),
			mutate: func(r *review) {
				ports, _ := r.get("spec", "ports").([]any)
				if !r.isFixed {
					ports = nil
				}
				r.set(append(ports, object{"name": "admin"}), "spec", "ports")
			}},
		{rule: "preserves", name: "removes a field, or moves it",
			key: "mutate.example.com Widget spec.color", want: "removes spec.color",
			mutate: func(r *review) {
				if color := r.get("spec", "color"); color != nil {
					r.object = edit.Without(r.object, "spec", "color")
					if r.isFixed {
						r.set(color, "metadata", "annotations", "color")
					}
				}
			}},
		{rule: "preserves", name: "removes a value that another one contains",
			key: "mutate.example.com Widget spec.size", want: "removes spec.size", inputs: 1,
			mutate: func(r *review) {
				r.set("3", "metadata", "annotations", "revision")
				if !r.isFixed {
					r.object = edit.Without(r.object, "spec", "size")
				}
			}},
		{rule: "preserves", name: "removes groups, or records those of the user",
			key: "mutate.example.com Widget spec.groups", want: "removes spec.groups",
			replace:  []string{"color: {", "groups: {type: array, items: {type: string}}\n              username: {"},
			admitted: strings.Replace(widget, "size: 3, color: green", "groups: [a]", 1),
			mutate: func(r *review) {
				r.object = edit.Without(r.object, "spec", "groups")
				if r.isFixed {
					r.set(r.UserInfo.Username, "spec", "username")
				}
			}},
		losesInPod("allowPrivilegeEscalation"), losesInPod("readOnlyRootFilesystem"), losesInPod("runAsGroup"),
		{rule: "preserves", name: "omits a zero", level: reports.LevelNote,
			key: "mutate.example.com Widget spec.size zero", want: "removes spec.size",
			mutate: func(r *review) {
				r.set("yes", "metadata", "labels", "seen")
				if r.get("spec", "size") == int64(0) && !r.isFixed {
					r.object = edit.Without(r.object, "spec", "size")
				}
			}},
		{rule: "preserves", name: "removes a small number that it writes elsewhere", level: reports.LevelWarning,
			key: "mutate.example.com Widget spec.size moved", want: "writes the same value", inputs: 1,
			mutate: func(r *review) {
				r.set(int64(3), "spec", "replicas")
				if !r.isFixed {
					r.object = edit.Without(r.object, "spec", "size")
				}
			}},
		{rule: "preserves.values", name: "takes 0 for absent", level: reports.LevelWarning, replace: wideSchema(),
			key: "mutate.example.com Widget spec.size zero", want: "spec.size changes from 0 to 3",
			mutate: func(r *review) {
				if size := r.get("spec", "size"); size == nil || (size == int64(0) && !r.isFixed) {
					r.set(int64(3), "spec", "size")
				}
			}},
		{rule: "preserves", name: "renames a key in two maps", level: reports.LevelWarning, inputs: 1,
			key: "mutate.example.com Pod spec.containers.resources.limits[example.com/old] moved", want: "the same value",
			replace: forPods, admitted: strings.Replace(pod, "image:", "resources: {limits: {example.com/old: 1}, requests: {example.com/old: 1}}, image:", 1),
			mutate: func(r *review) {
				for _, part := range []string{"limits", "requests"} {
					path := edit.Path{"spec", "containers", edit.Index(0), "resources", part}
					r.set("1", path.Child("example.com/new")...)
					if !r.isFixed {
						r.object = edit.Without(r.object, path.Child("example.com/old")...)
					}
				}
			}},
	}
}

// losesInPod returns a webhook that loses a field of the security context, and sets others to true and false.
func losesInPod(field string) fault {
	const context = `securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, runAsGroup: 0}, `
	return fault{rule: "preserves", name: "loses " + field, inputs: 1,
		key: "mutate.example.com Pod spec.containers.securityContext." + field, want: "the patch removes",
		replace: forPods, admitted: strings.Replace(pod, "image:", context+"image:", 1),
		mutate: func(r *review) {
			r.set(true, "spec", "shareProcessNamespace")
			r.set(false, "spec", "setHostnameAsFQDN")
			if !r.isFixed {
				r.object = edit.Without(r.object, "spec", "containers", edit.Index(0), "securityContext", field)
			}
		}}
}

// wideSchema returns the replacement that gives widgets far more optional fields than a test has inputs.
func wideSchema() []string {
	var fields string
	for i := range 110 {
		fields += fmt.Sprintf("field%d: {type: string}\n              ", i)
	}
	return []string{"size: {", fields + "size: {"}
}

func TestFieldOfADisabledFeatureMayBeLost(t *testing.T) {
	t.Parallel()
	f := fault{
		rule: "preserves", replace: forPods, inputs: 1,
		admitted: strings.Replace(pod, "spec: {", "spec: {hostname: a, evictionResponders: [{name: example.com/a}], ", 1),
		mutate: func(r *review) {
			r.object = edit.Without(edit.Without(r.object, "spec", "evictionResponders"), "spec", "hostname")
		},
	}
	if found := withoutNotes(f.run(t, false).Findings); len(found) != 1 || !strings.Contains(found[0].Key, "hostname") {
		t.Errorf("want a finding only for the hostname:\n%s", describe(found))
	}
}

// TestDisabledFeatureAmongInvalidFields has a webhook with old types. It loses hostnameOverride, which makes inputs
// valid that also have setHostnameAsFQDN.
func TestDisabledFeatureAmongInvalidFields(t *testing.T) {
	skipIfShort(t, "it sends many inputs")
	t.Parallel()
	f := fault{
		rule: "preserves", replace: forPods, inputs: 200, admitted: pod,
		mutate: func(r *review) {
			r.object = edit.Without(edit.Without(r.object, "spec", "evictionResponders"), "spec", "hostnameOverride")
			r.object = edit.With(r.object, "true", "metadata", "labels", "injected")
		},
	}
	found := withoutNotes(f.run(t, false).Findings)
	if len(found) != 1 || !strings.Contains(found[0].Key, "hostnameOverride") {
		t.Errorf("want a finding only for hostnameOverride:\n%s", describe(found))
	}
}
