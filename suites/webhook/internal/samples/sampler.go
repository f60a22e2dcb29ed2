// Package samples finds the objects from which the checks make their inputs: the author's samples,
// the objects of the cases, the pods of workloads, and generated objects. A [Sampler] owns these
// samples with their namespaces and their setups. The setup of a sample is the list of other
// objects that must exist while it is sent.
//
// Start reading at [Sampler.Prepare], which returns a [Set].
package samples

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/apiclient"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/program"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/sender"
)

// Object is a Kubernetes object as decoded JSON.
type Object = edit.Object

// Sampler finds the samples of a webhook, each with the objects that it needs.
type Sampler struct {
	project *project.Project
	api     *apiclient.Client
	program *program.Program
	sender  *sender.Sender

	// written has copies of the author's samples.
	written    []*Written
	unlisted   []Written
	usable     []*check.Sample
	namespaces namespaces
	unserved   sets.Set[string]
	unvaried   sets.Set[string]
}

// NewSampler returns a sampler for a running program.
func NewSampler(p *project.Project, api *apiclient.Client, program *program.Program, sender *sender.Sender) *Sampler {
	s := &Sampler{project: p, api: api, program: program, sender: sender, namespaces: namespaces{}}
	for _, sample := range p.Written {
		s.written = append(s.written, &Written{Sample: new(*sample)})
	}
	return s
}

// Prepare collects the author's samples, those of the cases and generated ones. It creates the
// namespaces and the permissions that they need. After an error of the environment, the set is
// incomplete.
//
// Call it again if the webhooks have changed. The author's samples then keep their namespaces and
// their *check.Sample pointers, so that the request counts of both passes add up.
func (s *Sampler) Prepare(ctx context.Context) (Set, error) {
	err := s.collect(ctx)
	set := Set{
		Usable: s.usable, Unlisted: s.unlisted, Unserved: sets.List(s.unserved), Unvaried: sets.List(s.unvaried),
		namespaces: maps.Clone(s.namespaces),
	}
	for _, sample := range s.written {
		set.Written = append(set.Written, *sample)
	}
	return set, err
}

// group has samples with a common setup: the author's, or those of some cases.
type group struct {
	setup   []Object
	samples []*check.Sample
	// originals has the setup objects of the samples as the author wrote them, without mutations.
	originals []Object
	// namespace is the namespace for objects that name none, and settings has its labels and annotations.
	namespace string
	settings  format.Namespace
	// added holds the webhooks and the webhook rules that the program stores only while the setup
	// exists.
	added []*installation.Webhook
}

func (s *Sampler) collect(ctx context.Context) error {
	s.sender.Clear(ctx)
	s.unserved, s.unvaried = sets.New[string](), sets.New[string]()
	lasting := s.storedWebhooks()
	written, err := s.writtenGroup(ctx)
	if err == nil && len(written.added) > 0 { // the added webhooks may match more samples
		written, err = s.writtenGroup(ctx)
	}
	if err != nil {
		return err
	}
	cases := s.caseGroups(ctx)
	groups := append([]group{written}, cases...)
	s.usable = nil
	for _, g := range groups {
		s.usable = append(s.usable, byContent(g.samples)...)
	}
	if err := s.authorizeUsers(ctx); err != nil {
		return err
	}
	s.varyAllowedCases(ctx, groups)
	pods := s.pods(ctx, s.usable)
	for _, pod := range pods {
		if pod.Source == check.OwnPod {
			pod.Setup = slices.Concat(written.setup, pod.Setup)
		}
	}
	s.usable = slices.Concat(s.usable, s.generatedSamples(ctx, lasting, groups), pods)
	for _, pod := range pods {
		s.installNamespace(ctx, pod.Object, []Object{edit.NewNamespace(edit.NamespaceOf(pod.Object), nil)})
	}
	if err := s.authorizeUsers(ctx); err != nil {
		return err
	}
	s.resolvePods(ctx, written.samples)
	s.stopVaryingRepeats(ctx, written, cases)
	s.moveDeniedSamples(ctx)
	s.stopVaryingBarePods(ctx)
	s.findUnmatched(ctx, written.setup)
	s.unlisted = nil
	for _, sample := range s.project.Unlisted {
		s.unlisted = append(s.unlisted, s.placeUnlisted(ctx, new(*sample), written.setup))
	}
	return nil
}

// placeUnlisted makes an unlisted sample usable if a webhook rule matches it, and the API server accepts
// it without the webhooks. That rules out most patches.
func (s *Sampler) placeUnlisted(ctx context.Context, sample *check.Sample, setup []Object) Written {
	r := s.api.ResourceOf(sample.Object)
	if !s.isNamed(sample.Object) || s.project.GetsOnlyPodsOf(r) {
		return Written{Sample: sample, Role: Stray, Rejection: errors.New("no webhook rule matches it")}
	}
	sample.Object, sample.Setup = s.api.InNamespace(sample.Object, s.project.NamespaceFor(r, sample.Object)), setup
	s.installNamespace(ctx, sample.Object, nil)
	control := sample.Creation().InMode(check.DryRun)
	control.Without = check.AllWebhooks
	if s.api.Decode(ctx, sample.Object) != nil || !s.sender.Send(ctx, control).Allowed() {
		return Written{Sample: sample, Role: Stray, Rejection: errors.New("it is invalid without the webhooks")}
	}
	return Written{Sample: sample, Role: Usable}
}

