package project

import (
	"cmp"
	"slices"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apiserver/pkg/authentication/serviceaccount"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
)

// privilegedGroup is a group with all permissions. The default user is added to it if a binding for
// the user's name would also affect requests that must have limited permissions, such as those of
// the webhook's service account.
const privilegedGroup = "gatehouse:all-permissions"

// DefaultUser returns the user for requests that specify no user, and the RBAC subject to bind so
// that this user has all permissions.
func (p *Project) DefaultUser() (*check.User, rbacv1.Subject) {
	written := cmp.Or(p.Config.User, &config.User{Name: format.DefaultUser})
	user := &check.User{Username: written.Name, UID: written.UID, Groups: written.Groups, Extra: written.Extra}
	namespace, _, err := serviceaccount.SplitUsername(user.Username)
	isServiceAccount := err == nil // the webhook or a check may use the same service account
	if isServiceAccount && len(user.Groups) == 0 {
		user.Groups = serviceaccount.MakeGroupNames(namespace)
	}
	if isServiceAccount || p.isLimited(user.Username) {
		user.Groups = append(slices.Clone(user.Groups), privilegedGroup)
		return user, rbacv1.Subject{Kind: rbacv1.GroupKind, Name: privilegedGroup}
	}
	return user, rbacv1.Subject{Kind: rbacv1.UserKind, Name: user.Username}
}

// isLimited reports whether a check or a case relies on the user with this name having limited
// permissions.
func (p *Project) isLimited(name string) bool {
	for _, c := range p.Tables.Cases {
		for _, step := range c.KnownSteps() {
			if step.User != nil && step.User.Name == name && step.User.Allow != nil {
				return true
			}
		}
	}
	return name == check.PlainUser
}

// ServiceAccount returns the ServiceAccount of the program.
func (p *Project) ServiceAccount() Object {
	serviceAccount := p.Manifests.WebhookServiceAccount()
	metadata := Object{"name": serviceAccount.Name, "namespace": serviceAccount.Namespace}
	return Object{"apiVersion": "v1", "kind": "ServiceAccount", "metadata": metadata}
}
