package contract

import (
	"strings"
)

func sampleFaults() []fault {
	return []fault{
		{rule: "own-pods", name: "denies its own pods",
			key: "validate.example.com create v1 Pod server-*", want: "namespace has no tenant",
			replace: []string{widgets, pods, "namespace: webhook}]\n", "namespace: webhook}]\n---\n" +
				"{apiVersion: apps/v1, kind: Deployment, metadata: {name: server, namespace: webhook}, " +
				"spec: {selector: {matchLabels: {app: server}}, template: {metadata: {labels: {app: server}}, " +
				"spec: {containers: [{name: server, image: server}]}}}}\n"},
			validate: func(r *review) { r.denyIf(r.Namespace == "webhook" && !r.isFixed, "the namespace has no tenant") }},
		{rule: "samples.admitted", name: "denies a sample in one of two versions with the same name",
			key: "validate.example.com create example.com/v2 Widget small", want: "the object: too new",
			replace: twoVersions, admitted: widget + "\n---\n" + strings.Replace(widget, "/v1", "/v2", 1),
			validate: func(r *review) { r.denyIf(r.RequestKind.Version == "v2" && !r.isFixed, "too new") }},
		{rule: "samples.admitted", name: "denies the pods of a Deployment",
			key: "validate.example.com create v1 Pod web-*", want: "the object: unknown app",
			replace: forPods,
			admitted: "{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {selector: {matchLabels: {app: web}}, " +
				"template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: web}]}}}}",
			validate: func(r *review) { r.denyIf(r.get("metadata", "labels", "app") != nil && !r.isFixed, "unknown app") }},
		{rule: "samples.admitted", name: "denies the pods of a CronJob",
			key: "validate.example.com create v1 Pod nightly-*", want: "the object: unknown app",
			replace: forPods,
			admitted: "{apiVersion: batch/v1, kind: CronJob, metadata: {name: nightly}, spec: {schedule: '@daily', jobTemplate: " +
				"{spec: {template: {metadata: {labels: {app: a}}, spec: {restartPolicy: Never, containers: [{name: a, image: a}]}}}}}}",
			validate: func(r *review) { r.denyIf(r.get("metadata", "labels", "app") != nil && !r.isFixed, "unknown app") }},
		{rule: "registration.match-conditions", name: "has a condition that fails for deletions",
			key: "validate.example.com delete", want: "the API server rejects",
			replace: []string{"sideEffects:", "matchConditions: [{name: a, expression: \"has(object.metadata.name)\"}]\n  sideEffects:"},
			fix:     []string{"has(object", "object == null || has(object"}},
	}
}
