package footprint

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"

	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/apiproxy"
)

// right is a far-reaching permission. An account has it if it may use one of the verbs on one of the resources.
type right struct {
	name string
	// verbs and resources are separated by spaces. A resource is NAME[.GROUP][/SUBRESOURCE].
	verbs, resources string
	scope            scope
}

type scope int

const (
	namespaced scope = iota
	clusterWide
)

// everything includes all other rights.
func everything() right { return right{"DO EVERYTHING", "*", "*.*", namespaced} }

// rights returns those in https://kubernetes.io/docs/concepts/security/rbac-good-practices/.
func rights() []right {
	const (
		rbac      = ".rbac.authorization.k8s.io"
		admission = "webhookconfigurations.admissionregistration.k8s.io"
		workloads = "pods replicationcontrollers deployments.apps replicasets.apps statefulsets.apps daemonsets.apps " +
			"jobs.batch cronjobs.batch"
	)
	return []right{
		{"READ EVERY RESOURCE", "get list watch", "*.*", namespaced},
		{"READ SECRETS", "get list watch", "secrets", namespaced},
		{"create or change workloads (which can mount any Secret there)", "create update patch", workloads, namespaced},
		{"request tokens of service accounts", "create", "serviceaccounts/token", namespaced},
		{"impersonate service accounts", "impersonate", "serviceaccounts", namespaced},
		{"escalate or bind Roles", "escalate bind", "roles" + rbac, namespaced},
		{"escalate or bind ClusterRoles", "escalate bind", "clusterroles" + rbac, namespaced},
		{"change the labels of namespaces", "update patch", "namespaces", namespaced},
		{"impersonate users or groups", "impersonate", "users groups", clusterWide},
		{"create PersistentVolumes", "create", "persistentvolumes", clusterWide},
		{"use the API of kubelets (nodes/proxy)", "get create", "nodes/proxy", clusterWide},
		{"approve certificate requests", "update patch", "certificatesigningrequests.certificates.k8s.io/approval",
			clusterWide},
		{"change webhook configurations", "create update patch delete",
			"mutating" + admission + " validating" + admission, clusterWide},
	}
}

// The limits of the questions to the API server. A line says what they leave out.
const maxAccounts, maxNamespaces, maxObjects = 20, 10, 10

// accountTopics returns a topic for the account of each workload.
func accountTopics(ctx context.Context, run Run) (topics []reports.Topic) {
	var accounts []manifests.Account
	users := map[manifests.Account][]string{}
	for _, w := range run.Manifests.Workloads {
		if users[w.Account()] == nil {
			accounts = append(accounts, w.Account())
		}
		name := w.Kind + " " + w.Name
		if hook := w.Object.GetAnnotations()[helmHook]; hook != "" {
			name += " (Helm hook " + hook + ")"
		}
		if server := run.Manifests.ServerWorkload(); server == nil || server.Object.ID() != w.Object.ID() {
			name += " (did not run)"
		}
		users[w.Account()] = append(users[w.Account()], name)
	}
	for i, account := range accounts {
		topic := reports.Topic{Title: fmt.Sprintf("account %s/%s, of %s", account.Namespace, account.Name,
			reports.Some(users[account], maxNames))}
		if i >= maxAccounts {
			topic.Add("may", fmt.Sprintf("not known: Gatehouse asks only about %d accounts", maxAccounts))
			return append(topics, topic)
		}
		held := rightsOf(ctx, run, account)
		topic.Add("may", linesOr(held, "do nothing far-reaching; its other rights are not listed")...)
		if run.Manifests.ServerWorkload() != nil && account == run.Manifests.WebhookAccount() {
			read, written := accessed(run.Requests)
			topic.Add("has read", cmp.Or(read, "nothing"))
			topic.Add("has written", cmp.Or(written, "nothing"))
		}
		topics = append(topics, topic)
	}
	return topics
}

