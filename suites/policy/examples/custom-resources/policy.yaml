# Rules for a custom resource: the storage of a Database cannot shrink, its version cannot go down, and only
# clients in the internal network have access.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: databases.data.example.com}
spec:
  group: data.example.com
  scope: Namespaced
  names: {kind: Database, plural: databases, singular: database, listKind: DatabaseList}
  versions:
  - name: v1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        type: object
        required: [spec]
        properties:
          spec:
            type: object
            required: [engine, storage]
            properties:
              engine: {type: string, enum: [postgres, mysql]}
              version: {type: string}
              storage: {x-kubernetes-int-or-string: true, pattern: "^[0-9]+[MGT]i$"}
              allowedCIDRs: {type: array, items: {type: string}}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: databases}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - {operations: [CREATE, UPDATE], apiGroups: [data.example.com], apiVersions: ["*"], resources: [databases]}
  variables:
  - name: update
    expression: request.operation == 'UPDATE'
  - name: cidrs
    expression: object.spec.?allowedCIDRs.orValue([])
  validations:
  - expression: "!variables.update || quantity(string(object.spec.storage)).compareTo(quantity(string(oldObject.spec.storage))) >= 0"
    messageExpression: "'storage cannot shrink from ' + string(oldObject.spec.storage) + ' to ' + string(object.spec.storage)"
  - expression: "!has(object.spec.version) || isSemver(object.spec.version, true)"
    message: spec.version must be a version such as 16.2
  - expression: >-
      !variables.update || !has(oldObject.spec.version) || has(object.spec.version) && (!isSemver(object.spec.version, true) ||
      semver(object.spec.version, true).compareTo(semver(oldObject.spec.version, true)) >= 0)
    message: spec.version cannot be lower than before
  - expression: variables.cidrs.all(c, isCIDR(c))
    message: spec.allowedCIDRs must contain CIDRs such as 10.0.0.0/8
  - expression: variables.cidrs.all(c, !isCIDR(c) || cidr('10.0.0.0/8').containsCIDR(c))
    message: spec.allowedCIDRs must be within 10.0.0.0/8
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: databases}
spec: {policyName: databases, validationActions: [Deny]}
