package olm

import (
	"cmp"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// This file makes the Deployments, their Services, and their permissions.

type deployment struct {
	Name   string         `json:"name"`
	Labels map[string]any `json:"label"`
	Spec   map[string]any `json:"spec"`
}

type permission struct {
	ServiceAccount string `json:"serviceAccountName"`
	Rules          []any  `json:"rules"`
}

// roles returns the service accounts with their roles. For an operator that watches other namespaces,
// OLM grants the permissions for its own namespace there too.
func (c *serviceVersion) roles() (objects []manifest.Object) {
	const group = "rbac.authorization.k8s.io"
	known := sets.New("default")
	add := func(list string, permissions []permission) {
		for i, p := range permissions {
			at, name := inStrategy(list, i), fmt.Sprint(c.source.GetName(), "-", list, "-", i)
			if !known.Has(p.ServiceAccount) {
				known.Insert(p.ServiceAccount)
				objects = append(objects, c.newObject(at, "v1", "ServiceAccount", c.namespace, p.ServiceAccount, nil))
			}
			subject := object{"kind": "ServiceAccount", "name": p.ServiceAccount, "namespace": c.namespace}
			objects = append(objects,
				c.newObject(at, group+"/v1", "ClusterRole", "", name, object{"rules": p.Rules}),
				c.newObject(at, group+"/v1", "ClusterRoleBinding", "", name, object{
					"roleRef":  object{"apiGroup": group, "kind": "ClusterRole", "name": name},
					"subjects": []any{subject},
				}))
		}
	}
	add("permissions", c.Spec.Install.Spec.Permissions)
	add("clusterPermissions", c.Spec.Install.Spec.ClusterPermissions)
	return objects
}

// workloads returns the Deployments, and a Service for each that serves a webhook.
func (c *serviceVersion) workloads() (objects []manifest.Object) {
	for i, d := range c.Spec.Install.Spec.Deployments {
		at, ports := inStrategy("deployments", i), c.portsOf(d)
		spec := edit.Merged(d.Spec, object{"template": object{"metadata": object{"annotations": object{
			"olm.operatorNamespace": c.namespace, "olm.targetNamespaces": "",
		}}}})
		spec = withInContainers(spec, "env", object{"name": "OPERATOR_CONDITION_NAME", "value": c.source.GetName()})
		if len(ports) > 0 {
			secret := serviceOf(d.Name) + "-cert"
			spec = withCertificate(spec, secret, "apiservice-cert", "/apiserver.local.config/certificates", "apiserver")
			spec = withCertificate(spec, secret, "webhook-cert", "/tmp/k8s-webhook-server/serving-certs", "tls")
			service := object{"spec": object{"ports": ports, "selector": edit.Get(spec, "selector", "matchLabels")}}
			objects = append(objects, c.newObject(at, "v1", "Service", c.namespace, serviceOf(d.Name), service))
		}
		fields := object{"metadata": object{"labels": d.Labels}, "spec": spec}
		objects = append(objects, c.newObject(at, "apps/v1", "Deployment", c.namespace, d.Name, fields))
	}
	return objects
}

// portsOf returns the ports of the Service for a Deployment.
func (c *serviceVersion) portsOf(d deployment) (ports []any) {
	known := sets.New[int64]()
	for _, h := range c.webhooks {
		if port := h.port(); h.Deployment == d.Name && !known.Has(port) {
			known.Insert(port)
			target := cmp.Or[any](edit.Get(h.fields, "targetPort"), port)
			ports = append(ports, object{"name": fmt.Sprint(port), "port": port, "targetPort": target})
		}
	}
	return ports
}

// withCertificate mounts a Secret at dir in each container, as the files STEM.crt and STEM.key.
func withCertificate(spec object, secret, volume, dir, stem string) object {
	items := []any{object{"key": "tls.crt", "path": stem + ".crt"}, object{"key": "tls.key", "path": stem + ".key"}}
	spec = withItem(spec, edit.Path{"template", "spec", "volumes"},
		object{"name": volume, "secret": object{"secretName": secret, "items": items}})
	return withInContainers(spec, "volumeMounts", object{"name": volume, "mountPath": dir})
}

// withInContainers puts an item into a list of each container in the spec of a Deployment.
func withInContainers(spec object, list string, item object) object {
	path := edit.Path{"template", "spec", "containers"}
	containers, _ := path.Get(spec).([]any)
	for i := range containers {
		spec = withItem(spec, path.Child(edit.Index(i), list), item)
	}
	return spec
}

// withItem appends an item to a list, in place of those with its name or its mount path.
func withItem(spec object, list edit.Path, item object) object {
	items, _ := list.Get(spec).([]any)
	items = slices.DeleteFunc(slices.Clone(items), func(other any) bool {
		hasSamePath := item["mountPath"] != nil && edit.Get(other, "mountPath") == item["mountPath"]
		return hasSamePath || edit.Get(other, "name") == item["name"]
	})
	return edit.With(spec, append(items, item), list...)
}
