package preflight

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/version"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/baseline"
	"github.com/gatehouse-dev/gatehouse/suites/internal/secrets"
)

const area = "manifests"

// The ids of the rules.
const (
	rulePrefix        = "preflight."
	ruleObjects       = rulePrefix + "objects"
	rulePods          = rulePrefix + "pods"
	ruleRollingUpdate = rulePrefix + "rolling-update"
	ruleUnique        = rulePrefix + "unique"
	ruleWarnings      = rulePrefix + "warnings"
	ruleWebhooks      = rulePrefix + "webhooks"
)

// newRun returns the description of a check that has not ended.
func newRun(o Options) reports.Run {
	now := time.Now()
	return reports.Run{
		Kind: reports.KindPreflight, Suite: reports.SuiteVersion(), Start: now, End: now, Interrupted: reports.NotEnded,
		Target:    reports.TargetInfo{Name: "fakeapi"},
		Ledger:    &format.Ledger{Areas: []format.Area{{ID: area, Title: "Manifests", Finished: true}}},
		Preflight: &reports.PreflightInfo{Manifests: o.Manifests, Strict: o.Strict},
	}
}

// rules returns all rules, by their ids.
func rules() map[string]format.Behavior {
	all := map[string]format.Behavior{}
	add := func(id string, level format.Level, statement, source string) {
		all[id] = format.Behavior{
			ID: id, Area: area, Statement: statement, Kind: format.Documented, Sources: []string{source},
			Level: level, API: []string{"v1"},
		}
	}
	const docs = "https://kubernetes.io/docs/"
	const admission = docs + "reference/access-authn-authz/admission-controllers/"
	add(ruleObjects, format.Must, "The API server admits the object.", admission)
	add(rulePods, format.Must, "The API server admits what the controller of a workload creates.", admission)
	add(ruleRollingUpdate, format.Should, "The quotas have room for the additional pods of a rolling update.",
		docs+"concepts/workloads/controllers/deployment/#max-surge")
	add(ruleUnique, format.Should, "The manifests contain each object once.",
		docs+"concepts/overview/working-with-objects/names/")
	add(ruleWarnings, format.Should, "The API server has no warnings about the object.", admission)
	add(ruleWebhooks, format.Should, "Webhook configurations pass the checks of manifests in gatehouse webhook.",
		docs+"concepts/cluster-administration/admission-webhooks-good-practices/")
	return all
}

// report completes a run: it has a result for each finding, and one for each object without findings.
func (c *checker) report(run *reports.Run) error {
	var secretObjects []*unstructured.Unstructured
	for _, o := range slices.Concat(c.manifests, c.cluster, c.old) {
		if o.GetKind() == "Secret" {
			secretObjects = append(secretObjects, o.Unstructured)
		}
	}
	hider, info := secrets.NewHider(secretObjects), run.Preflight
	warned := map[string]int{} // the number of objects for each warning of the server
	for _, s := range c.subjects {
		for i := range s.findings {
			f := &s.findings[i]
			if hider.Hide(&f.message, &f.cause); f.rule == ruleWarnings {
				warned[f.cause]++
			}
		}
	}
	keys, ids, used := sets.New[string](), map[string]int{}, sets.New[string]()
	for _, s := range c.subjects {
		var results []reports.Result
		for _, f := range s.findings {
			key, title := strings.TrimSuffix(fmt.Sprintf("%s %s: %s", f.rule, s.ID(), f.cause), ": "), s.title()
			if f.rule == ruleWarnings {
				others := warned[f.cause] - 1
				if key, warned[f.cause] = f.rule+" "+f.cause, 0; others < 0 {
					continue // it is shown once
				} else if others > 0 {
					title += " and " + count(others, "other object")
				}
			}
			key = strings.Join(strings.Fields(key), " ")
			keys.Insert(key)
			results = append(results, c.resultOf(f, key, title))
		}
		if len(results) == 0 {
			results = []reports.Result{s.resultWithoutFindings()}
		}
		results[len(results)-1].Transcript = s.transcript(hider)
		for _, r := range results {
			r.ID = path.Join(area, s.GetKind(), s.GetNamespace(), s.ID().Name)
			if ids[r.ID]++; ids[r.ID] > 1 {
				r.ID += "#" + strconv.Itoa(ids[r.ID])
			}
			r.Area, r.File, r.Line, r.Source = area, s.File, s.Line, cmp.Or(s.Kustomization, s.Template)
			run.Results = append(run.Results, r)
			used.Insert(r.Behaviors...)
		}
		if !s.isUnknown {
			info.Objects++
		}
		if !s.isUnknown && !s.isDenied {
			info.Admitted++
		}
	}
	all := rules()
	for _, id := range sets.List(used) {
		run.Ledger.Behaviors = append(run.Ledger.Behaviors, all[id])
	}
	run.Interrupted, info.NotChecked, info.Notes = "", c.notChecked(), c.notes()
	hider.HideEach(info.NotChecked)
	_, gone := baseline.Update(c.baseline, keys, func(string) bool { return true })
	if info.Notes = append(info.Notes, gone...); !c.WriteBaseline {
		return nil
	}
	note, err := baseline.Write(c.Baseline, "gatehouse preflight", keys)
	info.Notes = append(info.Notes, note)
	return err
}

