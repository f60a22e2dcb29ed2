package output

import (
	"fmt"
	"html"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/samples"
)

// This file tests one law for random results: a count has the same value in each format that shows it.

// rendered returns a report in each format for people, and in JUnit.
func rendered(t *testing.T, r reports.Report) map[string]string {
	t.Helper()
	texts := map[string]string{}
	add := func(name string, write func(*strings.Builder) error) {
		var out strings.Builder
		if err := write(&out); err != nil {
			t.Fatal(err)
		}
		texts[name] = out.String()
	}
	for name, all := range map[string]bool{"text": false, "all": true} {
		add(name, func(out *strings.Builder) error { return WriteText(out, r, reports.TextOptions{All: all}) })
	}
	for _, format := range Formats() {
		if format.IsForPeople || format.Name == "junit" {
			add(format.Name, func(out *strings.Builder) error { return format.Write(out, Options{}, r) })
		}
	}
	return texts
}

var markup = regexp.MustCompile("(?s)<style>.*</style>|<script>.*</script>|</?[a-z][^>]*>|[|`*]")

// words returns what a reader sees of each format, in one line.
func words(texts map[string]string) map[string]string {
	seen := map[string]string{}
	for name, text := range texts {
		seen[name] = reports.OneLine(html.UnescapeString(markup.ReplaceAllString(text, " ")))
	}
	return seen
}

// wantCounts checks that the groups of a pattern have the wanted numbers wherever it matches, and that
// it matches in the named formats.
func wantCounts(t *testing.T, seen map[string]string, formats, pattern string, want ...int) {
	t.Helper()
	counts := regexp.MustCompile(pattern)
	for name, text := range seen {
		matches := counts.FindAllStringSubmatch(text, -1)
		if matches == nil && slices.Contains(strings.Fields(formats), name) {
			t.Errorf("%s lacks %s:\n%s", name, pattern, text)
		}
		for _, match := range matches {
			if got := fmt.Sprint(match[1:]); got != fmt.Sprint(want) {
				t.Errorf("%s has %q, want the numbers %v", name, match[0], want)
			}
		}
	}
}

const everywhere = "text all html markdown junit"

func pick[T any](random *rand.Rand, values ...T) T { return values[random.IntN(len(values))] }

func randomConformance(random *rand.Rand) reports.Result {
	listed := samples.BehaviorList()
	listed.Faults = []model.Fault{{ID: "a", Symptom: "It is wrong."}, {ID: "b", Symptom: "It is slow."}}
	r := reports.Result{Name: "conformance", Unit: reports.KindBehavior, Target: samples.Target()}
	for i := range 1 + random.IntN(12) {
		behavior := pick(random, listed.Behaviors...)
		outcome := pick(random, reports.Pass, reports.Pass, reports.Fail, reports.KnownFault, reports.Error)
		c := samples.Result(strconv.Itoa(i), i, outcome, behavior.ID)
		c.Area, c.Mechanisms = behavior.Area, model.Mechanisms()[random.IntN(2):2]
		c.Fault = pick(random, "a", "b")
		c.Failures = []reports.Failure{{Path: "expect", Message: "wrong", Cause: pick(random, "", "one", "two")}}
		r.AddCases([]reports.Case{c})
	}
	r.AddConformance(listed)
	return r
}

func TestConformanceCountsAgree(t *testing.T) {
	for seed := range uint64(40) {
		r := reports.New(randomConformance(rand.New(rand.NewPCG(seed, 0))))
		texts, total := rendered(t, r), r.Conformance.Total
		seen, behaviors := words(texts), total.BehaviorCounts
		wantCounts(t, seen, everywhere, `checked (\d+) of (\d+) behaviors`,
			behaviors.Applicable()-behaviors.NotChecked, behaviors.Applicable())
		wantCounts(t, seen, "html markdown", `Total (\d+) of (\d+) .*?(\d+) of (\d+)`,
			total.CaseCounts.Pass, total.CaseCounts.All(), behaviors.Passed, behaviors.Applicable())
		wantCounts(t, seen, "text markdown junit", `ran (?:\d+ of )?(\d+) cases? in`, total.CaseCounts.All())
		wantCounts(t, seen, "", `conformant: (\d+) failure`, total.CaseCounts.Fail)
		for _, m := range r.Conformance.Mechanisms {
			if n := m.BehaviorCounts; n.Applicable() > 0 {
				wantCounts(t, seen, "text all html markdown", string(m.Mechanism)+` ?:? (\d+) of (\d+) behaviors? passed`,
					n.Passed, n.Applicable())
			}
		}
		faults := slices.DeleteFunc(slices.Clone(r.Conformance.Faults), func(f reports.Fault) bool {
			return f.State == reports.FaultAbsent
		})
		if len(faults) > 0 {
			wantCounts(t, seen, "text all html markdown", `(\d+) known faults? of Kubernetes`, len(faults))
		}
		wantCounts(t, seen, "", `seen in (\d+) behavior`, behaviors.KnownFault)
		if got := sumOf(texts["junit"], `"behaviors-passed" value="(\d+)"`); got != behaviors.Passed {
			t.Errorf("JUnit has %d behaviors that passed, want %d", got, behaviors.Passed)
		}
		if t.Failed() {
			t.Fatalf("the seed is %d", seed)
		}
	}
}

