package properties

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	podsecurity "k8s.io/pod-security-admission/api"
	"k8s.io/pod-security-admission/policy"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

func podSecurityChecks() []*check.Check {
	return []*check.Check{{
		Rule: reports.Rule{
			ID: "contract.valid-result.pod-security", Level: reports.LevelWarning,
			Statement: "A pod that meets a Pod Security level still meets it after the patch. Gatehouse also sends " +
				"each pod with the settings of the level restricted.",
			Effect: "Users cannot create such pods in namespaces that enforce the level.",
			Fix: "Make the containers and volumes that you add meet the level. If they need these privileges, " +
				"accept the warning in a baseline.",
			Source: "https://kubernetes.io/docs/concepts/security/pod-security-standards/",
		},
		Scope: check.Samples, Run: keepsPodSecurity,
	}}
}

// keepsPodSecurity checks a pod, or the template of a workload. It also sends a hardened copy,
// because few samples meet the level restricted, and some webhooks copy the settings of the pod.
func keepsPodSecurity(p *check.Pass) check.Outcome {
	spec := podSpecPath(p.ResourceOf(p.Sample.Object))
	if spec == nil {
		return check.NotApplicable("the object has no pod spec")
	}
	created := p.Created()
	switch {
	case !reachesMutating(created):
		return notChanged()
	case !created.Allowed() || created.Mutated == nil:
		return NotAllowed(p)
	case len(violationsOf(created.Sent)) == 0:
		return keepsLevel(created)
	}
	step := check.Creation(hardened(created.Body, spec))
	r := p.Do(step.Named("create-restricted", "CREATE with the settings of the level restricted"))
	return check.Join(keepsLevel(created), keepsRestricted(r))
}

// keepsRestricted is like keepsLevel, for a hardened object. It returns a note if that cannot show
// whether the patch keeps the level restricted.
func keepsRestricted(r *check.Result) check.Outcome {
	if r.HasCrashed() {
		return check.Unanswered(r)
	}
	note := check.Finding{
		Result: r, Level: reports.LevelNote, KeyPart: "not-restricted", Reason: r.ReasonWithoutName(),
		Message: "Gatehouse could not try the sample with the level restricted",
		Effect:  "The patch may break that level.", Fix: "Add an allowed sample that meets the level restricted.",
	}
	if !r.Allowed() || r.Mutated == nil {
		return check.Failed(note)
	}
	if left := violationsOf(r.Sent); len(left) > 0 {
		note.Reason = left[0].description
		return check.Join(keepsLevel(r), check.Failed(note))
	}
	return keepsLevel(r)
}

// keepsLevel returns a finding for each violation of a level that the object of an allowed request
// met before the patches.
func keepsLevel(r *check.Result) check.Outcome {
	if !r.IsChanged() {
		return notChanged()
	}
	before := violationsOf(r.Sent)
	return check.Join(check.Passed(r), check.Each(violationsOf(r.Mutated), func(v violation) check.Outcome {
		isInLevel := func(other violation) bool { return podsecurity.CompareLevels(other.level, v.level) <= 0 }
		if slices.ContainsFunc(before, isInLevel) {
			return check.Join()
		}
		h := violatorOf(r, v)
		field, _, _ := strings.Cut(string(v.id), "_") // as in capabilities_restricted
		return check.Failed(check.Finding{
			Result: r, Webhook: h, KeyPart: string(v.id), CausePart: h.String(), Field: field,
			Message: fmt.Sprintf("the patch breaks the Pod Security level %s: %s", v.level, v.description),
		})
	}))
}

// violatorOf returns the first webhook after whose patch the object has a violation.
func violatorOf(r *check.Result, v violation) *installation.Webhook {
	isSame := func(other violation) bool { return other.id == v.id }
	for _, c := range r.Calls {
		if len(c.Changes()) > 0 && slices.ContainsFunc(violationsOf(c.Patched()), isSame) {
			return c.Webhook
		}
	}
	return r.Patcher().Webhook
}

