package webhook_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

func TestManySamplesAreStoredAFewTimes(t *testing.T) {
	t.Parallel()
	const count = 12
	var samples []string
	for i := range count {
		parent := `""`
		if i%2 == 1 {
			parent = "map-0"
		}
		samples = append(samples,
			fmt.Sprintf("{apiVersion: v1, kind: ConfigMap, metadata: {name: map-%d}, data: {parent: %s}}", i, parent))
	}
	var mu sync.Mutex
	stored := sets.New[types.UID]()
	needsParent := func(r request) error {
		mu.Lock()
		defer mu.Unlock()
		configMaps := r.client.CoreV1().ConfigMaps(r.Namespace)
		all, err := configMaps.List(r.ctx, metav1.ListOptions{})
		if err != nil {
			return err
		}
		for _, c := range all.Items {
			stored.Insert(c.UID)
		}
		if strings.Contains(string(r.Object.Raw), `"parent":"map-0"`) {
			_, err = configMaps.Get(r.ctx, "map-0", metav1.GetOptions{})
		}
		return err
	}
	p := project{
		more: administrator, samples: documents(samples...), review: denyingErrors(needsParent),
		inputs: webhook.NoInputs,
	}
	report := p.check(t)
	if report.Verdict != reports.VerdictPassed || len(stored) > 4*count {
		t.Errorf("%d samples were stored %d times:\n%s", count, len(stored), text(report))
	}
}

func TestSamplesOfOtherProjectsAreOneGap(t *testing.T) {
	t.Parallel()
	var samples []string
	for _, kind := range []string{
		"v1, kind: ConfigMap", "a.example.org/v1, kind: Dashboard", "gateway.networking.k8s.io/v1, kind: Gateway",
		"apps/v1, kind: Typo", "apps/v9, kind: Deployment", "extensions/v1beta1, kind: Deployment",
		"named.example.org/v1, kind: Named",
	} {
		samples = append(samples, "{apiVersion: "+kind+", metadata: {name: a}}")
	}
	p := project{
		webhook: validating("CREATE, UPDATE", "v1, named.example.org/v1", "configmaps"),
		samples: documents(samples...), cases: redIsDenied, inputs: 1,
	}
	wantMatches(t, text(p.check(t)), map[string]int{
		"^FAIL input.valid .* (Typo|Deployment|Named) a$": 4, "^failed: 4 failures, 1 gap;": 1,
		"Dashboard.a.example.org, Gateway.gateway.networking.k8s.io$": 1,
	})
}

func TestSecretDoesNotGarbleAnAPIGroup(t *testing.T) {
	t.Parallel()
	got := text(project{
		manifests: agents(namedStruct, "agents"), samples: "{apiVersion: example.com/v1, kind: Agent, metadata: {name: a}}",
		files: map[string]string{"red.yaml": "{apiVersion: v1, kind: Secret, metadata: {name: a}, stringData: {user: example}}"},
		cases: "{setup: [red.yaml], create: blue.yaml, expect: allowed}", inputs: webhook.NoInputs,
		review: func(request) admission.Response { return admission.Denied("example.com does not know example") },
	}.check(t))
	wantMatches(t, got, map[string]int{"^FAIL": 2, `\]\.com|know example`: 0})
}
