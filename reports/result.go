package reports

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/version"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
)

// Result is what a command has found.
type Result struct {
	// Name is that of the command, such as "policy test".
	Name string `json:"name"`
	// Subject says what was tested, for the headline.
	Subject string `json:"subject"`
	// Suite is the version of Gatehouse that ran.
	Suite string `json:"suite,omitempty"`
	// Command is the command line of the run, without the flags that select a part of it and name
	// report files.
	Command []string `json:"command,omitempty"`
	// Target is the API server that got the requests.
	Target TargetInfo `json:"target"`
	// Selection is the part that the user has asked for.
	Selection Selection `json:"selection"`
	// Strict says that warnings and gaps fail the run.
	Strict bool `json:"strict,omitempty"`
	// Exact says that differences in wording were failures.
	Exact bool `json:"exact,omitempty"`
	// Start is when the run began, in UTC.
	Start time.Time `json:"start"`
	// End is when the run ended, in UTC.
	End time.Time `json:"end"`
	// Error says why the run ended early: it was interrupted, or its environment failed.
	Error string `json:"error,omitempty"`

	// Unit is the kind of the items that the run is about. If no such item was checked, nothing was.
	Unit ItemKind `json:"unit"`
	// Checked are the items that were evaluated, whatever the outcome.
	Checked []Item `json:"checked,omitempty"`
	// Findings are sorted by their levels.
	Findings []Finding `json:"findings,omitempty"`
	// Gaps are the items that were not checked.
	Gaps []Gap `json:"gaps,omitempty"`
	// Rules are those that the findings break.
	Rules []Rule `json:"rules,omitempty"`
	// Statistics say how much was tried, such as "1200 requests".
	Statistics []string `json:"statistics,omitempty"`

	// Cases are the results of the cases in tables.
	Cases []Case `json:"cases,omitempty"`
	// Tests are what JUnit has besides the cases.
	Tests []Test `json:"tests,omitempty"`
	// Conformance has the verdicts on the behaviors of an API server.
	Conformance *Conformance `json:"conformance,omitempty"`
	// Coverage counts the results of the expressions in policies and CRDs.
	Coverage []PolicyCoverage `json:"coverage,omitempty"`
	// Decisions count the answers of each webhook under test.
	Decisions []Decisions `json:"decisions,omitempty"`
	// Section has facts about the subject.
	Section *Section `json:"section,omitempty"`
	// Explanations are the decisions of admission that the user has asked for.
	Explanations []Evidence `json:"explanations,omitempty"`
}

// Decisions counts the valid answers of a webhook.
type Decisions struct {
	// Webhook is the name of its item.
	Webhook string `json:"webhook"`
	// Allowed counts the requests that it has allowed without a change.
	Allowed int `json:"allowed"`
	// Changed counts the requests whose objects it has changed.
	Changed int `json:"changed"`
	// Denied counts the requests that it has denied on purpose.
	Denied int `json:"denied"`
	// Warned counts the answers with a warning.
	Warned int `json:"warned,omitempty"`
	// Converted counts the answers of a conversion webhook.
	Converted int `json:"converted,omitempty"`
}

// NotEnded is the value of Result.Error in a report that is written before the first request.
const NotEnded = "the run has not ended: it is still running, or it was killed"

// Add adds a finding that breaks a rule. The key of f has only the ids that distinguish the findings
// of this rule. The level of f may be empty.
func (r *Result) Add(rule Rule, f Finding) {
	f.Rule, f.Level = rule.ID, cmp.Or(f.Level, rule.Level)
	f.Key = newKey(rule, f.Key)
	r.Findings = append(r.Findings, f)
	r.addRule(rule)
}

func (r *Result) addRule(rule Rule) {
	if r.Rule(rule.ID).ID == "" {
		r.Rules = append(r.Rules, rule)
	}
}

// Rule returns the rule of a finding, or the zero value.
func (r Result) Rule(id string) Rule {
	for _, rule := range r.Rules {
		if rule.ID == id {
			return rule
		}
	}
	return Rule{}
}