// violation is a control of the Pod Security Standards that a pod does not meet.
type violation struct {
	id policy.CheckID
	// level is the first level that has the control.
	level podsecurity.Level
	// description is the text of the PodSecurity admission plugin, which names the field.
	description string
}

// violationsOf returns the violations of a pod or a workload, first those of the level baseline. It
// evaluates each control alone, because the results of an evaluator have no ids.
func violationsOf(workload object) (all []violation) {
	pod, _ := workloads.Template(&unstructured.Unstructured{Object: workload}) // the API server has decoded it
	for _, control := range policy.DefaultChecks() {
		evaluator, _ := policy.NewEvaluator([]policy.Check{control}, nil) // the default checks are valid
		standard := podsecurity.LevelVersion{Level: control.Level, Version: podsecurity.LatestVersion()}
		result := policy.AggregateCheckResults(evaluator.EvaluatePod(standard, &pod.ObjectMeta, &pod.Spec))
		if !result.Allowed {
			all = append(all, violation{id: control.ID, level: control.Level, description: result.ForbiddenDetail()})
		}
	}
	slices.SortStableFunc(all, func(a, b violation) int { return podsecurity.CompareLevels(a.level, b.level) })
	return all
}

// hardened returns a pod or a workload with the settings of the level restricted. spec is the path
// of its pod spec. Where it can, it sets them for the whole pod, so that added containers inherit them.
func hardened(workload object, spec edit.Path) object {
	var edits edit.Edits
	remove := func(path edit.Path) { edits = append(edits, edit.Edit{Op: edit.Remove, Path: path}) }
	set := func(path edit.Path, value any) {
		edits = append(edits, edit.Edit{Op: edit.Set, Path: path, Value: value})
	}
	secure := func(parent edit.Path, settings object) {
		path := parent.Child("securityContext")
		own, _ := path.Get(workload).(object)
		maps.Copy(settings, harmlessSettings(own))
		set(path, settings)
	}
	for _, name := range []string{"hostNetwork", "hostPID", "hostIPC"} {
		remove(spec.Child(name))
	}
	secure(spec, object{"runAsNonRoot": true, "seccompProfile": object{"type": "RuntimeDefault"}})
	containers := slices.Concat(itemsAt(spec.Child("initContainers"), workload), itemsAt(spec.Child("containers"), workload))
	for _, container := range containers {
		secure(container, object{"allowPrivilegeEscalation": false, "capabilities": object{"drop": []any{"ALL"}}})
		for _, port := range itemsAt(container.Child("ports"), workload) {
			remove(port.Child("hostPort"))
		}
	}
	for _, volume := range itemsAt(spec.Child("volumes"), workload) {
		if isForbiddenVolume(volume.Get(workload)) {
			set(volume, object{"name": volume.Child("name").Get(workload), "emptyDir": object{}})
		}
	}
	return edits.Apply(workload)
}

// harmlessSettings returns the fields of a security context that the level restricted allows, and
// that a webhook may need, such as the user.
func harmlessSettings(context object) object {
	kept := object{}
	for _, name := range []string{"runAsUser", "runAsGroup", "fsGroup", "readOnlyRootFilesystem"} {
		if !edit.IsZero(context[name]) {
			kept[name] = context[name]
		}
	}
	return kept
}

// isForbiddenVolume reports whether the level restricted forbids the type of a volume.
func isForbiddenVolume(volume any) bool {
	pod := object{"apiVersion": "v1", "kind": "Pod", "spec": object{"volumes": []any{volume}}}
	return len(violationsOf(pod)) > 0
}

// itemsAt returns the paths of the items of a list in an object.
func itemsAt(list edit.Path, o object) (paths []edit.Path) {
	items, _ := list.Get(o).([]any)
	for i := range items {
		paths = append(paths, list.Child(edit.Index(i)))
	}
	return paths
}
