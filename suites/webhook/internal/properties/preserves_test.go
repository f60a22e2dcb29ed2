package properties_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	. "github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

func preservesBugs() []Bug {
	return []Bug{
		{Rule: "preserves", Name: "replaces a list",
			Key: "mutate.example.com Widget spec.ports", Want: "the patch removes spec.ports[0]",
			Admitted: With(Widget, "{spec: {size: null, ports: [{name: web}]}}"),
			Mutate: func(r *Review) {
				ports, _ := r.Get("spec", "ports").([]any)
				if !r.IsFixed {
					ports = nil
				}
				r.Set(append(ports, object{"name": "admin"}), "spec", "ports")
			}},
		{Rule: "preserves", Name: "replaces an item without a name, or gives it one",
			Key: "mutate.example.com Widget spec.ports", Want: "the patch removes spec.ports[0]", Inputs: 10,
			Spec:     "ports: {items: {properties: {port: {type: integer}}}}",
			Admitted: With(Widget, "{spec: {size: null, ports: [{port: 80}]}}"),
			Mutate: func(r *Review) {
				first := edit.Path{"spec", "ports", edit.Index(0)}
				if !r.IsFixed {
					r.Set(object{"name": "admin", "port": int64(9000)}, first...)
				} else if r.Get(first.Child("name")...) == nil {
					r.Set("first", first.Child("name")...)
				}
			}},
		{Rule: "preserves", Name: "removes a field, or moves it",
			FailsCaseIfFixed: true,
			Key:              "mutate.example.com Widget spec.color", Want: "removes spec.color",
			Mutate: func(r *Review) {
				if color := r.Get("spec", "color"); color != nil {
					r.Object = edit.Without(r.Object, "spec", "color")
					if r.IsFixed {
						r.Set(color, "metadata", "annotations", "color")
					}
				}
			}},
		{Rule: "preserves", Name: "removes a value that another one contains",
			Key: "mutate.example.com Widget spec.size", Want: "removes spec.size", Inputs: 1,
			Mutate: func(r *Review) {
				r.Set("3", "metadata", "annotations", "revision")
				if !r.IsFixed {
					r.Object = edit.Without(r.Object, "spec", "size")
				}
			}},
		{Rule: "preserves", Name: "removes groups, or records those of the user",
			FailsCaseIfFixed: true,
			Key:              "mutate.example.com Widget spec.groups", Want: "removes spec.groups",
			Spec:     "color: null, groups: {type: array, items: {type: string}}, username: {type: string, minLength: 1}",
			Admitted: With(Widget, "{spec: {size: null, color: null, groups: [a]}}"),
			Mutate: func(r *Review) {
				r.Object = edit.Without(r.Object, "spec", "groups")
				if r.IsFixed {
					r.Set(r.UserInfo.Username, "spec", "username")
				}
			}},
		losesInPod("allowPrivilegeEscalation"), losesInPod("readOnlyRootFilesystem"), losesInPod("runAsGroup"),
		{Rule: "preserves", Name: "omits a zero", Level: reports.LevelNote,
			Edit: "spec.size: 0",
			Key:  "mutate.example.com Widget spec.size zero", Want: "removes spec.size",
			Mutate: func(r *Review) {
				r.Set("yes", "metadata", "labels", "seen")
				if r.Get("spec", "size") == int64(0) && !r.IsFixed {
					r.Object = edit.Without(r.Object, "spec", "size")
				}
			}},
		{Rule: "preserves", Name: "removes a small number that it writes elsewhere", Level: reports.LevelWarning,
			Key: "mutate.example.com Widget spec.size moved", Want: "writes the same value", Inputs: 1,
			Mutate: func(r *Review) {
				r.Set(int64(3), "spec", "replicas")
				if !r.IsFixed {
					r.Object = edit.Without(r.Object, "spec", "size")
				}
			}},
		{Rule: "preserves.values", Name: "takes 0 for absent", Level: reports.LevelWarning, Spec: wideSchema(),
			Edit: "spec.size: 0",
			Key:  "mutate.example.com Widget spec.size zero", Want: "spec.size changes from 0 to 3",
			Mutate: func(r *Review) {
				if size := r.Get("spec", "size"); size == nil || (size == int64(0) && !r.IsFixed) {
					r.Set(int64(3), "spec", "size")
				}
			}},
		{Rule: "preserves.values", Name: "empties a text", Level: reports.LevelWarning, IsIdleIfFixed: true,
			Key: "mutate.example.com Widget metadata.labels.team emptied", Want: `changes from "shop" to ""`,
			Admitted: With(Widget, "{metadata: {labels: {team: shop}}}"),
			Mutate: func(r *Review) {
				if !r.IsFixed {
					r.Set("", "metadata", "labels", "team")
				}
			}},
		{Rule: "preserves.values", Name: "empties a text that has a default", Level: reports.LevelWarning,
			Key: "mutate.example.com Pod spec.restartPolicy emptied", Want: `from "Never" to "Always"`,
			IsIdleIfFixed: true,
			Rules:         Pods, Admitted: With(Pod, "{spec: {restartPolicy: Never}}"),
			Mutate: func(r *Review) {
				if !r.IsFixed {
					r.Set("", "spec", "restartPolicy")
				}
			}},
		{Rule: "preserves.values", Name: "hides a variable", Level: reports.LevelWarning,
			Rules: Pods, Admitted: Pod,
			Edit: `spec.containers[0].env: [{"name": "OPTIONS", "value": "gatehouse-value"}]`,
			Key:  "mutate.example.com Pod spec.containers.env OPTIONS hidden", Want: "the patch defines it again",
			Mutate: func(r *Review) {
				path := edit.Path{"spec", "containers", edit.Index(0), "env"}
				env, _ := r.Get(path...).([]any)
				value := "--agent"
				if r.IsFixed && strings.Contains(fmt.Sprint(env), "name:OPTIONS") {
					value = "$(OPTIONS) --agent"
				}
				if r.Get(path[:3]...) != nil && !strings.Contains(fmt.Sprint(env), "--agent") {
					r.Set(append(env, object{"name": "OPTIONS", "value": value}), path...)
				}
			}},
		{Rule: "preserves", Name: "renames a key in two maps", Level: reports.LevelWarning, Inputs: 1,
			Key: "mutate.example.com Pod spec.containers.resources.limits[example.com/old] moved", Want: "the same value",
			Rules: Pods, Admitted: podWith("resources: {limits: {example.com/old: 1}, requests: {example.com/old: 1}}"),
			Mutate: func(r *Review) {
				for _, part := range []string{"limits", "requests"} {
					path := edit.Path{"spec", "containers", edit.Index(0), "resources", part}
					r.Set("1", path.Child("example.com/new")...)
					if !r.IsFixed {
						r.Object = edit.Without(r.Object, path.Child("example.com/old")...)
					}
				}
			}},
	}
}

