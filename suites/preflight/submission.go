package preflight

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
)

// submission is a manifest under test, with the results of the requests that were sent for it and
// for its children.
type submission struct {
	manifest.Object
	// stored is nil until the object is admitted.
	stored *storedObject

	state state
	// gap is reported if state does not reach answered. It says why the object was not checked.
	gap      reports.Gap
	findings []finding
	// omissions lists what could deny the object or its children in a real cluster but was not
	// checked, such as a webhook that was not called.
	omissions      []omission
	calledWebhooks []string
	// failedWebhooks are gaps even if they have answered for another object.
	failedWebhooks []string
	// skippedMutation names a mutating webhook that was not called for the object or its children.
	skippedMutation string
	// isUnconverted means that the object replaces one that was stored without its conversion
	// webhook.
	isUnconverted bool

	// decisions are kept for Options.Explain, json and pod for Options.WriteDir.
	decisions []decision.Record
	json      []byte
	pod       *corev1.Pod
}

// state says how far the check of a submission got. The zero value means that it is unknown how the
// cluster would respond. podsAnswered implies admitted, and admitted implies answered.
type state int

const (
	// undefined means that the object cannot be checked, because its kind has no CRD.
	undefined state = iota + 1
	// answered means that the API server admitted or rejected the object, or that the outcome is
	// known without a request.
	answered
	// admitted means that the API server admitted and stored the object.
	admitted
	// podsAnswered means that the API server also admitted or rejected a pod of the workload.
	podsAnswered
)

// omission is something that could not be checked, such as a webhook, with the gap to report for
// it.
type omission struct {
	item reports.Item
	gap  reports.Gap
}

// finding is a problem of a submission.
type finding struct {
	rule string
	// keyPart follows the object's ID in the baseline key, to tell apart several findings of one
	// rule. It contains only ids and paths, so that the key survives changes of values and
	// messages.
	keyPart string
	message string
	// field is the path of the offending field, as in metav1.StatusCause. If it is empty, fieldOf
	// looks for a path in the message.
	field string
	// shared, if not empty, groups this finding with those of other objects that have the same
	// cause, such as a missing namespace. It becomes reports.Finding.Cause.
	shared string
	// fix, if not empty, overrides the Fix of the rule.
	fix string
	// level, if set, overrides the Level of the rule.
	level reports.Level
}

func newSubmission(o manifest.Object) *submission {
	return &submission{Object: o, gap: reports.Gap{Key: "run", Reason: "the run ended early"}}
}

// reach records how far the check of the submission got.
func (s *submission) reach(next state) { s.state = next }

func (s *submission) setGap(gap reports.Gap) { s.gap = gap }

// setAdmitted records that the API server admitted and stored the object.
func (s *submission) setAdmitted(stored *storedObject) { s.state, s.stored = admitted, stored }

func (s *submission) keepDecision(record decision.Record) { s.decisions = append(s.decisions, record) }

func (s *submission) keepJSON(data []byte) { s.json = data }

func (s *submission) keepPod(pod *corev1.Pod) { s.pod = pod }

func (s *submission) omit(kind reports.ItemKind, name, reason, fix string) {
	item, gap := reports.Item{Kind: kind, Name: name}, reports.Gap{Reason: reason, Fix: fix}
	s.omissions = append(s.omissions, omission{item, gap})
}

const (
	callWebhook  = "Start the webhook and name its address with --service, or accept the gap in a baseline."
	reachWebhook = "Check the address in --service. The webhook's certificate must be valid for the name in its " +
		"clientConfig, and the caBundle there must have its authority."
)

// omitConversion records that the conversion webhook of the kind is not called. old is the object
// that the manifest replaces, or nil.
func (s *submission) omitConversion(old *storedObject) {
	kind := s.GroupVersionKind().GroupKind()
	s.omit(reports.KindWebhook, kind.String()+" (conversion)", "Gatehouse does not call this webhook", callWebhook)
	s.isUnconverted = old != nil
}

