package undertest

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	authorizationv1 "k8s.io/api/authorization/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apiserver/pkg/authentication/serviceaccount"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
)

// This file has the users who make requests, and their permissions.

// setupUser returns the user that prepares the API server for steps. No webhook is called for it.
func setupUser() check.User {
	return check.User{Username: "gatehouse-setup", Groups: []string{"system:masters"}}
}

// privilegedGroup gives the configured user its permissions, if a binding for its name would also apply to others.
const privilegedGroup = "gatehouse:all-permissions"

// defaultUser returns the user of the requests that name none, and the subject that must get all permissions.
func (o *Options) defaultUser() (*check.User, rbacv1.Subject) {
	written := cmp.Or(o.Config.User, &config.User{Name: format.DefaultUser})
	user := &check.User{Username: written.Name, UID: written.UID, Groups: written.Groups, Extra: written.Extra}
	namespace, _, err := serviceaccount.SplitUsername(user.Username)
	isAccount := err == nil // it can be that of the webhook, or of a controller in a check
	if isAccount && len(user.Groups) == 0 {
		user.Groups = serviceaccount.MakeGroupNames(namespace)
	}
	if isAccount || o.isLimited(user.Username) {
		user.Groups = append(slices.Clone(user.Groups), privilegedGroup)
		return user, rbacv1.Subject{Kind: rbacv1.GroupKind, Name: privilegedGroup}
	}
	return user, rbacv1.Subject{Kind: rbacv1.UserKind, Name: user.Username}
}

// isLimited reports whether a check or a case has a user with this name and only some permissions.
func (o *Options) isLimited(name string) bool {
	for _, c := range o.Tables.Cases {
		for _, step := range c.KnownSteps() {
			if step.User != nil && step.User.Name == name && step.User.Allow != nil {
				return true
			}
		}
	}
	return name == check.PlainUser
}

// account returns the ServiceAccount of the program.
func (o *Options) account() Object {
	account := o.Manifests.WebhookAccount()
	metadata := Object{"name": account.Name, "namespace": account.Namespace}
	return Object{"apiVersion": "v1", "kind": "ServiceAccount", "metadata": metadata}
}

// MayChange reports whether the service account of the program may update or patch an object.
func (p *Program) MayChange(ctx context.Context, object Object, subresource string) bool {
	return p.hasAnyVerb(ctx, object, subresource, "update", "patch")
}

// mayWriteWebhooks reports whether the service account of the program may add, change or delete a webhook.
func (p *Program) mayWriteWebhooks(ctx context.Context) bool {
	objects := []Object{newConfiguration("", true), newConfiguration("", false)}
	for _, h := range p.options.Manifests.AllWebhooks() {
		object := newConfiguration(h.Configuration, h.Mutating)
		if h.IsConversion {
			object["apiVersion"], object["kind"] = "apiextensions.k8s.io/v1", "CustomResourceDefinition"
		}
		objects = append(objects, object)
	}
	return slices.ContainsFunc(objects, func(object Object) bool {
		return p.hasAnyVerb(ctx, object, "", "create", "update", "patch", "delete")
	})
}

func (p *Program) hasAnyVerb(ctx context.Context, object Object, subresource string, verbs ...string) bool {
	r := p.api.ResourceOf(object)
	namespace, _ := get(object, "metadata", "namespace").(string)
	return slices.ContainsFunc(verbs, func(verb string) bool {
		isAllowed, err := p.api.allows(ctx, p.options.Manifests.WebhookAccount(), authorizationv1.ResourceAttributes{
			Verb: verb, Group: r.Group, Resource: r.Resource, Subresource: subresource,
			Namespace: namespace, Name: nameOf(object),
		})
		return isAllowed || err != nil
	})
}

// allows reports whether a service account may make a request.
func (a *api) allows(
	ctx context.Context, account manifests.Account, request authorizationv1.ResourceAttributes,
) (bool, error) {
	const path = "/apis/authorization.k8s.io/v1/subjectaccessreviews"
	user := workloads.Account(account.Namespace, account.Name)
	spec := Object{
		"user": user.Username, "groups": append(user.Groups, "system:authenticated"), "resourceAttributes": request,
	}
	answer := a.prepare(ctx, http.MethodPost, path, Object{"spec": spec})
	return get(answer.Fields(), "status", "allowed") == true, answer.Err()
}
