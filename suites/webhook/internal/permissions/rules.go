package permissions

import (
	"maps"
	"path"
	"slices"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/component-helpers/auth/rbac/validation"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// permission is a named ability, such as "read Secrets". A subject has it if it may use any of the
// verbs on any of the resources. Both lists are separated by spaces, and a resource has the form
// NAME[/SUBRESOURCE][.GROUP].
type permission struct{ name, verbs, resources string }

const (
	read  = "get list watch"
	write = "create update patch delete deletecollection"

	clusterRoles          = "clusterroles." + rbacv1.GroupName
	webhookConfigurations = "mutatingwebhookconfigurations.admissionregistration.k8s.io " +
		"validatingwebhookconfigurations.admissionregistration.k8s.io"
)

func everything() permission { return permission{"do everything", "*", "*.*"} }

// sensitivePermissions follows https://kubernetes.io/docs/concepts/security/rbac-good-practices/. A
// terminal shows only the first few that a subject has.
func sensitivePermissions() []permission {
	const workloads = "pods replicationcontrollers deployments.apps replicasets.apps statefulsets.apps " +
		"daemonsets.apps jobs.batch cronjobs.batch"
	return []permission{
		everything(),
		{"write all resources", write, "*.*"},
		{"read all resources", read, "*.*"},
		{"read Secrets", read, "secrets"},
		{"write Secrets", write, "secrets"},
		{"impersonate users or groups", "impersonate", "users groups"},
		{"escalate ClusterRoles", "escalate", clusterRoles},
		{"bind ClusterRoles", "bind", clusterRoles},
		{"write webhook configurations", write, webhookConfigurations},
		{"exec into or attach to pods", "get create", "pods/exec pods/attach"},
		{"add ephemeral containers to pods", "update patch", "pods/ephemeralcontainers"},
		{"use the kubelet API (nodes/proxy)", "get create", "nodes/proxy"},
		{"create or change workloads", "create update patch", workloads},
		{"request service account tokens", "create", "serviceaccounts/token"},
		{"impersonate service accounts", "impersonate", "serviceaccounts"},
		{"escalate or bind Roles", "escalate bind", "roles." + rbacv1.GroupName},
		{"create PersistentVolumes", "create", "persistentvolumes"},
		{"approve certificate requests", "update patch", "certificatesigningrequests/approval.certificates.k8s.io"},
		{"change namespace labels", "update patch", "namespaces"},
	}
}

// grant says for which objects RBAC rules grant a permission: for all, or only for some
// resourceNames.
type grant struct {
	isForAll bool
	names    sets.Set[string]
}

func (g grant) exists() bool { return g.isForAll || g.names.Len() > 0 }

// suffix returns the end of a permission's description, such as " (only a, b)", or "" if the grant
// is for all objects.
func (g grant) suffix() string {
	if g.isForAll {
		return ""
	}
	return " (only " + strings.Join(sets.List(g.names), ", ") + ")"
}

// grantIn returns the objects for which RBAC rules allow any of p's verbs on any of p's resources.
func (p permission) grantIn(rules ...rbacv1.PolicyRule) grant {
	g := grant{names: sets.New[string]()}
	for text := range strings.FieldsSeq(p.resources) {
		resource := schema.ParseGroupResource(text)
		wanted := rbacv1.PolicyRule{
			Verbs: strings.Fields(p.verbs), APIGroups: []string{resource.Group}, Resources: []string{resource.Resource},
		}
		for _, rule := range rules {
			names := rule.ResourceNames
			rule.ResourceNames = nil
			_, uncovered := validation.Covers([]rbacv1.PolicyRule{rule}, []rbacv1.PolicyRule{wanted})
			if len(uncovered) < len(wanted.Verbs) {
				// List, watch and create requests are authorized with the name "". So "" in
				// resourceNames allows them for all objects.
				g.isForAll = g.isForAll || len(names) == 0 || slices.Contains(names, "")
				g.names.Insert(names...)
			}
		}
	}
	return g
}

// MayRegisterWebhooks reports whether the subject may create or change a webhook configuration.
func (a Access) MayRegisterWebhooks() bool {
	return permission{verbs: "create update patch", resources: webhookConfigurations}.grantIn(a.Rules[""]...).exists()
}

// resources knows which resources are built in and which are cluster-scoped. RBAC rules do not say
// that.
type resources struct {
	builtin       []*check.Resource
	clusterScoped sets.Set[schema.GroupResource]
}

func newResources(builtin []*check.Resource, crds []*apiextensionsv1.CustomResourceDefinition) resources {
	r := resources{builtin: builtin, clusterScoped: sets.New(
		schema.GroupResource{Resource: "users"}, schema.GroupResource{Resource: "groups"}, // only for impersonation
	)}
	for _, resource := range builtin {
		if !resource.IsNamespaced {
			r.clusterScoped.Insert(resource.GroupResource())
		}
	}
	for _, crd := range crds {
		if crd.Spec.Scope == apiextensionsv1.ClusterScoped {
			r.clusterScoped.Insert(schema.ParseGroupResource(crd.Name))
		}
	}
	return r
}

// isNamespaced reports whether a request with a verb can be authorized in a namespace, so that a
// RoleBinding can allow it. The resource may have a subresource.
func (r resources) isNamespaced(verb string, resource schema.GroupResource) bool {
	resource.Resource, _, _ = strings.Cut(resource.Resource, "/")
	switch {
	case !r.clusterScoped.Has(resource):
		return true
	case resource.String() == "namespaces": // a request for a namespace is authorized in that namespace
		return !slices.Contains([]string{"create", "list", "deletecollection"}, verb)
	case verb == rbacv1.VerbAll:
		return resource.String() == clusterRoles // for bind
	}
	// Other verbs, such as bind and use, are checked in the namespace of the object that needs them.
	return !slices.Contains(strings.Fields(read+" "+write+" escalate impersonate"), verb)
}

// inNamespace returns the parts of RBAC rules that take effect through a RoleBinding. It drops what
// only a ClusterRoleBinding can grant, such as access to nodes.
func (r resources) inNamespace(rules []rbacv1.PolicyRule) (effective []rbacv1.PolicyRule) {
	for _, rule := range rules {
		whole := rule
		whole.Resources = nil
		for _, name := range sets.List(sets.New(rule.Resources...)) {
			parent, _, _ := strings.Cut(name, "/")
			resource := schema.GroupResource{Group: rule.APIGroups[0], Resource: parent}
			if !r.clusterScoped.Has(resource) {
				whole.Resources = append(whole.Resources, name)
				continue
			}
			part := rule
			part.Resources = []string{name}
			part.Verbs = slices.DeleteFunc(slices.Clone(rule.Verbs), func(verb string) bool {
				return !r.isNamespaced(verb, resource)
			})
			if len(part.Verbs) > 0 {
				effective = append(effective, part)
			}
		}
		if len(whole.Resources) > 0 {
			effective = append(effective, whole)
		}
	}
	return effective
}

// sensitive describes the sensitive permissions that RBAC rules grant, such as "read Secrets in
// shop". The keys of rules are namespaces, as in Access.Rules.
func (r resources) sensitive(rules map[string][]rbacv1.PolicyRule) (lines []string) {
	if everything().grantIn(rules[""]...).isForAll {
		return []string{"do everything in the cluster, including reading all Secrets"}
	}
	var repeated []string // the further namespaces of a permission must not crowd out other permissions
	for _, p := range sensitivePermissions() {
		var own []string
		verb, resource := strings.Fields(p.verbs)[0], schema.ParseGroupResource(strings.Fields(p.resources)[0])
		isNamespaced := r.isNamespaced(verb, resource)
		for _, namespace := range slices.Sorted(maps.Keys(rules)) { // the cluster comes first
			g := p.grantIn(rules[namespace]...)
			if g.exists() {
				own = append(own, p.name+place(namespace, isNamespaced)+g.suffix())
			}
			if namespace == "" && (g.isForAll || !isNamespaced) {
				break
			}
		}
		if len(own) > 0 {
			lines, repeated = append(lines, own[0]), append(repeated, own[1:]...)
		}
	}
	return slices.Concat(lines, repeated, r.builtinWrites(rules[""]))
}

func place(namespace string, isNamespaced bool) string {
	switch {
	case !isNamespaced:
		return ""
	case namespace == "":
		return " in all namespaces"
	}
	return " in " + namespace
}

// builtinWrites returns lines that list the built-in resources to which cluster-wide RBAC rules
// grant write access.
func (r resources) builtinWrites(rules []rbacv1.PolicyRule) (lines []string) {
	if (permission{verbs: write, resources: "*.*"}).grantIn(rules...).isForAll {
		return nil // "write all resources" says it
	}
	clusterScoped, namespaced := sets.New[string](), sets.New[string]()
	for _, resource := range r.builtin {
		// A review stores nothing, and nearly every controller writes Events.
		if strings.HasSuffix(resource.Kind, "Review") || resource.Kind == "Event" {
			continue
		}
		for _, subresource := range append([]string{""}, resource.Subresources...) {
			name := path.Join(resource.Resource, subresource)
			switch g := (permission{verbs: write, resources: name + "." + resource.Group}).grantIn(rules...); {
			case !g.exists():
			case resource.IsNamespaced:
				namespaced.Insert(name + g.suffix())
			default:
				clusterScoped.Insert(name + g.suffix())
			}
		}
	}
	if clusterScoped.Len() > 0 {
		lines = append(lines, "write cluster-scoped: "+strings.Join(sets.List(clusterScoped), ", "))
	}
	if namespaced.Len() > 0 {
		lines = append(lines, "write in all namespaces: "+strings.Join(sets.List(namespaced), ", "))
	}
	return lines
}
