// Package permissions asks an API server what the RBAC subjects in manifests may do, as kubectl
// auth can-i --list does. A "review" is a SelfSubjectRulesReview that impersonates a subject. Call
// [NewReviewer] before the manifests are installed, and [Reviewer.Review] afterward.
package permissions

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apiserver/pkg/authentication/user"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/apiclient"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
)

// Access is what one subject may do.
type Access struct {
	Subject Subject
	// Rules are the effective RBAC rules by namespace, without those that each authenticated user
	// had before the installation. The key "" has those for the whole cluster.
	Rules map[string][]rbacv1.PolicyRule
	// Sensitive describes the sensitive permissions, such as "read Secrets in all namespaces", the
	// most powerful first. An empty list does not prove that the subject is harmless.
	Sensitive []string
	// Bindings describes the bindings that grant the RBAC rules.
	Bindings []string
	// Incomplete lists the reasons why the subject may have more permissions in a real cluster.
	Incomplete []string
}

// addIncomplete adds a reason to Incomplete, unless it is nil or already listed.
func (a *Access) addIncomplete(reason error) {
	if reason != nil && !slices.Contains(a.Incomplete, reason.Error()) {
		a.Incomplete = append(a.Incomplete, reason.Error())
	}
}

// Reviewer finds the permissions that an installation grants. It remembers the permissions that all
// users had before, to leave them out.
type Reviewer struct {
	api       *apiclient.Client
	project   *project.Project
	resources resources
	// defaults are the RBAC rules that each authenticated user had before the installation.
	defaults []rbacv1.PolicyRule
	// bytes is the size of all SelfSubjectRulesReviews so far; see maxBytes.
	bytes int
}

// maxBytes limits the total size of all SelfSubjectRulesReviews, because small manifests can bind a
// large role to many subjects in many namespaces. Each review counts as the size of its RBAC rules
// plus bytesOfReview.
const maxBytes, bytesOfReview = 4 << 20, 2 << 10

var (
	errTooLarge = errors.New("the manifests have too many subjects and RBAC rules to review all")
	errBorrowed = errors.New("the manifests do not create the service account, so it may have other bindings")
)

// noNamespace is the namespace with which a SelfSubjectRulesReview returns only cluster-wide
// permissions. The name is invalid, so no RoleBinding can exist in it.
const noNamespace = "(none)"

// NewReviewer returns a reviewer for manifests that are not installed yet. The client must have
// discovered the built-in resources.
func NewReviewer(ctx context.Context, api *apiclient.Client, p *project.Project) (*Reviewer, error) {
	r := &Reviewer{api: api, project: p, resources: newResources(api.Resources(), p.Manifests.CRDs)}
	anybody := Subject{Kind: rbacv1.GroupKind, Name: user.AllAuthenticated}
	var err error
	if r.defaults, err = r.rules(ctx, anybody.user(), noNamespace); err != nil {
		return nil, fmt.Errorf("review the default permissions: %w", err)
	}
	return r, nil
}

// Review returns the access of each service account that the manifests use and of each subject of
// their bindings, and what they add to the default ClusterRoles. A review that fails is not an
// error; see Access.Incomplete.
func (r *Reviewer) Review(ctx context.Context) ([]Access, error) {
	written, err := writtenObjects(r.project.Manifests)
	if err != nil {
		return nil, err
	}
	stored, err := storedObjects(ctx, r.api)
	if err != nil {
		return nil, err
	}
	subjects, borrowed := serviceAccounts(r.project.Manifests)
	for _, o := range written {
		subjects = append(subjects, o.subjects()...)
	}
	var all []Access
	conflict, reviewed := stored.conflict(written), sets.New[Subject]()
	for _, subject := range subjects {
		if reviewed.Has(subject) {
			continue
		}
		reviewed.Insert(subject)
		access, err := r.accessOf(ctx, subject, stored)
		access.addIncomplete(err)
		access.addIncomplete(conflict)
		if borrowed.Has(subject) {
			access.addIncomplete(errBorrowed)
		}
		all = append(all, access)
	}
	all = append(all, r.extensions(written)...)
	for i := range all {
		all[i].Sensitive = r.resources.sensitive(all[i].Rules)
	}
	return all, ctx.Err()
}

// serviceAccounts returns the service accounts whose tokens the manifests put into pods or Secrets.
// borrowed holds those that the manifests use but do not create, other than "default".
func serviceAccounts(set *installation.Installation) (all []Subject, borrowed sets.Set[Subject]) {
	borrowed = sets.New[Subject]()
	add := func(a installation.ServiceAccount) {
		all = append(all, ServiceAccount(a))
		if a.Name != "default" && !slices.Contains(set.ServiceAccounts, a) {
			borrowed.Insert(ServiceAccount(a))
		}
	}
	for _, w := range set.Workloads {
		add(w.ServiceAccount())
	}
	for _, s := range set.Secrets {
		if s.Type == corev1.SecretTypeServiceAccountToken {
			name := s.Annotations[corev1.ServiceAccountNameKey]
			add(installation.ServiceAccount{Namespace: s.Namespace, Name: name})
		}
	}
	return all, borrowed
}

