// Package installer installs the policies and the CRDs of a table in an API server.
package installer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/webhookserver"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rules"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// Installer owns an API server on which cases run one after the other. The cases share the CRDs
// and, on fakeapi, the policies, which are slow to compile. A policy has no effect until a case
// creates its binding.
type Installer struct {
	Options target.Options

	// Target and Runner are set by Install.
	Target target.Target
	Runner *runner.UserTables

	webhooks  *webhookserver.Pool // nil if no case needs webhook servers
	manifests []*manifest.Object  // passed to the last call of Install
	paths     []string            // the URL paths of the installed objects
}

// IsShared reports whether cases may share a manifest.
func IsShared(m *manifest.Object) bool { return m.IsCRD() || m.IsPolicy() }

// installs reports whether Install creates a manifest once for all cases. On a real API server,
// each case creates the policies itself, after their params, because only in that order can the
// runner find out when both are in effect.
func (s *Installer) installs(m *manifest.Object) bool {
	return m.IsCRD() || (m.IsPolicy() && s.Options.Name == target.FakeAPI)
}

// Install replaces the installed policies and CRDs with those in manifests. The error contains a
// *manifest.InvalidError for each manifest that the API server rejects. On fakeapi, Install starts
// a new server, so no objects of earlier cases remain.
func (s *Installer) Install(ctx context.Context, manifests []*manifest.Object) (err error) {
	if s.Options.Name == target.FakeAPI {
		err = s.Stop()
	} else if s.Target != nil {
		err = errors.Join(s.Runner.Remove(ctx, s.paths), s.Runner.WaitUntilGone(ctx, s.paths))
	}
	if err == nil && s.Target == nil {
		err = s.open(ctx)
	}
	if err != nil {
		return err
	}
	r, err := runner.New(s.Target, s.webhooks)
	if err != nil {
		return err
	}
	s.Runner = &runner.UserTables{Runner: r, User: &client.User{Username: format.DefaultUser}}
	if err := s.Runner.GrantAll(ctx, rbacv1.Subject{Kind: rbacv1.UserKind, Name: format.DefaultUser}); err != nil {
		return err
	}
	var shared []*manifest.Object
	for _, m := range manifests {
		if s.installs(m) {
			shared = append(shared, WithoutConversion(m))
		}
	}
	s.manifests = manifests
	s.paths, err = s.Runner.Install(ctx, shared)
	return err
}

// Has reports whether these manifests are installed, and no case has changed an object that later
// cases use.
func (s *Installer) Has(manifests []*manifest.Object) bool {
	return s.Runner != nil && !s.Runner.HasChangedOthers() && slices.Equal(s.manifests, manifests)
}

// Validate returns a *manifest.InvalidError if the API server rejects a policy or a CRD in a dry run.
func (s *Installer) Validate(ctx context.Context, m *manifest.Object) error {
	c, err := client.New(s.Target.RESTConfig())
	if err != nil {
		return err
	}
	defer c.Close()
	resource, err := c.ResourceOf(ctx, m.GroupVersionKind())
	if _, isUnserved := errors.AsType[*client.NotServedError](err); isUnserved {
		return runner.Rejection(m, reports.Failure{Message: err.Error()})
	} else if err != nil {
		return err
	}
	body, _ := json.Marshal(WithoutConversion(m).Object) // no error for decoded JSON
	response, err := c.Do(ctx, &client.Request{
		Method: http.MethodPost, Path: resource.Path("", "", ""), ContentType: "application/json", Body: body,
		Query: url.Values{"dryRun": {metav1.DryRunAll}, "fieldValidation": {metav1.FieldValidationStrict}},
	})
	if err != nil || response.Succeeded() || response.Code == http.StatusConflict {
		return err
	}
	return runner.Rejection(m, runner.Rejected(m, response))
}

// open starts an API server that connects only to the webhook servers of cases.
func (s *Installer) open(ctx context.Context) (err error) {
	options := s.Options
	options.Isolated = true
	// This mounts the token also in containers that a policy adds.
	options.AssumeServiceAccounts = options.Name == target.FakeAPI
	if options.Needs.Has(format.NeedHooks) {
		if s.webhooks, err = webhookserver.NewPool("127.0.0.1"); err != nil {
			return err
		}
		if options.Reachable, err = s.webhooks.Addresses(); err != nil {
			return err
		}
	}
	s.Target, err = target.Open(ctx, options)
	return err
}

// Omits reports whether a manifest is left out when a case runs. This applies to webhook
// configurations on a real API server, which, unlike fakeapi, cannot skip an unreachable webhook.
func (s *Installer) Omits(m *manifest.Object) bool {
	return m.IsWebhookConfiguration() && s.Options.Name != target.FakeAPI
}

// Run runs a case, and waits until its objects are gone and no longer in effect.
func (s *Installer) Run(ctx context.Context, c *format.LoadedCase) (reports.Case, error) {
	own := *c
	own.Manifests = slices.DeleteFunc(slices.Clone(c.Manifests), s.installs)
	own.Manifests = slices.DeleteFunc(own.Manifests, s.Omits)
	var left []string // the URL paths of the case's remaining objects; the last is its namespace
	s.Runner.OnLeftovers = func(_ string, all []string) { left = all }
	result := s.Runner.Run(ctx, &own)
	ctx = context.WithoutCancel(ctx)
	err := s.Runner.WaitUntilGone(ctx, left[:max(0, len(left)-1)])
	isConfiguration := func(path string) bool {
		return strings.HasPrefix(path, "/apis/"+admissionregistrationv1.GroupName+"/")
	}
	if slices.ContainsFunc(left, isConfiguration) {
		err = errors.Join(err, s.Runner.WaitForConfigurations(ctx))
	}
	if err != nil {
		return result, fmt.Errorf("delete the objects of %s: %w", c.ID, err)
	}
	return result, nil
}

// Stop stops the API server and the webhook servers, if they run.
func (s *Installer) Stop() (err error) {
	if s.Target != nil {
		err = s.Target.Stop()
	}
	if s.webhooks != nil {
		err = errors.Join(err, s.webhooks.Close())
	}
	*s = Installer{Options: s.Options}
	return err
}

// HasConversionWebhook reports whether a manifest is a CRD with a conversion webhook. Install
// removes that webhook; see WithoutConversion.
func HasConversionWebhook(m *manifest.Object) bool {
	return m.IsCRD() && edit.Path{"spec", "conversion", "strategy"}.Get(m.Object) == "Webhook"
}

// WithoutConversion returns a CRD that needs no conversion webhook. Its objects are stored in an
// additional version that keeps all fields, so they can be read back in the version in which they were written.
func WithoutConversion(m *manifest.Object) *manifest.Object {
	if !HasConversionWebhook(m) {
		return m
	}
	path := edit.Path{"spec", "versions"}
	edits := edit.Edits{{Op: edit.Remove, Path: edit.Path{"spec", "conversion"}}}
	for i := range rules.CRDOf(m).Spec.Versions {
		edits = append(edits, edit.Edit{Op: edit.Set, Path: path.Child(edit.Index(i), "storage"), Value: false})
	}
	anything := edit.Object{"type": "object", "x-kubernetes-preserve-unknown-fields": true}
	edits = append(edits, edit.Edit{Op: edit.Append, Path: path, Value: edit.Object{
		"name": "unconverted", "served": false, "storage": true, "schema": edit.Object{"openAPIV3Schema": anything},
	}})
	return m.WithFields(edits.Apply(m.Object))
}
