// Package shapetest has one application in several shapes, for tests that the shape of a sample does
// not decide whether a check finds a fault.
package shapetest

import "strings"

// Shape is an object with the containers app and other. Faults concern app, which has an environment
// variable and the image app:v1.
type Shape struct {
	Name string
	// Sample is the object, as one line of YAML.
	Sample          string
	Group, Resource string
	// Spec is the path of the pod's spec.
	Spec []string
}

// All returns shapes with app first and last, with and without optional metadata, as pods and as workloads.
func All() []Shape {
	const (
		app      = `{name: app, image: "app:v1", env: [{name: A, value: b}]}`
		other    = `{name: other, image: "other:v1"}`
		first    = "containers: [" + app + ", " + other + "]"
		last     = "containers: [" + other + ", " + app + "]"
		optional = "namespace: default, labels: {a: b}, annotations: {c: d}"
	)
	return []Shape{{
		Name: "plain pod, first", Resource: "pods", Spec: []string{"spec"},
		Sample: "{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {" + first + "}}",
	}, {
		Name: "pod with metadata and generateName, last", Resource: "pods", Spec: []string{"spec"},
		Sample: "{apiVersion: v1, kind: Pod, metadata: {generateName: web-, " + optional + "}, spec: {" + last + "}}",
	}, {
		Name: "plain Deployment, last", Group: "apps", Resource: "deployments",
		Spec: strings.Split("spec.template.spec", "."),
		Sample: "{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {" +
			"selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {" + last + "}}}}",
	}, {
		Name: "CronJob with metadata, first", Group: "batch", Resource: "cronjobs",
		Spec: strings.Split("spec.jobTemplate.spec.template.spec", "."),
		Sample: "{apiVersion: batch/v1, kind: CronJob, metadata: {name: web, " + optional + "}, spec: {" +
			"schedule: '@daily', jobTemplate: {spec: {template: {spec: {restartPolicy: Never, " + first + "}}}}}}",
	}}
}

// Rule returns a rule for the resource, as YAML. A rule for updates of pods includes their ephemeral containers.
func (s Shape) Rule(operations string) string {
	resources := s.Resource
	if s.Resource == "pods" && strings.Contains(operations, "UPDATE") {
		resources += ", pods/ephemeralcontainers"
	}
	return "{operations: [" + operations + "], apiGroups: ['" + s.Group + "'], apiVersions: [v1], resources: [" +
		resources + "]}"
}

// Latest returns the sample with the image app:latest.
func (s Shape) Latest() string { return strings.Replace(s.Sample, "app:v1", "app:latest", 1) }