// extensions returns the RBAC rules that ClusterRoles in the manifests aggregate into the default
// ClusterRoles view, edit and admin. Who is bound to these depends on the cluster, so there is no
// subject to review.
func (r *Reviewer) extensions(written []*object) (all []Access) {
	var rules []rbacv1.PolicyRule
	for _, name := range []string{"view", "edit", "admin"} { // each includes those before it
		for _, o := range written {
			if o.Kind == "ClusterRole" && o.Labels[rbacv1.GroupName+"/aggregate-to-"+name] == "true" {
				rules = append(rules, o.Rules...)
			}
		}
		if len(rules) > 0 {
			added, err := r.normalize(rules)
			access := Access{
				Subject:  Subject{Kind: "added to the ClusterRole", Name: name},
				Rules:    map[string][]rbacv1.PolicyRule{"": subtract(added, nil)},
				Bindings: []string{"those of your cluster; the RBAC rules are shown as if bound cluster-wide"},
			}
			access.addIncomplete(err)
			all = append(all, access)
		}
	}
	return all
}

// accessOf returns the permissions of a subject: cluster-wide, and in each namespace in which it
// has a binding. With an error, it returns the permissions found so far.
func (r *Reviewer) accessOf(ctx context.Context, subject Subject, stored objects) (Access, error) {
	access := Access{Subject: subject, Rules: map[string][]rbacv1.PolicyRule{}}
	if r.bytes > maxBytes {
		return access, errTooLarge
	}
	if strings.TrimSpace(subject.Name) != subject.Name { // HTTP would trim the header
		return access, errors.New("a name that begins or ends with a space cannot be impersonated")
	}
	namespaces := sets.New[string]()
	for _, binding := range stored.bindingsOf(subject) {
		namespaces.Insert(binding.Namespace)
		access.Bindings = append(access.Bindings, stored.describeBinding(binding))
		access.addIncomplete(stored.roleProblem(binding))
	}
	everywhere, err := r.rules(ctx, subject.user(), noNamespace)
	if err != nil {
		return access, err
	}
	access.Rules[""] = subtract(everywhere, r.defaults)
	for _, namespace := range sets.List(namespaces.Delete("")) {
		rules, err := r.rules(ctx, subject.user(), namespace)
		if err != nil {
			return access, err
		}
		access.Rules[namespace] = r.resources.inNamespace(subtract(rules, everywhere))
	}
	return access, nil
}

// rules returns the RBAC rules of a user in a namespace, from a SelfSubjectRulesReview.
func (r *Reviewer) rules(ctx context.Context, as check.User, namespace string) ([]rbacv1.PolicyRule, error) {
	const path = "/apis/authorization.k8s.io/v1/selfsubjectrulesreviews"
	var review authorizationv1.SelfSubjectRulesReview
	review.Spec.Namespace = namespace
	response := r.api.Send(ctx, apiclient.NewRequest(as, http.MethodPost, path, review))
	r.bytes += bytesOfReview
	if err := response.Err(); err != nil {
		return nil, fmt.Errorf("the rules review failed: %w", err)
	}
	if err := json.Unmarshal(response.Body, &review); err != nil {
		return nil, fmt.Errorf("decode the rules review: %w", err)
	}
	if review.Status.Incomplete { // RBAC does not set it for a missing role; see roleProblem
		return nil, fmt.Errorf("the API server cannot list all RBAC rules: %s", review.Status.EvaluationError)
	}
	var rules []rbacv1.PolicyRule
	for _, rule := range review.Status.ResourceRules {
		rules = append(rules, rbacv1.PolicyRule{
			Verbs: rule.Verbs, APIGroups: rule.APIGroups, Resources: rule.Resources, ResourceNames: rule.ResourceNames,
		})
	}
	for _, rule := range review.Status.NonResourceRules {
		rules = append(rules, rbacv1.PolicyRule{Verbs: rule.Verbs, NonResourceURLs: rule.NonResourceURLs})
	}
	return r.normalize(rules)
}

// normalize returns the same RBAC rules with at most one API group each, and with redacted names.
func (r *Reviewer) normalize(rules []rbacv1.PolicyRule) (normal []rbacv1.PolicyRule, _ error) {
	for _, rule := range rules {
		r.bytes += max(len(rule.APIGroups), 1) * rule.Size()
		if r.bytes > maxBytes {
			return nil, errTooLarge
		}
		rule.ResourceNames = slices.Clone(rule.ResourceNames)
		for i, name := range rule.ResourceNames {
			rule.ResourceNames[i] = r.project.Redactor().ServerText(name)
		}
		if len(rule.APIGroups) == 0 {
			normal = append(normal, rule)
		}
		for _, group := range rule.APIGroups {
			rule.APIGroups = []string{group}
			normal = append(normal, rule)
		}
	}
	return normal, nil
}

// subtract returns the distinct RBAC rules that occur more often in all than in known, sorted. It
// compares counts, so that a known RBAC rule is still returned if another binding grants it again.
func subtract(all, known []rbacv1.PolicyRule) (rest []rbacv1.PolicyRule) {
	keyOf := func(r rbacv1.PolicyRule) string {
		return fmt.Sprintf("%q", [][]string{r.APIGroups, r.Resources, r.ResourceNames, r.NonResourceURLs, r.Verbs})
	}
	counts, byKey := map[string]int{}, map[string]rbacv1.PolicyRule{}
	for _, rule := range all {
		key := keyOf(rule)
		byKey[key] = rule
		counts[key]++
	}
	for _, rule := range known {
		counts[keyOf(rule)]--
	}
	for _, key := range slices.Sorted(maps.Keys(byKey)) {
		if counts[key] > 0 {
			rest = append(rest, byKey[key])
		}
	}
	return rest
}
