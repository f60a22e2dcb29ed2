package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// application is a format string for the five objects of a typical application. Its arguments are
// the numbers in the names of the application and of its namespace.
const application = `---
apiVersion: v1
kind: ServiceAccount
metadata: {name: app-%[1]d, namespace: team-%[2]d}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: app-%[1]d, namespace: team-%[2]d}
data: {level: debug}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: app-%[1]d, namespace: team-%[2]d}
roleRef: {kind: ClusterRole, name: view}
subjects: [{kind: ServiceAccount, name: app-%[1]d}]
---
apiVersion: v1
kind: Service
metadata: {name: app-%[1]d, namespace: team-%[2]d}
spec: {selector: {app: app-%[1]d}, ports: [{port: 80}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: app-%[1]d, namespace: team-%[2]d}
spec:
  replicas: 3
  selector: {matchLabels: {app: app-%[1]d}}
  template:
    metadata: {labels: {app: app-%[1]d}}
    spec:
      serviceAccountName: app-%[1]d
      containers:
      - {name: main, image: registry.example/app:1, ports: [{containerPort: 80}], resources: {limits: {memory: 64Mi}}}
`

// imagePolicy checks the containers of workloads and pods, as most published policies do.
const imagePolicy = `---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: images-%[1]d}
spec:
  matchConstraints:
    resourceRules:
    - {apiGroups: ["", apps], apiVersions: [v1], operations: [CREATE], resources: [pods, replicasets, deployments]}
  variables: [{name: pod, expression: "object.kind == 'Pod' ? object.spec : object.spec.template.spec"}]
  validations: [{expression: "variables.pod.containers.all(c, !c.image.startsWith('%[1]d.example/'))"}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: images-%[1]d}
spec: {policyName: images-%[1]d, validationActions: [Deny]}
`

// manyCRDs returns the arguments of a job that checks 14 objects, of which 4 are custom resources, in a
// cluster with 173 CRDs of 100 kB each.
func manyCRDs(directory string) ([]string, error) {
	var cluster []byte
	for i := range 173 {
		cluster = fmt.Appendf(cluster, largeCRD, i)
		for field := range 400 {
			cluster = fmt.Appendf(cluster, "          field%d:\n            description: %s\n            type: string\n",
				field, strings.Repeat("A few words. ", 14))
		}
	}
	manifests := fmt.Appendf(nil, application+strings.ReplaceAll(application, "app-", "other-"), 0, 0)
	for i := range 4 {
		manifests = fmt.Appendf(manifests, "---\n{apiVersion: example.com/v1, kind: Kind0, metadata: {name: a%d}}\n", i)
	}
	manifestsFile, clusterFile := filepath.Join(directory, "manifests.yaml"), filepath.Join(directory, "cluster.yaml")
	return []string{"preflight", "--cluster", clusterFile, manifestsFile},
		errors.Join(os.WriteFile(manifestsFile, manifests, 0o600), os.WriteFile(clusterFile, cluster, 0o600))
}

// largeCRD is a format string for the beginning of a CRD, to which the caller appends the
// properties of the schema. Its argument is a number that makes the names unique.
const largeCRD = `---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: kind%[1]ds.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Kind%[1]d, plural: kind%[1]ds}
  versions:
  - name: v1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        type: object
        properties:
`

// manyCharts returns the arguments of a job that checks the output of 160 charts with 10 objects each.
func manyCharts(directory string) ([]string, error) {
	arguments := []string{"preflight", "--each"}
	chart := strings.ReplaceAll(application, "---\n", "---\n# Source: app/templates/all.yaml\n")
	for i := range 160 {
		file := filepath.Join(directory, fmt.Sprintf("%d.yaml", i))
		if err := os.WriteFile(file, fmt.Appendf(fmt.Appendf(nil, chart, 0, i), chart, 1, i), 0o600); err != nil {
			return nil, err
		}
		arguments = append(arguments, file)
	}
	return arguments, nil
}

// preflight returns the arguments of a job that checks objects in a cluster with policies.
func preflight(objects, policies int) func(string) ([]string, error) {
	return func(directory string) ([]string, error) {
		var manifests []byte
		for i := range objects / 5 {
			manifests = fmt.Appendf(manifests, application, i, i/20)
		}
		cluster := []byte("{apiVersion: v1, kind: Namespace, metadata: {name: team-0}}\n")
		for i := range policies {
			cluster = fmt.Appendf(cluster, imagePolicy, i)
		}
		manifestsFile := filepath.Join(directory, "manifests.yaml")
		clusterFile := filepath.Join(directory, "cluster.yaml")
		return []string{"preflight", "--cluster", clusterFile, manifestsFile},
			errors.Join(os.WriteFile(manifestsFile, manifests, 0o600), os.WriteFile(clusterFile, cluster, 0o600))
	}
}