// Include adds what another run of the same command has found.
func (r *Result) Include(other Result) {
	r.Start = slices.MinFunc([]time.Time{r.Start, other.Start}, time.Time.Compare)
	r.End = slices.MaxFunc([]time.Time{r.End, other.End}, time.Time.Compare)
	r.Error = cmp.Or(r.Error, other.Error)
	r.Checked = slices.Concat(r.Checked, other.Checked)
	r.Findings = slices.Concat(r.Findings, other.Findings)
	r.Gaps = slices.Concat(r.Gaps, other.Gaps)
	r.Cases = slices.Concat(r.Cases, other.Cases)
	r.Tests = slices.Concat(r.Tests, other.Tests)
	r.Target.Probes = mergeProbes(r.Target.Probes, other.Target.Probes)
	r.Rules = slices.Clone(r.Rules)
	for _, rule := range other.Rules {
		r.addRule(rule)
	}
}

// Level says how bad a finding is. The levels are those of SARIF.
type Level string

const (
	// LevelFailure means that harm was shown: a request that users make goes wrong, or the manifests
	// prove that it will.
	LevelFailure Level = "failure"
	// LevelWarning is for what is probably a mistake. Most authors would change it.
	LevelWarning Level = "warning"
	// LevelNote is for what is true, but what most projects live with.
	LevelNote Level = "note"
)

// Values returns all levels, the worst one first.
func (Level) Values() []string {
	return []string{string(LevelFailure), string(LevelWarning), string(LevelNote)}
}

// Rule is something that must or should be true. gatehouse behaviors ID explains it.
type Rule struct {
	// ID is the name of the rule in all formats, such as contract.idempotent.
	ID string `json:"id"`
	// Level is that of most findings.
	Level Level `json:"level"`
	// Statement says what is true if the rule is followed.
	Statement string `json:"statement"`
	// Effect says what users of a cluster see otherwise.
	Effect string `json:"effect,omitempty"`
	// Fix says what to change.
	Fix string `json:"change,omitempty"`
	// Source is the document or the API field behind the rule.
	Source string `json:"source,omitempty"`
}

// Finding is one reason why a rule is broken.
type Finding struct {
	// Rule is the id of the rule.
	Rule string `json:"rule"`
	// Level says how bad the finding is.
	Level Level `json:"level"`
	// Key identifies the finding in a baseline. It begins with the id of the rule, and is made of ids
	// and paths: it has no title, message, value, line or time.
	Key string `json:"key"`
	// Cause, if not empty, is the same in the findings that have one cause. Reports for people show
	// them as one, and the last line counts them as one unless they are cases.
	Cause string `json:"cause,omitempty"`
	// Field is the field of an object in which the finding shows, if any.
	Field string `json:"field,omitempty"`
	// Version is the other version of its kind, if the finding needs one.
	Version string `json:"version,omitempty"`
	// Item is what breaks the rule.
	Item Item `json:"item,omitzero"`
	// Position is the place to change.
	Position model.Position `json:"position,omitzero"`
	// Source is the kustomization or the template of a chart from which the file of Position was
	// generated, if any.
	Source string `json:"source,omitempty"`
	// Message says what is wrong.
	Message string `json:"message"`
	// Effect replaces that of the rule.
	Effect string `json:"effect,omitempty"`
	// Fix replaces that of the rule.
	Fix string `json:"change,omitempty"`
	// Evidence shows the finding.
	Evidence []Evidence `json:"evidence,omitempty"`
	// Case is the id of the case that shows the finding, if there is one.
	Case string `json:"case,omitempty"`
	// Focus is a value for --focus with which the command shows the finding again.
	Focus string `json:"focus,omitempty"`
	// Saved is where the requests of the finding are saved.
	Saved Saved `json:"saved,omitzero"`
	// Accepted says why the baseline accepts the finding. It is empty if the finding counts.
	Accepted string `json:"accepted,omitempty"`
}

// Saved is the directory of a saved finding.
type Saved struct {
	// Root is the directory of all findings of the run.
	Root string `json:"root"`
	// Name is the path in Root, with slashes.
	Name string `json:"name"`
}

// Dir returns the directory, or "" if nothing is saved.
func (s Saved) Dir() string { return filepath.Join(s.Root, filepath.FromSlash(s.Name)) }