func (s *subject) title() string {
	if s.Template != "" {
		return fmt.Sprintf("%s (%s)", s.ID(), s.Template)
	}
	return s.ID().String()
}

func (c *checker) resultOf(f finding, key, title string) reports.Result {
	r := reports.Result{
		Title: title, Behaviors: []string{f.rule}, Outcome: reports.Fail,
		Failures: []reports.Failure{{Message: f.message, Key: key, Advice: f.advice}},
	}
	if c.WriteBaseline || c.baseline.Has(key) {
		r.Outcome, r.Reason = reports.KnownFail, "in the baseline "+c.Baseline
	} else if f.isWarning {
		r.Outcome = reports.Warn
	}
	return r
}

func (s *subject) resultWithoutFindings() reports.Result {
	r := reports.Result{Title: s.title(), Behaviors: []string{ruleObjects}, Outcome: reports.Pass}
	if len(s.charges) > 1 {
		r.Behaviors = append(r.Behaviors, rulePods)
	}
	if s.isUnknown {
		r.Outcome, r.Cause, r.Reason = reports.NotRun, reports.CauseTarget, "the kind has no definition"
	}
	return r
}

// transcript returns the decisions on the requests for a subject.
func (s *subject) transcript(hider secrets.Hider) []reports.Step {
	var steps []reports.Step
	for _, record := range s.decisions {
		record.AuditID = ""          // it is different in each run
		if s.GetKind() == "Secret" { // the hider does not find the shortened values in these
			for i := range record.Steps {
				record.Steps[i].Changes, record.Steps[i].Evaluations = nil, nil
			}
		}
		step := reports.Step{
			Step: record.Request.Kind.Kind, Request: record.Request.Operation, Decision: decision.Explain(record),
		}
		hider.Hide(&step.Decision)
		steps = append(steps, step)
	}
	return steps
}

// notChecked returns what the check could not evaluate.
func (c *checker) notChecked() []string {
	gaps := map[string]int{}
	for _, s := range c.subjects {
		for gap := range sets.New(s.gaps...) {
			gaps[gap]++
		}
	}
	var list []string
	for _, gap := range slices.Sorted(maps.Keys(gaps)) {
		list = append(list, fmt.Sprintf("%s (%s)", gap, count(gaps[gap], "object")))
	}
	policies := map[string]sets.Set[string]{}
	for _, o := range slices.Concat(c.cluster, c.old, c.manifests) {
		if engine := engineOf(o.ID().GroupKind); engine != "" {
			if policies[engine] == nil {
				policies[engine] = sets.New[string]()
			}
			policies[engine].Insert(o.GetName())
		}
	}
	for _, engine := range slices.Sorted(maps.Keys(policies)) {
		list = append(list, fmt.Sprintf("policies of %s, which are not evaluated (%s)", engine, some(policies[engine])))
	}
	return slices.Concat(list, c.snapshot.Omitted, c.omitted)
}

// notes returns the assumptions of the check.
func (c *checker) notes() []string {
	var notes []string
	if c.snapshot.Version != "" {
		cluster, server := version.MustParseGeneric(c.snapshot.Version), version.MustParseGeneric(c.server.Version())
		if cluster.Minor() != server.Minor() {
			notes = append(notes, fmt.Sprintf("The cluster has Kubernetes %s, but was checked as %d.%d.",
				c.snapshot.Version, server.Major(), server.Minor()))
		}
	}
	if len(c.Cluster) > 0 && len(c.created) > 0 {
		notes = append(notes, "These namespaces are in no file, and were created without labels: "+
			some(sets.New(c.created...)))
	}
	return notes
}

func count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// some lists the first few names.
func some(names sets.Set[string]) string {
	const limit = 5
	if list := sets.List(names); len(list) > limit+1 {
		return fmt.Sprintf("%s and %d more", strings.Join(list[:limit], ", "), len(list)-limit)
	}
	return strings.Join(sets.List(names), ", ")
}

// writeObjects writes the files of Options.WriteDir.
func (c *checker) writeObjects() error {
	if c.WriteDir == "" {
		return nil
	}
	var objects, pods []any
	var errs []error
	add := func(list *[]any, data []byte) {
		o := manifest.Object{Unstructured: &unstructured.Unstructured{}}
		errs = append(errs, o.UnmarshalJSON(data))
		*list = append(*list, o.WithoutIdentity())
	}
	for _, s := range c.subjects {
		if s.json != nil {
			add(&objects, s.json)
		}
		if pod := s.pod; pod != nil {
			pod.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("Pod"))
			data, err := json.Marshal(pod)
			add(&pods, data)
			errs = append(errs, err)
		}
	}
	for name, documents := range map[string][]any{"objects.yaml": objects, "pods.yaml": pods} {
		write := func(w io.Writer) error { return writeYAML(w, documents) }
		errs = append(errs, reports.WriteBelow(c.WriteDir, name, 0o600, write)) // it can have Secrets
	}
	return cmp.Or(errs...)
}
