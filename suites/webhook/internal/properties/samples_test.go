package properties_test

import . "github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"

func sampleBugs() []Bug {
	return []Bug{
		{Rule: "own-pods", Name: "denies its own pods",
			Key: "validate.example.com create v1 Pod server-*", Want: "namespace has no tenant",
			Rules: Pods,
			Manifests: "{apiVersion: apps/v1, kind: Deployment, metadata: {name: server, namespace: webhook}, " +
				"spec: {selector: {matchLabels: {app: server}}, template: {metadata: {labels: {app: server}}, " +
				"spec: {containers: [{name: server, image: server}]}}}}",
			Validate: func(r *Review) { r.DenyIf(r.Namespace == "webhook" && !r.IsFixed, "the namespace has no tenant") }},
		{Rule: "samples.admitted", Name: "denies a sample in one of two versions with the same name",
			Key: "validate.example.com create example.com/v2 Widget small", Want: "the object: too new",
			ServesV2: true, Admitted: Widget + "\n---\n" + With(Widget, "{apiVersion: example.com/v2}"),
			Validate: func(r *Review) { r.DenyIf(r.RequestKind.Version == "v2" && !r.IsFixed, "too new") }},
		{Rule: "samples.admitted", Name: "denies the pods of a Deployment",
			Key: "validate.example.com create v1 Pod web-*", Want: "the object: unknown app",
			Rules: Pods,
			Admitted: "{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {selector: {matchLabels: {app: web}}, " +
				"template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: web}]}}}}",
			Validate: func(r *Review) { r.DenyIf(r.Get("metadata", "labels", "app") != nil && !r.IsFixed, "unknown app") }},
		{Rule: "samples.admitted", Name: "denies the pods of a CronJob",
			Key: "validate.example.com create v1 Pod nightly-*", Want: "the object: unknown app",
			Rules: Pods,
			Admitted: "{apiVersion: batch/v1, kind: CronJob, metadata: {name: nightly}, spec: {schedule: '@daily', jobTemplate: " +
				"{spec: {template: {metadata: {labels: {app: a}}, spec: {restartPolicy: Never, containers: [{name: a, image: a}]}}}}}}",
			Validate: func(r *Review) { r.DenyIf(r.Get("metadata", "labels", "app") != nil && !r.IsFixed, "unknown app") }},
		{Rule: "registration.match-conditions", Name: "has a condition that fails for deletions",
			Key: "validate.example.com delete", Want: "the API server rejects",
			Fields: `matchConditions: [{name: a, expression: "has(object.metadata.name)"}]`,
			Fix: func(f *Bug) {
				f.Fields = `matchConditions: [{name: a, expression: "object == null || has(object.metadata.name)"}]`
			}},
	}
}