// addWebhooks records which webhooks were called for a request, and which would have been.
func (s *submission) addWebhooks(record decision.Record) {
	for _, step := range record.Steps {
		switch {
		case step.Unreachable:
			s.omit(reports.KindWebhook, step.Name, "the webhook matches, but Gatehouse does not call it", callWebhook)
			if step.Phase == decision.Mutating {
				s.skippedMutation = cmp.Or(s.skippedMutation, step.Name)
			}
		case step.Call != nil && step.Call.Error != "":
			s.omit(reports.KindWebhook, step.Name, "the webhook gave no valid response: "+step.Call.Error, reachWebhook)
			s.failedWebhooks = append(s.failedWebhooks, step.Name)
		case step.Call != nil:
			s.calledWebhooks = append(s.calledWebhooks, step.Name)
		}
	}
}

func (s *submission) add(f finding) { s.findings = append(s.findings, f) }

// warn adds a finding of a rule with the level warning.
func (s *submission) warn(rule, keyPart, format string, args ...any) {
	s.add(finding{rule: rule, keyPart: keyPart, message: fmt.Sprintf(format, args...)})
}

// deny adds a failure. If a mutating webhook matched but was not called, the message says so. The
// finding is still a failure, because few mutating webhooks would prevent a denial.
func (s *submission) deny(rule, keyPart, format string, args ...any) {
	f := finding{rule: rule, keyPart: keyPart, message: fmt.Sprintf(format, args...)}
	if s.skippedMutation != "" {
		f.message += " (the mutating webhook " + s.skippedMutation +
			" was not called: if its changes prevent this denial, accept the finding in a baseline)"
	}
	if s.isUnconverted { // in a real cluster, the update would be compared with a converted old object
		f.level = reports.LevelWarning
		f.message += " (the conversion webhook was not called for the old object, so a cluster may decide differently)"
	}
	s.add(f)
}

// dropWarnings removes the warnings of the API server that begin with a prefix.
func (s *submission) dropWarnings(prefix string) {
	s.findings = slices.DeleteFunc(s.findings, func(f finding) bool {
		return f.rule == ruleWarnings && strings.HasPrefix(f.message, prefix)
	})
}

// isDenied reports whether the API server has denied the object or one of its children.
func (s *submission) isDenied() bool {
	return slices.ContainsFunc(s.findings, func(f finding) bool { return f.rule == ruleObjects || f.rule == rulePods })
}

func (s *submission) lastFinding() *finding { return &s.findings[len(s.findings)-1] }

// setFix sets the fix of the last finding.
func (s *submission) setFix(fix string) { s.lastFinding().fix = fix }

// setField sets the field of the last finding.
func (s *submission) setField(path string) { s.lastFinding().field = path }

// shareCause groups the last finding with the findings of other objects that have the same cause,
// such as "namespace shop" for a missing namespace.
func (s *submission) shareCause(name string) { s.lastFinding().shared = name }

// list adds the object to the checklist, as listResponse does. For a workload, it also adds an item
// for the pods.
func (s *submission) list(list *reports.Checklist, object reports.Item) {
	s.listResponse(list, object)
	pods := reports.Item{Kind: kindWorkload, Name: object.Name, Position: object.Position}
	if s.state == podsAnswered {
		list.Check(pods)
	} else if workloads.Is(s.ID().GroupKind) && s.GetKind() != "Pod" {
		list.Add(pods, reports.Gap{
			Reason: "Gatehouse did not check the pods, because the workload was not admitted",
			Fix:    "Remove the cause for which it was not admitted.",
		})
	}
}

// listResponse adds item to the checklist: as checked if the API server's response is known, and
// otherwise as a gap. It also adds the omissions and the webhooks that were called.
func (s *submission) listResponse(list *reports.Checklist, item reports.Item) {
	list.Add(item, s.gap)
	if s.state >= answered {
		list.Check(item)
	}
	for _, o := range s.omissions {
		if slices.Contains(s.failedWebhooks, o.item.Name) {
			list.Skip(o.item, o.gap)
		} else {
			list.Add(o.item, o.gap)
		}
	}
	for _, name := range s.calledWebhooks {
		list.Check(reports.Item{Kind: reports.KindWebhook, Name: name, Requests: 1})
	}
}

// explain returns the decisions on the requests for an object.
func (s *submission) explain() []reports.Evidence {
	var lines []string
	for _, record := range s.decisions {
		record.AuditID = "" // it is different in each run
		lines = append(lines, decision.Explain(record))
	}
	if len(lines) == 0 {
		return nil
	}
	return []reports.Evidence{{Title: place(s.Object) + ": " + s.ID().String(), Text: strings.Join(lines, "\n")}}
}