// storedWebhooks returns copies of the webhooks that are stored now.
func (s *Sampler) storedWebhooks() (copies []*installation.Webhook) {
	for _, h := range s.project.Manifests.AllWebhooks() {
		if h.IsStored() {
			copies = append(copies, new(*h))
		}
	}
	return copies
}

// writtenGroup returns the author's samples. Those that no webhook gets are the setup of the others.
func (s *Sampler) writtenGroup(ctx context.Context) (group, error) {
	setup, err := s.placeWritten(ctx)
	if err != nil {
		return group{}, err
	}
	g := group{
		setup: setup, originals: objectsOf(s.written), added: s.sender.ObserveSetup(ctx, setup),
		namespace: check.Namespace, settings: settingsOf(s.project.NewNamespace(check.Namespace)),
	}
	for _, sample := range s.written {
		if sample.Role == Usable {
			sample.Setup = setup
			g.samples = append(g.samples, sample.Sample)
		}
	}
	return g, nil
}

// caseGroups returns the samples of the cases.
func (s *Sampler) caseGroups(ctx context.Context) (groups []group) {
	for _, set := range groupsOf(s.project.Tables.Tables, s.project.Manifests) {
		s.unvaried.Insert(set.Unvaried...)
		set.Named = s.installNamed(ctx, set.Named)
		g := group{namespace: set.namespace(), settings: settingsOf(set.Namespace)}
		g.setup, g.originals = s.setupOf(ctx, set)
		g.added = s.sender.ObserveSetup(ctx, g.setup)
		g.samples = s.seedsOf(ctx, set, g.setup)
		groups = append(groups, g)
	}
	return groups
}

// mayHavePolicyFor reports whether the group's setup may contain a policy for a kind. It assumes so
// if there is a setup, and a case expects that an object of the kind is denied.
func (g group) mayHavePolicyFor(kind any) bool {
	isDenied := func(s *check.Sample) bool { return s.Source == check.Denied && s.Object["kind"] == kind }
	return len(g.setup) > 0 && slices.ContainsFunc(g.samples, isDenied)
}

// moveDeniedSamples moves a generated custom resource to the webhook's own namespace if the
// webhook allows it only there. It is not enough that the webhook is not called there.
func (s *Sampler) moveDeniedSamples(ctx context.Context) {
	for _, sample := range s.usable {
		if sample.Source != check.FromSchema || edit.Get(sample.Object, "metadata", "namespace") != check.Namespace {
			continue
		}
		moved := edit.With(sample.Object, s.project.Manifests.Namespace, "metadata", "namespace")
		here := s.sender.Send(ctx, sample.Creation().InMode(check.DryRun))
		if !here.Denied() {
			continue
		}
		there := s.sender.Send(ctx, sample.Complete(check.Creation(moved)).InMode(check.DryRun))
		if there.Allowed() && there.Called(here.Denial.Webhook) {
			sample.Object = moved
		}
	}
}

// authorizeUsers lets the users of steps read and write the resources of the samples. It grants nothing
// else, because webhooks may ask what a user can do.
func (s *Sampler) authorizeUsers(ctx context.Context) error {
	var rules []any
	subjects := []Object{{"kind": "User", "name": check.PlainUser}, {"kind": "Group", "name": check.ControllerGroup}}
	for _, sample := range s.usable {
		if sample.User != nil {
			subjects = append(subjects, Object{"kind": "User", "name": sample.User.Username})
		}
		r := s.api.ResourceOf(sample.Object)
		resources := []string{r.Resource}
		for _, subresource := range r.Subresources {
			resources = append(resources, r.Resource+"/"+subresource)
		}
		rule := Object{"apiGroups": []string{r.Group}, "resources": resources, "verbs": []string{"*"}}
		if !slices.ContainsFunc(rules, func(other any) bool { return reflect.DeepEqual(rule, other) }) {
			rules = append(rules, rule)
		}
	}
	const role = "gatehouse-samples"
	granted := Object{"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole",
		"metadata": Object{"name": role}, "rules": rules}
	binding := apiclient.NewBinding(role, subjects...)
	return errors.Join(
		s.api.Install(ctx, granted),
		s.api.Do(ctx, http.MethodPatch, s.api.PathOf(granted), granted).Err(),
		s.api.Install(ctx, binding),
		s.api.Do(ctx, http.MethodPatch, s.api.PathOf(binding), binding).Err(),
		s.api.WaitUntilInEffect(ctx))
}