// rightsOf returns a line for the whole cluster, and one for each namespace in which an account has further rights.
func rightsOf(ctx context.Context, run Run, account manifests.Account) (lines []string) {
	q := &questioner{run: run, account: account}
	everywhere := q.rightsIn(ctx, "")
	if len(everywhere) > 0 {
		lines = append(lines, "in ALL namespaces: "+strings.Join(everywhere, "; "))
	}
	namespaces := sets.New[string]()
	for _, o := range run.Manifests.Installed {
		if o.GetKind() == "RoleBinding" {
			namespaces.Insert(run.Manifests.NamespaceOf(o))
		}
	}
	for i, namespace := range sets.List(namespaces) {
		if i == maxNamespaces {
			lines = append(lines, fmt.Sprintf("not known for %d more namespaces", namespaces.Len()-i))
			break
		}
		own := slices.DeleteFunc(q.rightsIn(ctx, namespace), sets.New(everywhere...).Has)
		if len(own) > 0 {
			lines = append(lines, "in "+namespace+": "+strings.Join(own, "; "))
		}
	}
	if q.err != nil {
		return []string{"not known: " + q.err.Error()}
	}
	return lines
}

// questioner asks the API server about an account. It keeps the first error.
type questioner struct {
	run     Run
	account manifests.Account
	err     error
}

// rightsIn returns the names of the rights in a namespace, or for "" in all of them.
func (q *questioner) rightsIn(ctx context.Context, namespace string) (names []string) {
	if q.has(ctx, everything(), namespace, "") {
		return []string{everything().name + ", also READ SECRETS"}
	}
	for _, r := range rights() {
		if r.scope == clusterWide && namespace != "" {
			continue
		}
		if q.has(ctx, r, namespace, "") {
			names = append(names, r.name)
			continue
		}
		objects := namedInRoles(q.run.Manifests, r)
		allowed := slices.DeleteFunc(objects[:min(len(objects), maxObjects)], func(name string) bool {
			return !q.has(ctx, r, namespace, name)
		})
		switch {
		case len(objects) > maxObjects && len(allowed) == 0:
			names = append(names, "not known whether it may "+r.name+" for some of the objects that roles name")
		case len(objects) > maxObjects:
			names = append(names, r.name+" ("+strings.Join(allowed, ", ")+", and perhaps others that roles name)")
		case len(allowed) > 0:
			names = append(names, r.name+" (only "+strings.Join(allowed, ", ")+")")
		}
	}
	return names
}

// has reports whether the account has a right for the object with a name, or for "" for all objects.
func (q *questioner) has(ctx context.Context, r right, namespace, name string) bool {
	for text := range strings.FieldsSeq(r.resources) {
		resource, subresource := parseResource(text)
		for verb := range strings.FieldsSeq(r.verbs) {
			if q.err != nil {
				return false
			}
			var isAllowed bool
			isAllowed, q.err = q.run.Allows(ctx, q.account, authorizationv1.ResourceAttributes{
				Namespace: namespace, Verb: verb, Group: resource.Group, Resource: resource.Resource,
				Subresource: subresource, Name: name,
			})
			if isAllowed {
				return true
			}
		}
	}
	return false
}

func parseResource(text string) (_ schema.GroupResource, subresource string) {
	text, subresource, _ = strings.Cut(text, "/")
	return schema.ParseGroupResource(text), subresource
}

// namedInRoles returns the resourceNames for which some role may give a right.
func namedInRoles(set *manifests.Installation, r right) []string {
	resources, names := []string{"*"}, sets.New[string]()
	for text := range strings.FieldsSeq(r.resources) {
		resource, subresource := parseResource(text)
		resources = append(resources, path.Join(resource.Resource, subresource))
	}
	for _, role := range set.Roles {
		for _, rule := range role.Rules {
			if sets.New(rule.Resources...).HasAny(resources...) {
				names.Insert(rule.ResourceNames...)
			}
		}
	}
	return sets.List(names)
}

// accessed lists the resources that the API server has let a program read and write.
func accessed(requests []apiproxy.Request) (read, written string) {
	reads, writes := map[string]sets.Set[string]{}, map[string]sets.Set[string]{}
	for _, r := range requests {
		info := r.Info()
		isAbsent := r.Method == http.MethodGet && r.Code == http.StatusNotFound && info.Name != ""
		switch name := path.Join(info.Resource, info.Subresource); {
		case info.Resource == "" || (r.Code/100 != 2 && !isAbsent) || r.DryRun:
		case r.Method == http.MethodGet:
			insert(reads, info.APIGroup, name)
		case !strings.HasSuffix(info.Resource, "reviews"): // they store nothing
			insert(writes, info.APIGroup, name)
		}
	}
	return byGroup(reads), byGroup(writes)
}