// losesInPod returns a webhook that loses a field of the security context, and sets others to true and false.
func losesInPod(field string) Bug {
	const context = `securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, runAsGroup: 0}`
	return Bug{Rule: "preserves", Name: "loses " + field, Inputs: 1,
		Key: "mutate.example.com Pod spec.containers.securityContext." + field, Want: "the patch removes",
		Rules: Pods, Admitted: podWith(context),
		Mutate: func(r *Review) {
			r.Set(true, "spec", "shareProcessNamespace")
			r.Set(false, "spec", "setHostnameAsFQDN")
			if !r.IsFixed {
				r.Object = edit.Without(r.Object, "spec", "containers", edit.Index(0), "securityContext", field)
			}
		}}
}

// wideSchema returns the replacement that gives widgets far more optional fields than a test has inputs.
func wideSchema() (fields string) {
	for i := range 110 {
		fields += fmt.Sprintf("field%d: {type: string}, ", i)
	}
	return fields
}

func TestFieldOfADisabledFeatureMayBeLost(t *testing.T) {
	t.Parallel()
	f := Bug{
		Rule: "preserves", Rules: Pods, Inputs: 1,
		Admitted: With(Pod, "{spec: {hostname: a, evictionResponders: [{name: example.com/a}]}}"),
		Mutate: func(r *Review) {
			r.Object = edit.Without(edit.Without(r.Object, "spec", "evictionResponders"), "spec", "hostname")
		},
	}
	found := WithoutNotes(f.Run(t, Options{IsWhole: true}).Findings)
	if len(found) != 1 || !strings.Contains(found[0].Key, "hostname") {
		t.Errorf("want a finding only for the hostname:\n%s", Describe(found))
	}
}

// TestDisabledFeatureAmongInvalidFields has a webhook with old types. It loses hostnameOverride, which makes inputs
// valid that also have setHostnameAsFQDN.
func TestDisabledFeatureAmongInvalidFields(t *testing.T) {
	SkipIfShort(t, "it sends many inputs")
	t.Parallel()
	f := Bug{
		Rule: "preserves", Rules: Pods, Inputs: 200, Admitted: Pod,
		Mutate: func(r *Review) {
			r.Object = edit.Without(edit.Without(r.Object, "spec", "evictionResponders"), "spec", "hostnameOverride")
			r.Object = edit.With(r.Object, "true", "metadata", "labels", "injected")
		},
	}
	found := WithoutNotes(f.Run(t, Options{IsWhole: true}).Findings)
	if len(found) != 1 || !strings.Contains(found[0].Key, "hostnameOverride") {
		t.Errorf("want a finding only for hostnameOverride:\n%s", Describe(found))
	}
}

// TestInvalidEditHidesNoFailure has a webhook that drops the limit of an extended resource.
func TestInvalidEditHidesNoFailure(t *testing.T) {
	t.Parallel()
	const limit = `spec.containers[0].resources.limits[example.com/card]`
	for name, test := range map[string]struct {
		dropsAll bool
		want     string
	}{
		"only if it is invalid": {want: "[note]"},
		"always":                {dropsAll: true, want: "[ note]"},
	} {
		f := Bug{
			Rule: "preserves", Rules: Pods, Edit: limit + `: "7"`,
			Admitted: podWith(`resources: {limits: {example.com/card: "1"}, requests: {example.com/card: "1"}}`),
			Mutate: func(r *Review) {
				resources := edit.Path{"spec", "containers", edit.Index(0), "resources"}
				if test.dropsAll || resources.Child("limits", "example.com/card").Get(r.Object) != "1" {
					r.Object = edit.With(r.Object, map[string]any{"cpu": "2"}, resources.Child("limits")...)
					r.Object = edit.With(r.Object, map[string]any{"cpu": "2"}, resources.Child("requests")...)
				}
			},
		}
		var levels []reports.Level
		found := f.Run(t, Options{}).Findings
		for _, finding := range found {
			if strings.Contains(finding.Key, "limits") {
				levels = append(levels, finding.Level)
			}
		}
		if fmt.Sprint(levels) != test.want {
			t.Errorf("%s: want the levels %s for\n%s", name, test.want, Describe(found))
		}
	}
}