func sumOf(text, pattern string) (sum int) {
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		n, _ := strconv.Atoi(match[1]) // the pattern matches only digits
		sum += n
	}
	return sum
}

// randomWebhookCheck returns a result, and how many of its webhooks have answered.
func randomWebhookCheck(random *rand.Rand, webhooks int) (r reports.Result, answered int) {
	r = reports.Result{Name: "webhook", Subject: "shop", Unit: reports.KindWebhook}
	var list reports.Checklist
	for i := range webhooks {
		item := reports.Item{Kind: reports.KindWebhook, Name: fmt.Sprint(strings.Repeat("long.", 40), i)}
		list.Add(item, reports.Gap{Reason: "no request"})
		item.Requests = pick(random, 0, 5, 1000)
		if item.Requests == 0 {
			continue
		}
		answered++
		list.Check(item)
		if random.IntN(2) == 0 {
			list.Skip(item, reports.Gap{Reason: "no denial"})
		}
		r.Decisions = append(r.Decisions, reports.Decisions{Webhook: item.Name, Allowed: 1000, Changed: 1000})
		for j := range random.IntN(4) {
			level := pick(random, reports.LevelFailure, reports.LevelWarning)
			r.Add(reports.Rule{ID: pick(random, "a", "b"), Level: level}, reports.Finding{
				Key: fmt.Sprint(i, j), Item: item, Message: "it crashes", Cause: pick(random, "", "", "one", "two"),
			})
		}
	}
	r.AddChecklist(&list)
	r.Kinds = []reports.KindCounts{{
		Version: "v1", Kind: "Pod", Samples: random.IntN(9), Allowed: random.IntN(999), Changed: random.IntN(999),
		Denied: random.IntN(999),
	}}
	return r, answered
}

func TestWebhookCountsAgree(t *testing.T) {
	entries := map[string]string{
		"text": `(?m)^LABEL `, "markdown": `<summary><b>LABEL</b>`, "html": `<h3><span class="badge \w+">LABEL<`,
	}
	lists := map[string]*regexp.Regexp{
		"text": regexp.MustCompile(`(?m)^  (?:fail|warn|gap) .*`), "markdown": regexp.MustCompile(`<summary><b>.*`),
		"html": regexp.MustCompile(`(?m)>[^<]*</a></li>$`),
	}
	for seed := range uint64(40) {
		const webhooks = 3
		result, answered := randomWebhookCheck(rand.New(rand.NewPCG(seed, 0)), webhooks)
		r := reports.New(result)
		texts, pods := rendered(t, r), r.Kinds[0]
		seen := words(texts)
		wantCounts(t, seen, everywhere, `checked (\d+) of (\d+) webhooks`, answered, webhooks)
		wantCounts(t, seen, "text all html markdown", `Pod v1 (\d+) (\d+) (\d+) (\d+)`,
			pods.Samples, pods.Allowed, pods.Changed, pods.Denied)
		wantCounts(t, seen, "", `\ballowed (\d+)`, pods.Allowed)
		for name, pattern := range entries {
			for label, noun := range map[string]string{"FAIL": "failure", "WARN": "warning"} {
				shown := regexp.MustCompile(strings.Replace(pattern, "LABEL", label, 1)).FindAllString(texts[name], -1)
				isCut := strings.Contains(texts[name], "(--all shows them)")
				if want := sumOf(r.Summary, `(\d+) `+noun); len(shown) != want && !isCut {
					t.Errorf("%s has %d entries with %s, but the summary is %q", name, len(shown), label, r.Summary)
				}
			}
			lines := lists[name].FindAllString(texts[name], -1)
			if distinct := slices.Compact(slices.Sorted(slices.Values(lines))); len(distinct) < len(lines) {
				t.Errorf("a list of %s has equal lines: %q", name, lines)
			}
		}
		if t.Failed() {
			t.Fatalf("the seed is %d", seed)
		}
	}
}
