package permissions

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/authentication/serviceaccount"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/client-go/tools/cache"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/apiclient"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// Subject is an RBAC subject: a ServiceAccount, a User or a Group. It can also stand for everyone
// who is bound to a default ClusterRole, such as edit. Only a service account has a namespace.
type Subject struct{ Kind, Namespace, Name string }

// ServiceAccount returns the subject for a service account.
func ServiceAccount(a installation.ServiceAccount) Subject {
	return Subject{rbacv1.ServiceAccountKind, a.Namespace, a.Name}
}

// String returns NAMESPACE/NAME for a service account, and the kind and the name for the others.
func (s Subject) String() string {
	if s.Kind == rbacv1.ServiceAccountKind {
		return s.Namespace + "/" + s.Name
	}
	return s.Kind + " " + s.Name
}

// user returns the user to impersonate for a subject. It is always in the group
// system:authenticated, which has the permission to create a SelfSubjectRulesReview.
func (s Subject) user() check.User {
	u := check.User{Username: s.Name, Groups: []string{user.AllAuthenticated}}
	switch s.Kind {
	case rbacv1.ServiceAccountKind:
		u.Username = serviceaccount.MakeUsername(s.Namespace, s.Name)
		u.Groups = append(u.Groups, serviceaccount.MakeGroupNames(s.Namespace)...)
	case rbacv1.GroupKind:
		u.Username = "gatehouse-group-member"
		u.Groups = append(u.Groups, s.Name)
	}
	return u
}

// object is a Role, a ClusterRole, or a binding of either kind.
type object struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`

	Rules           []rbacv1.PolicyRule     `json:"rules"`
	AggregationRule *rbacv1.AggregationRule `json:"aggregationRule"`
	Subjects        []rbacv1.Subject        `json:"subjects"`
	RoleRef         rbacv1.RoleRef          `json:"roleRef"`
}

// title returns a unique name of an object, such as "Role shop/reader".
func title(kind, namespace, name string) string {
	if strings.HasPrefix(kind, "Cluster") {
		namespace = ""
	}
	return kind + " " + cache.NewObjectName(namespace, name).String()
}

func (o *object) title() string { return title(o.Kind, o.Namespace, o.Name) }

// role returns the title of the role of a binding.
func (o *object) role() string { return title(o.RoleRef.Kind, o.Namespace, o.RoleRef.Name) }

// subjects returns the subjects of a binding. A User named system:serviceaccount:NAMESPACE:NAME is
// returned as that ServiceAccount.
func (o *object) subjects() (all []Subject) {
	for _, s := range o.Subjects {
		switch namespace, name, err := serviceaccount.SplitUsername(s.Name); {
		case s.Kind == rbacv1.ServiceAccountKind:
			all = append(all, Subject{s.Kind, cmp.Or(s.Namespace, o.Namespace), s.Name})
		case s.Kind == rbacv1.UserKind && err == nil:
			all = append(all, Subject{rbacv1.ServiceAccountKind, namespace, name})
		default:
			all = append(all, Subject{Kind: s.Kind, Name: s.Name})
		}
	}
	return all
}

// writtenObjects returns the roles and the bindings in some manifests.
func writtenObjects(set *installation.Installation) (all []*object, _ error) {
	for _, m := range set.Installed {
		if m.GroupVersionKind().Group != rbacv1.GroupName {
			continue
		}
		o := &object{}
		if err := manifest.Decode(m.Object, o); err != nil {
			return nil, installation.Invalid(m, err)
		}
		o.Namespace = set.NamespaceOf(m)
		all = append(all, o)
	}
	return all, nil
}

// objects holds roles and bindings by their titles, such as "Role shop/reader".
type objects map[string]*object

// storedObjects returns all roles and bindings of an API server, once they are in effect.
func storedObjects(ctx context.Context, api *apiclient.Client) (objects, error) {
	err := api.Unobserved().WaitUntilEffective(ctx, rbacv1.Resource("roles"), rbacv1.Resource("clusterroles"))
	if err != nil {
		return nil, err
	}
	all := objects{}
	for _, kind := range []string{"Role", "ClusterRole", "RoleBinding", "ClusterRoleBinding"} {
		resource := strings.ToLower(kind) + "s"
		items, err := api.List(ctx, "/apis/"+rbacv1.SchemeGroupVersion.String()+"/"+resource)
		if err != nil {
			return nil, fmt.Errorf("list %s: %w", resource, err)
		}
		for _, item := range items {
			o := &object{}
			if err := runtime.DefaultUnstructuredConverter.FromUnstructured(item, o); err != nil {
				return nil, fmt.Errorf("decode %s: %w", resource, err)
			}
			o.Kind = kind
			all[o.title()] = o
		}
	}
	return all, nil
}

// bindingsOf returns the bindings for a subject and for its groups, sorted.
func (all objects) bindingsOf(subject Subject) (bindings []*object) {
	groups := subject.user().Groups
	applies := func(s Subject) bool {
		return s == subject || (s.Kind == rbacv1.GroupKind && slices.Contains(groups, s.Name))
	}
	for _, o := range all {
		if slices.ContainsFunc(o.subjects(), applies) {
			bindings = append(bindings, o)
		}
	}
	slices.SortFunc(bindings, func(a, b *object) int { return cmp.Compare(a.title(), b.title()) })
	return bindings
}

func (all objects) describeBinding(binding *object) string {
	text := binding.title() + ": " + binding.role()
	if role := all[binding.role()]; role != nil && role.AggregationRule != nil {
		text += ", to which other ClusterRoles of a cluster can add RBAC rules"
	}
	return text
}

// roleProblem returns an error if the RBAC rules that a binding grants are unknown: its role does
// not exist, or is an aggregated ClusterRole that is still empty.
func (all objects) roleProblem(binding *object) error {
	switch role := all[binding.role()]; {
	case role == nil:
		return fmt.Errorf("the bound %s does not exist", binding.role())
	case role.AggregationRule != nil && len(role.Rules) == 0: // envtest has no controllers by default
		return fmt.Errorf("this API server aggregated no RBAC rules into the %s", binding.role())
	}
	return nil
}

// conflict returns an error if roles or bindings in the manifests (written) are not in effect,
// because different objects with the same names were stored first.
func (all objects) conflict(written []*object) error {
	const maxNames = 3
	var titles []string
	for _, o := range written {
		if stored := all[o.title()]; stored != nil && !o.grantsSame(stored) {
			titles = append(titles, o.title())
		}
	}
	if len(titles) == 0 {
		return nil
	}
	return fmt.Errorf("the manifests redefine %s; only the first definition was reviewed",
		reports.Some(titles, maxNames))
}

func (o *object) grantsSame(stored *object) bool {
	if o.AggregationRule != nil { // a controller writes the rules
		return equality.Semantic.DeepEqual(o.AggregationRule, stored.AggregationRule)
	}
	return equality.Semantic.DeepEqual(o.Rules, stored.Rules) && o.RoleRef.Kind == stored.RoleRef.Kind &&
		o.RoleRef.Name == stored.RoleRef.Name && slices.Equal(o.subjects(), stored.subjects())
}
