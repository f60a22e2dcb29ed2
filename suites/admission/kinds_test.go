package admission

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/discovery"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// The reasons why a table has no case for a kind.
const (
	notStored  = "it is not stored, and can only be created; self-protection/virtual-resources tests such kinds"
	noPolicies = "no webhook or policy applies to it; self-protection/policies tests that"
	noWebhooks = "no webhook applies to it; self-protection/webhook-configurations tests that"
)

// omittedKinds are the kinds that neither table has.
var omittedKinds = map[string]string{
	"Binding":                          "it is not stored, but changes a pod; patching/subresources-of-pods tests that",
	"ComponentStatus":                  "it can only be read",
	"LocalSubjectAccessReview":         notStored,
	"SelfSubjectAccessReview":          notStored,
	"SelfSubjectReview":                notStored,
	"SelfSubjectRulesReview":           notStored,
	"SubjectAccessReview":              notStored,
	"TokenReview":                      notStored,
	"MutatingAdmissionPolicy":          noPolicies,
	"MutatingAdmissionPolicyBinding":   noPolicies,
	"ValidatingAdmissionPolicy":        noPolicies,
	"ValidatingAdmissionPolicyBinding": noPolicies,
}

// omittedForWebhooks are the kinds that only the table for policies has.
var omittedForWebhooks = map[string]string{
	"MutatingWebhookConfiguration":   noWebhooks,
	"ValidatingWebhookConfiguration": noWebhooks,
}

// TestEachKindHasACase compares the tables each-kind with the generally available kinds of fakeapi.
func TestEachKindHasACase(t *testing.T) {
	set, err := format.Builtin()
	check(t, err)
	forWebhooks := objectsOf(set.CasesCovering("webhook.rules.each-built-in-kind"))
	forPolicies := objectsOf(set.CasesCovering("vap.match.each-built-in-kind"))
	served := sets.New[string]()
	for _, gvk := range stableKinds(t) {
		served.Insert(gvk.Kind)
		isOmitted := omittedKinds[gvk.Kind] != ""
		if (forPolicies[gvk] == nil) != isOmitted {
			t.Errorf("%s needs either a case in vap-matching/each-kind.yaml or a reason in omittedKinds", gvk)
		}
		want := forPolicies[gvk]
		if omittedForWebhooks[gvk.Kind] != "" {
			want = nil
		}
		if diff := cmp.Diff(want, forWebhooks[gvk]); diff != "" {
			t.Errorf("the object of %s in matching-rules/each-kind.yaml (-want +got):\n%s", gvk, diff)
		}
	}
	omitted := sets.KeySet(omittedKinds).Union(sets.KeySet(omittedForWebhooks))
	if unknown := omitted.Difference(served); unknown.Len() > 0 {
		t.Errorf("fakeapi does not serve %v: remove their reasons", sets.List(unknown))
	}
}

// objectsOf returns the object that each case stores, by its kind.
func objectsOf(cases []*format.LoadedCase) map[schema.GroupVersionKind]format.Object {
	objects := map[schema.GroupVersionKind]format.Object{}
	for _, c := range cases {
		object := c.Created[len(c.Created)-1]
		objects[object.Unstructured().GroupVersionKind()] = object
	}
	return objects
}

// stableKinds returns the kinds that fakeapi serves in a version such as v1, without subresources.
func stableKinds(t *testing.T) (kinds []schema.GroupVersionKind) {
	server, err := fakeapi.Start(t.Context(), fakeapi.Options{})
	check(t, err)
	defer server.Stop()
	_, lists, err := discovery.NewDiscoveryClientForConfigOrDie(server.RESTConfig()).ServerGroupsAndResources()
	check(t, err)
	for _, list := range lists {
		if strings.Contains(list.GroupVersion, "alpha") || strings.Contains(list.GroupVersion, "beta") {
			continue
		}
		for _, r := range list.APIResources {
			if !strings.Contains(r.Name, "/") {
				kinds = append(kinds, schema.FromAPIVersionAndKind(list.GroupVersion, r.Kind))
			}
		}
	}
	return kinds
}

// TestServerSkipsAdmissionForOneKind has a server that calls no webhook and no policy for some requests.
func TestServerSkipsAdmissionForOneKind(t *testing.T) {
	type bug struct{ request, name string }
	runEach(t, map[string]bug{
		"each write": {` /apis/batch/v1/namespaces/.*/jobs`, "job"},
		"create":     {`POST .*/ingresses$`, "ingress"},
		"put":        {`PUT .*/statefulsets/`, "stateful-set"},
		"patch":      {`PATCH .*/storageclasses/`, "storage-class"},
		"delete":     {`DELETE .*/services/`, "service"},
	}, func(t *testing.T, b bug) {
		// All webhooks and policies get a match condition that exempts one user.
		exempting := rewriting(`"(admissionReviewVersions|matchConstraints)":`,
			`"matchConditions":[{"name":"bug","expression":"request.userInfo.username != 'exempt'"}],"$1":`)
		isSkipped := requestFor(b.request)
		server := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if isSkipped(r) {
				r.Header.Set("Impersonate-User", "exempt")
				r.Header.Set("Impersonate-Group", "system:masters")
			}
			exempting(w, r, next)
		})
		got := server.expect(t, "--focus /each-kind/(secret|"+b.name+")$", reports.VerdictNotConformant)
		var failed []string
		for _, c := range got.report.Cases {
			if c.Outcome == reports.Fail {
				failed = append(failed, c.ID)
			}
		}
		slices.Sort(failed)
		want := []string{"matching-rules/each-kind/" + b.name, "vap-matching/each-kind/" + b.name}
		if !slices.Equal(failed, want) {
			t.Errorf("%q failed, want %q:\n%s", failed, want, got.stdout)
		}
		server.expectNoLeftovers(t)
	})
}
