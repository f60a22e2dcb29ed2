package compare

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/tables"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/samples"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/undertest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/deploy/config"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rules"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/server"
	"github.com/gatehouse-dev/gatehouse/suites/source"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// Side is one of the two sets of rules, and its API server.
type Side struct {
	// Name is old or new.
	Name string
	Path string
	// Foreign are the files of other tools.
	Foreign []string
	// Repeated are the repeated keys in the manifests.
	Repeated []manifest.Repetition
	// Coverage counts the results of the side's expressions.
	Coverage *rules.Coverage

	manifests []*manifest.Object // for a webhook, only the CRDs
	tested    []*manifest.Object // the policies and the CRDs whose expressions count
	samples   []*check.Sample
	observed  map[check.Expression][]observation
	skipped   []*source.SkippedError
	uncalled  []*manifest.Object // the webhook configurations in a directory
	// Either webhook is set, or policies after start.
	webhook  *undertest.Webhook
	policies *undertest.Policies
	server   server.Server
}

// rulesUnderTest is what a comparison needs of a webhook or of policies.
type rulesUnderTest interface {
	check.UnderTest
	Resources() []*check.Resource
	Selections() []undertest.Selection
	NewNamespace(name string) check.Object
	NewSample(r *check.Resource, name string) check.Object
	Use(ctx context.Context, namespaces, objects []check.Object, samples []*check.Sample) error
}

func (s *Side) rules() rulesUnderTest {
	if s.webhook != nil {
		return s.webhook
	}
	return s.policies
}

// webhookPrefix marks a side as a webhook. The content of a file must not decide that, because a
// gatehouse.yaml runs a command.
const webhookPrefix = "webhook:"

