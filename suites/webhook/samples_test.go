package webhook_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/kubernetes"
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
	needsParent := func(ctx context.Context, client kubernetes.Interface, r admission.Request) error {
		mu.Lock()
		defer mu.Unlock()
		configMaps := client.CoreV1().ConfigMaps(r.Namespace)
		all, err := configMaps.List(ctx, metav1.ListOptions{})
		if err != nil {
			return err
		}
		for _, c := range all.Items {
			stored.Insert(c.UID)
		}
		if strings.Contains(string(r.Object.Raw), `"parent":"map-0"`) {
			_, err = configMaps.Get(ctx, "map-0", metav1.GetOptions{})
		}
		return err
	}
	o := asking(t, needsParent, map[string]string{
		"gatehouse.yaml": onlySamples, "blue.yaml": strings.Join(samples, "\n---\n"),
	})
	o.Inputs = webhook.NoInputs
	report := checkWithClock(t, o, newFakeClock())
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
	o := project(t, nil, map[string]string{
		"blue.yaml":   strings.Join(samples, "\n---\n"),
		"colors.yaml": strings.Replace(colors, `[""]`, `["", named.example.org]`, 1),
	})
	o.Inputs = webhook.NoInputs
	wantMatches(t, text(check(t, o)), map[string]int{
		"^FAIL input.valid .* (Typo|Deployment|Named) a$": 4, "^failed: 4 failures, 1 gap;": 1,
		"Dashboard.a.example.org, Gateway.gateway.networking.k8s.io$": 1,
	})
}

func TestSecretDoesNotGarbleAnAPIGroup(t *testing.T) {
	t.Parallel()
	o := project(t, nil, map[string]string{
		"colors.yaml": fmt.Sprintf(agents, namedStruct, "agents"),
		"blue.yaml":   "{apiVersion: example.com/v1, kind: Agent, metadata: {name: a}}",
		"red.yaml":    "{apiVersion: v1, kind: Secret, metadata: {name: a}, stringData: {user: example}}",
		"test.yaml":   "cases: [{setup: [red.yaml], create: blue.yaml, expect: allowed}]",
	})
	o.Inputs, o.Handler = webhook.NoInputs, reviewing(func(context.Context, admission.Request) admission.Response {
		return admission.Denied("example.com does not know example")
	})
	got := text(checkWithClock(t, o, newFakeClock()))
	wantMatches(t, got, map[string]int{"^FAIL": 2, `\]\.com|know example`: 0})
}
