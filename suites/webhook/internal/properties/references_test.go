package properties_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	. "github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

func referenceBugs() []Bug {
	const palette = "{apiVersion: v1, kind: ConfigMap, metadata: {name: green}, data: {code: 0f0}}"
	return []Bug{
		{Rule: "valid-result.references", Name: "makes a label of another object's field", Inputs: 10,
			Key:   "mutate.example.com Pod metadata.labels FieldValueInvalid example.com/v1 Widget spec.lid",
			Want:  `is allowed, but then the Pod cannot be created: metadata.labels: Invalid value: "has lid"`,
			Rules: Pods, Setup: Widget, Admitted: Pod,
			Mutate: func(r *Review) {
				path := "/apis/example.com/v1/namespaces/" + r.Namespace + "/widgets/small"
				widget, err := r.Client.RESTClient().Get().AbsPath(path).DoRaw(r.HTTP.Context())
				if err == nil {
					r.Set("small", "metadata", "labels", "widget")
				}
				if !r.IsFixed && bytes.Contains(widget, []byte(`"lid"`)) {
					r.Set("has lid", "metadata", "labels", "form")
				}
			}},
		{Rule: "removable.references", Name: "needs another object until the end",
			Key: "validate.example.com Widget finalize-without-ConfigMap", Want: "as Argo CD does: unknown color",
			Setup: palette,
			Validate: func(r *Review) {
				_, err := r.Client.CoreV1().ConfigMaps(r.Namespace).Get(r.HTTP.Context(), "green", metav1.GetOptions{})
				r.DenyIf(err != nil && r.Object != nil && !(r.IsDeleting() && r.IsFixed), "unknown color")
			}},
		{Rule: "removable.references", Name: "needs another object for the finalizers of others",
			Key: "validate.example.com Widget finalize-without-ConfigMap", Want: "only with other finalizers",
			Setup: palette, Finalizer: ownFinalizer,
			Validate: func(r *Review) {
				_, err := r.Client.CoreV1().ConfigMaps(r.Namespace).Get(r.HTTP.Context(), "green", metav1.GetOptions{})
				r.DenyIf(err != nil && r.Object != nil && !mayFinalize(r), "unknown color")
			}},
		{Rule: "removable.references", Name: "does not protect an object that it needs", Setup: palette,
			FailsCaseIfFixed: true,
			Key:              "validate.example.com Widget finalize-without-ConfigMap", Want: "as Argo CD does: unknown color",
			Rules: Widgets + ", " + Rule("DELETE", "v1", "configmaps"),
			Validate: func(r *Review) {
				if r.Kind.Kind == "ConfigMap" {
					path := "/apis/example.com/v1/namespaces/" + r.Namespace + "/widgets"
					list, _ := r.Client.RESTClient().Get().AbsPath(path).DoRaw(r.HTTP.Context())
					r.DenyIf(r.IsFixed && bytes.Contains(list, []byte("green")), "a widget has this color")
					return
				}
				_, err := r.Client.CoreV1().ConfigMaps(r.Namespace).Get(r.HTTP.Context(), "green", metav1.GetOptions{})
				r.DenyIf(err != nil && r.Object != nil, "unknown color")
			}},
	}
}

func TestEachMissingKindHasAKey(t *testing.T) {
	t.Parallel()
	const setup = `{apiVersion: v1, kind: ConfigMap, metadata: {name: green}}
---
{apiVersion: v1, kind: Secret, metadata: {name: green}}
---
{apiVersion: v1, kind: ServiceAccount, metadata: {name: green}}`
	for name, test := range map[string]struct {
		// denies gets which objects are missing.
		denies func(configMap, secret, account bool) bool
		want   []string
	}{
		"two kinds":    {func(c, s, _ bool) bool { return c || s }, []string{"ConfigMap", "Secret"}},
		"all kinds":    {func(c, s, a bool) bool { return c && s && a }, []string{"setup"}},
		"one, or two":  {func(c, s, a bool) bool { return c || (s && a) }, []string{"ConfigMap", "setup"}},
		"by the other": {func(c, s, _ bool) bool { return !c && s }, []string{"Secret"}},
	} {
		f := Bug{Rule: "removable.references", Setup: setup, Bare: "only the keys are tested",
			Validate: func(r *Review) {
				lacks := func(resource string) bool {
					path := "/api/v1/namespaces/" + r.Namespace + "/" + resource + "/green"
					return r.Client.RESTClient().Get().AbsPath(path).Do(r.HTTP.Context()).Error() != nil
				}
				r.DenyIf(r.IsDeleting() && test.denies(lacks("configmaps"), lacks("secrets"), lacks("serviceaccounts")), "gone")
			}}
		var got []string
		for _, found := range f.Run(t, Options{}).Findings {
			got = append(got, strings.TrimPrefix(found.Key, "validate.example.com Widget finalize-without-"))
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: got findings for %q, want them for %q", name, got, test.want)
		}
	}
}

// TestVariedSetupHasItsDefaults has a webhook that needs a field of another object.
func TestVariedSetupHasItsDefaults(t *testing.T) {
	t.Parallel()
	f := Bug{
		Bare: "the setup must have only this object", Rules: Widgets + ", " + Pods,
		Setup: With(Widget, "{spec: {size: null}}"), Admitted: Pod,
		Mutate: func(r *Review) {
			if r.Kind.Kind == "Widget" {
				if r.IsFixed && r.Get("spec", "color") == nil {
					r.Set("gray", "spec", "color")
				}
				return
			}
			path := "/apis/example.com/v1/namespaces/" + r.Namespace + "/widgets/small"
			widget, err := r.Client.RESTClient().Get().AbsPath(path).DoRaw(r.HTTP.Context())
			r.DenyIf(err != nil, "the widget is missing")
			if err == nil && !bytes.Contains(widget, []byte(`"color"`)) {
				r.Set("", "spec", "containers", edit.Index(0), "image")
			}
		},
	}
	isSelected := func(id string) bool { return id == "contract.valid-result" || id == "contract.removable.references" }
	for _, hasDefault := range []bool{false, true} {
		found := f.Run(t, Options{IsFixed: hasDefault, Checks: isSelected}).Findings
		if hasDefault != (len(found) == 0) {
			t.Errorf("the field has a default: %t; got the findings\n%s", hasDefault, Describe(found))
		}
	}
}