// Evidence is something that was seen. Only one of Text, Difference and Step is set.
type Evidence struct {
	// Title says what it is, such as "output of the webhook".
	Title string `json:"title,omitempty"`
	// Text has lines that are not wrapped, such as an object in YAML.
	Text string `json:"text,omitempty"`
	// Difference has two values that should be equal.
	Difference *Difference `json:"difference,omitempty"`
	// Step is a request with its response.
	Step *Step `json:"step,omitempty"`
}

// Difference has the two sides of a comparison.
type Difference struct {
	// Names are those of the sides, such as "old" and "new".
	Names [2]string `json:"names"`
	// Values are those of the sides.
	Values [2]string `json:"values"`
}

// TargetInfo describes an API server.
type TargetInfo struct {
	// Name is fakeapi, envtest or kubeconfig.
	Name string `json:"name"`
	// Version is the server's gitVersion.
	Version string `json:"version"`
	// EmulatedVersion is the older minor version that the server emulates, such as 1.35. It is
	// empty without emulation.
	EmulatedVersion string `json:"emulatedVersion,omitempty"`
	// Server is the server's URL. It is empty if the suite started the server.
	Server string `json:"server,omitempty"`
	// Flags are the flags that the suite started the server with.
	Flags []string `json:"flags,omitempty"`
	// Cluster is what the suite has found in an existing cluster before the first case.
	Cluster ClusterInfo `json:"cluster,omitzero"`
	// Probes say, by mechanism, whether it has an effect. The suite tries those of the selected cases, unless the
	// target is fakeapi.
	Probes map[model.Mechanism]Probe `json:"probes,omitempty"`
}

// ClusterInfo describes the rules that the owner of a cluster has added.
type ClusterInfo struct {
	// Mutating has the names of the mutating policies and webhooks that existed before the run.
	Mutating []string `json:"mutating,omitempty"`
	// NamespaceLabels are added to each namespace of the run, so that the rules allow the cases.
	NamespaceLabels map[string]string `json:"namespaceLabels,omitempty"`
	// PodDenial is the error for a plain pod in a namespace of the run. It is empty if the pod is admitted.
	PodDenial string `json:"podDenial,omitempty"`
	// UserDenial is the error for an impersonated user who has a role. It is empty if such a user gets in.
	UserDenial string `json:"userDenial,omitempty"`
	// Undeletable has one object of each kind that the run may create, but not delete.
	Undeletable []Undeletable `json:"undeletable,omitempty"`
}

// Undeletable is an object of a run whose deletion the cluster has denied.
type Undeletable struct {
	// Kind is that of the object, which is cluster-scoped.
	Kind string `json:"kind"`
	// Path is the object's path in the API.
	Path string `json:"path"`
	// Rule has denied the deletion, such as "policy keep-crds".
	Rule string `json:"rule"`
}

// Reason says why the run creates no other object of the kind.
func (u Undeletable) Reason() string {
	return "the cluster's " + u.Rule + " denies the deletion of the kind " + u.Kind
}

// Release returns the versions of the server.
func (t TargetInfo) Release() (model.Release, error) {
	binary, err := version.ParseGeneric(t.Version)
	if err != nil {
		return model.Release{}, err
	}
	emulated, err := version.ParseGeneric(cmp.Or(t.EmulatedVersion, t.Version))
	return model.Release{Binary: binary, Emulated: emulated}, err
}

// Profile returns the profile that the suite checks on the server. On an existing cluster, it can only use
// the API.
func (t TargetInfo) Profile() model.Profile {
	if t.Name == "kubeconfig" {
		return model.ProfileAPI
	}
	return model.ProfileServer
}

// VersionText returns the versions of the server for people, such as "v1.37.3 emulating 1.35".
func (t TargetInfo) VersionText() string {
	if t.EmulatedVersion == "" {
		return t.Version
	}
	return t.Version + " emulating " + t.EmulatedVersion
}

// newKey returns the key of a finding or a gap, in a form that a baseline can hold.
func newKey(rule Rule, ids string) string {
	return strings.Join(strings.Fields(rule.ID+" "+strings.ToValidUTF8(ids, "\ufffd")), " ")
}
