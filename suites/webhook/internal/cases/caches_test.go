package cases_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/undertest"
)

// cached is a webhook with a cache that lags. It denies a ConfigMap if one named "lock" was stored that
// long ago, or if it has allowed the same name since. It notes in each wait what is stored.
type cached struct {
	*checktest.Clock
	lag time.Duration

	mu        sync.Mutex
	history   []snapshot
	allowedAt map[string]time.Time
}

type snapshot struct {
	at    time.Time
	names []string
}

// Handle implements admission.Handler.
func (c *cached) Handle(_ context.Context, r admission.Request) admission.Response {
	c.mu.Lock()
	defer c.mu.Unlock()
	var names []string
	for _, s := range c.history {
		if c.Since(s.at) >= c.lag {
			names = s.names
		}
	}
	switch {
	case slices.Contains(names, "lock"):
		return admission.Denied("locked")
	case c.Since(c.allowedAt[r.Name]) < c.lag:
		return admission.Denied("duplicate")
	case !*r.DryRun:
		c.allowedAt[r.Name] = c.Now()
	}
	return admission.Allowed("")
}

// runCached runs cases for a cached webhook. It returns their outcomes, and the time that they took.
func runCached(t *testing.T, lag time.Duration, cacheWait string, cases ...string) ([]reports.Outcome, time.Duration) {
	t.Parallel()
	p := checktest.NewProject(t, checktest.ConfigMaps+checktest.Administrator)
	c := &cached{Clock: checktest.ClockOf(p), lag: lag, allowedAt: map[string]time.Time{}}
	for i := range cases {
		cases[i] = fmt.Sprintf("{name: case%d, %s}", i, cases[i])
	}
	p.Config.CacheWait, p.Tables = config.Duration(cacheWait), checktest.Tables(t, strings.Join(cases, ", "))
	p.Waits.Interval, p.Handler = time.Millisecond, checktest.Caching(c.Handle)
	w := checktest.Start(t, p)
	list := storedNames(t, w)
	c.OnWait(func(time.Duration) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.history = append(c.history, snapshot{c.Now(), list()})
	})
	w.Program.WaitForCaches(t.Context())
	start := c.Now()
	for _, loaded := range w.Tables.Cases {
		w.Cases.Run(t.Context(), loaded)
	}
	w.Cases.RerunHurried(t.Context())
	var outcomes []reports.Outcome
	for _, loaded := range w.Tables.Cases {
		outcomes = append(outcomes, w.Cases.ResultOf(loaded.ID).Outcome)
	}
	return outcomes, c.Since(start)
}

func storedNames(t *testing.T, w *undertest.Webhook) func() []string {
	client := checktest.Client(w.API.FastConfig())
	return func() (names []string) {
		list, _ := client.List(t.Context(), metav1.ListOptions{}) // empty after the end of the test
		for _, item := range list.Items {
			names = append(names, item.Name)
		}
		return names
	}
}

func configMap(name string) string {
	return "{apiVersion: v1, kind: ConfigMap, metadata: {name: " + name + ", namespace: default}}"
}

func create(name, expect string) string { return "create: " + configMap(name) + ", expect: " + expect }

func TestIndependentCasesDoNotWait(t *testing.T) {
	change := "setup: [" + configMap("a") + "], patch: " + configMap("a") + ", merge: {data: {a: b}}, expect: skipped"
	cases := slices.Repeat([]string{create("a", "allowed"), change}, 5)
	outcomes, took := runCached(t, 0, "", cases...)
	if !slices.Equal(outcomes, slices.Repeat([]reports.Outcome{reports.Pass}, len(cases))) || took >= 2*time.Second {
		t.Errorf("got %v after %s, want only passes, and one full wait for the controllers", outcomes, took)
	}
}

func TestSlowCacheChangesNoOutcome(t *testing.T) {
	const pass, fail = reports.Pass, reports.Fail
	locked, allowed := "setup: ["+configMap("lock")+"], ", create("a", "allowed")
	stale := create("a", "{denied: duplicate}") // only a cache with the deleted object does that
	for name, test := range map[string]struct {
		cacheWait string
		cases     []string
		want      []reports.Outcome
	}{
		"a setup": {cases: []string{locked + allowed}, want: []reports.Outcome{fail}},
		"an earlier step": {
			cases: []string{"steps: [{" + create("lock", "allowed") + "}, {" + allowed + "}]"},
			want:  []reports.Outcome{fail},
		},
		"a raw object": {
			cases: []string{"steps: [{raw: " + configMap("lock") + "}, {" + allowed + "}]"},
			want:  []reports.Outcome{fail},
		},
		"the cleanup of a setup": {
			cases: []string{locked + create("a", "{denied: locked}"), create("b", "{denied: locked}")},
			want:  []reports.Outcome{pass, fail},
		},
		"a denial without a text": {cases: []string{allowed, create("a", "denied")}, want: []reports.Outcome{pass, fail}},
		"a mismatch":              {cases: []string{allowed, allowed}, want: []reports.Outcome{pass, pass}},
		"a pass before the cache turns out to be slow": {
			cases: []string{allowed, stale, allowed},
			want:  []reports.Outcome{pass, fail, pass},
		},
		"cacheWait": {cacheWait: "1s", cases: []string{allowed, stale}, want: []reports.Outcome{pass, fail}},
	} {
		t.Run(name, func(t *testing.T) {
			got, _ := runCached(t, 600*time.Millisecond, test.cacheWait, test.cases...)
			if !slices.Equal(got, test.want) {
				t.Errorf("got %v, want %v", got, test.want)
			}
		})
	}
}
