package admission

import (
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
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

// TestEachKindHasACaseForEachVerb compares the cases for an apply and a deletecollection with the others.
func TestEachKindHasACaseForEachVerb(t *testing.T) {
	set, err := format.Builtin()
	check(t, err)
	for _, prefix := range []string{"webhook.rules.", "vap.match."} {
		want := objectsOf(set.CasesCovering(prefix + "each-built-in-kind"))
		if diff := cmp.Diff(want, objectsOf(set.CasesCovering(prefix+"apply-of-each-kind"))); diff != "" {
			t.Errorf("the objects of %sapply-of-each-kind (-want +got):\n%s", prefix, diff)
		}
		delete(want, schema.GroupVersionKind{Version: "v1", Kind: "Namespace"}) // it has no deletecollection
		if diff := cmp.Diff(want, objectsOf(set.CasesCovering(prefix+"deletecollection-of-each-kind"))); diff != "" {
			t.Errorf("the objects of %sdeletecollection-of-each-kind (-want +got):\n%s", prefix, diff)
		}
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
	type bug struct {
		request, patchType string
		kind               string   // the name of the kind's first case
		failed             []string // in both areas
	}
	const apply, merge = string(types.ApplyYAMLPatchType), string(types.MergePatchType)
	runEach(t, map[string]bug{
		"each write":  {` /apis/batch/v1/namespaces/.*/jobs`, "", "job", []string{"job", "job-apply", "job-deletecollection"}},
		"create":      {`POST .*/ingresses$`, "", "ingress", []string{"ingress"}},
		"put":         {`PUT .*/statefulsets/`, "", "stateful-set", []string{"stateful-set"}},
		"patch":       {`PATCH .*/storageclasses/`, merge, "storage-class", []string{"storage-class"}},
		"apply":       {`PATCH .*/secrets/`, apply, "secret", []string{"secret-apply"}},
		"delete":      {`DELETE .*/services/`, "", "service", []string{"service"}},
		"collection":  {`DELETE .*/pods$`, "", "pod", []string{"pod-deletecollection"}},
		"subresource": {`/approval$`, "", "certificate-signing-request", []string{"approval"}},
	}, func(t *testing.T, b bug) {
		server := startCluster(t, fakeapi.Options{}, skippingAdmission(func(r *http.Request) bool {
			return requestFor(b.request)(r) && strings.HasPrefix(r.Header.Get("Content-Type"), b.patchType)
		}))
		focus := "/each-kind/" + b.kind + "(-apply|-deletecollection)?$|/guarded-subresources/approval$"
		got := server.expect(t, "--focus "+focus, reports.VerdictNotConformant)
		var failed []string
		for _, id := range casesWith(got.report, reports.Fail) {
			failed = append(failed, path.Base(id))
		}
		if want := slices.Concat(b.failed, b.failed); !slices.Equal(failed, want) {
			t.Errorf("%q failed, want %q:\n%s", failed, want, got.stdout)
		}
		server.expectNoLeftovers(t)
	})
}

// skippingAdmission exempts some requests from all webhooks and policies, by a match condition for their user.
func skippingAdmission(isSkipped func(*http.Request) bool) middleware {
	exempting := rewriting(`"(admissionReviewVersions|matchConstraints)":`,
		`"matchConditions":[{"name":"bug","expression":"request.userInfo.username != 'exempt'"}],"$1":`)
	return func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if isSkipped(r) {
			r.Header.Set("Impersonate-User", "exempt")
			r.Header.Set("Impersonate-Group", "system:masters")
		}
		exempting(w, r, next)
	}
}

func TestServerSkipsMutatingPoliciesForOneKind(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		server := startCluster(t, fakeapi.Options{}, skippingAdmission(requestFor(`PATCH .*/deployments/`)))
		got := server.expect(t, "--focus ^map-mutation/common-kinds/", reports.VerdictNotConformant)
		expectList(t, "failed cases", casesWith(got.report, reports.Fail), "map-mutation/common-kinds/deployment")
	})
}

func TestMissingVerbFailsOnlyItsBehavior(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		server := startCluster(t, fakeapi.Options{}, rejecting(http.StatusMethodNotAllowed, requestFor(`DELETE .*/secrets$`)))
		got := server.expect(t, "--focus /each-kind/secret", reports.VerdictNotConformant)
		expectList(t, "failed behaviors", behaviorsWith(got.report, reports.Failed),
			"vap.match.deletecollection-of-each-kind", "webhook.rules.deletecollection-of-each-kind")
	})
}

// TestDeniedWriteIsNotStored has a server that reports a denial, but writes anyway.
func TestDeniedWriteIsNotStored(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		isForced := requestFor(`DELETE .*/secrets$|PATCH .*/(secrets/.*|approval|scale|status|resize)$`)
		plain, skipping := skippingAdmission(func(*http.Request) bool { return false }), skippingAdmission(isForced)
		server := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			again := r.Clone(r.Context())
			again.Body = io.NopCloser(strings.NewReader(peekBody(t, r)))
			plain(w, r, next)
			if isForced(again) {
				skipping(httptest.NewRecorder(), again, next)
			}
		})
		const focus = "/each-kind/secret-|/guarded-subresources/(approval|scale-|status-of-a-service|resize)"
		got := server.expect(t, "--focus "+focus, reports.VerdictNotConformant)
		expectList(t, "cases that passed", casesWith(got.report, reports.Pass))
	})
}

// TestDeleteCollectionSparesTheCluster checks that no deletecollection of a cluster-scoped kind is sent to a cluster.
func TestDeleteCollectionSparesTheCluster(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		server := startCluster(t, fakeapi.Options{}, only(`DELETE /(api|apis/[^/]+)/v\d/[a-z]+$`,
			func(_ http.ResponseWriter, r *http.Request, _ http.Handler) { t.Errorf("got DELETE %s", r.URL) }))
		got := server.expect(t, "--focus /each-kind/.*-deletecollection$", reports.VerdictPassed)
		if strings.Contains(got.stdout, "not checked") {
			t.Errorf("the namespaced kinds check each behavior, but got:\n%s", got.stdout)
		}
	})
}