// Read reads a directory or a file with manifests, "git:REF:PATH" for one in a revision, or "webhook:FILE", the
// gatehouse.yaml of a webhook. If bind is true, policies without a binding get one.
func Read(ctx context.Context, sandbox *source.Sandbox, name, path string, bind bool) (*Side, error) {
	if file, isWebhook := strings.CutPrefix(path, webhookPrefix); isWebhook {
		s := &Side{Name: name, Path: file, Coverage: rules.NewCoverage(nil)}
		return s, s.readWebhook(sandbox.Unconfined())
	}
	s := &Side{Name: name, Path: path}
	defer sandbox.Begin(path)()
	revision, isRevision := strings.CutPrefix(path, gitPrefix)
	root := path
	if isRevision {
		var err error
		if sandbox, root, err = openRevision(ctx, revision); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	files, err := tables.Scan(sandbox, root)
	if err != nil {
		return nil, err
	}
	if len(files.Problems) > 0 && len(files.Manifests) == 0 {
		files.Problems = append(files.Problems, noRules(path))
	}
	if len(files.Problems) > 0 {
		return nil, errors.Join(files.Problems...)
	}
	s.Foreign, s.Repeated, s.skipped = files.Foreign, files.Repeated, files.Skipped
	needed := tables.Needed(files.Manifests)
	for _, m := range files.Manifests {
		switch {
		case server.IsShared(m):
			s.tested = append(s.tested, m)
			if m.IsPolicy() && !bind && !slices.ContainsFunc(needed, func(b *manifest.Object) bool {
				return rules.Binds(b, m)
			}) {
				return nil, fmt.Errorf("%s: the policy %s has no binding, so it has no effect: add one, or use --bind",
					m.Position, m.GetName())
			}
		case m.IsWebhookConfiguration():
			s.uncalled = append(s.uncalled, m)
			continue
		case !slices.Contains(needed, m):
			s.samples = append(s.samples, &check.Sample{Object: m.Object, Position: m.Position})
			continue
		}
		s.manifests = append(s.manifests, m)
	}
	if len(s.tested) == 0 {
		return nil, noRules(path)
	}
	if !isRevision {
		s.readSamples(sandbox)
	}
	s.Coverage = rules.NewCoverage(s.tested)
	return s, nil
}

// gitPrefix marks a side as a path in a revision of the Git repository that has the working directory.
const gitPrefix = "git:"

func openRevision(ctx context.Context, side string) (*source.Sandbox, string, error) {
	ref, path, _ := strings.Cut(side, ":")
	if ref == "" || path == "" {
		return nil, "", errors.New("want git:REF:PATH, such as git:origin/main:config/crd")
	}
	return source.Revision(ctx, ref, path)
}

// readSamples adds the objects of the cases in the side's directory, and those in a directory samples beside it.
func (s *Side) readSamples(sandbox *source.Sandbox) {
	skip := func(path, what string, err error) {
		problem, _, _ := strings.Cut(err.Error(), "\n")
		s.skipped = append(s.skipped, &source.SkippedError{
			Path: path, Reason: what + " were not sent: " + problem, Remedy: "Correct the files.",
		})
	}
	testsCRDs := !slices.ContainsFunc(s.tested, (*manifest.Object).IsPolicy)
	set, err := tables.Load(tables.Options{Bind: true, CRDs: testsCRDs, Sandbox: sandbox}, s.Path)
	if err == nil {
		for _, ofCases := range samples.Sets(set.Tables) {
			s.samples = append(s.samples, ofCases.Portable()...)
		}
	} else if !errors.Is(err, tables.ErrNoTests) {
		skip(s.Path, "the objects of its cases", err)
	}
	if dir := samples.Dir(sandbox, s.Path); dir != "" {
		files, err := tables.Scan(sandbox, dir)
		s.samples = append(s.samples, samples.Of(files.Manifests)...)
		if err := cmp.Or(append(files.Problems, err)...); err != nil {
			skip(dir, "some samples", err)
		}
	}
}

func noRules(path string) error {
	return fmt.Errorf("%s: found no policy and no CustomResourceDefinition; to start a webhook, name its "+
		"gatehouse.yaml as %sFILE", path, webhookPrefix)
}

func (s *Side) readWebhook(sandbox *source.Sandbox) error {
	file, err := config.Load(s.Path)
	if err != nil {
		return err
	}
	if file.Run == nil && file.URL == "" || slices.Contains(file.Manifests, "-") {
		return fmt.Errorf(`%s: want "url" or "run", and manifests in files`, s.Path)
	}
	s.webhook = undertest.NewWebhook()
	s.webhook.Config, s.webhook.OmitsTokens = file, true
	if err := s.webhook.Load(sandbox, nil); err != nil {
		return err
	}
	for _, o := range s.webhook.Manifests.Installed {
		if o.IsCRD() {
			m := &manifest.Object{Unstructured: o.Unstructured, Position: tree.Position{File: s.Path}}
			s.manifests = append(s.manifests, m)
		}
	}
	for _, written := range s.webhook.Written {
		s.samples = append(s.samples, &check.Sample{Object: written.Object, Position: written.Position})
	}
	for _, ofCases := range samples.Sets(s.webhook.Tables.Tables) {
		s.samples = append(s.samples, ofCases.Portable()...)
	}
	return nil
}

// borrow adds the CRDs that only the other side has, without their validation rules. It returns
// their number.
func (s *Side) borrow(other *Side) (count int) {
	for _, m := range other.manifests {
		isSame := func(own *manifest.Object) bool { return own.IsCRD() && own.GetName() == m.GetName() }
		if !m.IsCRD() || slices.ContainsFunc(s.manifests, isSame) {
			continue
		}
		plain := server.WithoutConversion(m)
		plain = plain.WithFields(withoutRules(plain.Object).(edit.Object))
		s.manifests, count = append(s.manifests, plain), count+1
		if s.webhook != nil {
			set := s.webhook.Manifests
			set.CRDs = append(set.CRDs, rules.CRDOf(plain))
			set.Installed = slices.Insert(set.Installed, 0, manifest.Object{
				Unstructured: &unstructured.Unstructured{Object: plain.Object}, Position: m.Position,
			})
		}
	}
	return count
}

func withoutRules(value any) any {
	switch value := value.(type) {
	case edit.Object:
		fields := edit.Object{}
		for name, field := range value {
			if name != "x-kubernetes-validations" {
				fields[name] = withoutRules(field)
			}
		}
		return fields
	case []any:
		items := []any{}
		for _, item := range value {
			items = append(items, withoutRules(item))
		}
		return items
	}
	return value
}

// start starts the API server, and the webhook if the side is one. Call stop in any case.
func (s *Side) start(ctx context.Context, options target.Options) (err error) {
	s.server.Options, s.observed = options, map[check.Expression][]observation{}
	if s.webhook == nil {
		s.manifests = tables.Complete(s.manifests)
		s.policies, err = s.server.Start(ctx, s.manifests, s.tested)
		return err
	}
	if err := s.webhook.Start(ctx, options); err != nil {
		return err
	}
	if s.webhook.StartError != nil {
		return fmt.Errorf("%s: the webhook does not start: %w", s.Path, s.webhook.StartError)
	}
	return nil
}

// info describes the API server.
func (s *Side) info() reports.TargetInfo {
	if s.webhook != nil {
		return s.webhook.Target
	}
	return s.server.Target.Info()
}

func (s *Side) stop() error {
	if s.webhook == nil {
		return s.server.Stop()
	}
	return s.webhook.Close()
}

// matches reports whether the rules of the side name a resource, with one of the operations.
func (s *Side) matches(object check.Object, operations ...operation) bool {
	r := s.rules().ResourceOf(object)
	return r != nil && s.rules().Matches(r, "", operations...)
}
