# Every container of a pod must request CPU and memory, and must have a memory limit of at most 8Gi.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: resource-limits}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - {operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [pods]}
    - {operations: [UPDATE], apiGroups: [""], apiVersions: [v1], resources: [pods/resize]}
  variables:
  - name: containers
    expression: object.spec.containers + object.spec.?initContainers.orValue([])
  validations:
  - expression: >-
      variables.containers.all(c, ['cpu', 'memory'].all(r, c.?resources.?requests[?r].hasValue()))
    message: each container must request cpu and memory
  - expression: variables.containers.all(c, c.?resources.?limits.?memory.hasValue())
    message: each container must have a memory limit
  - expression: >-
      variables.containers.all(c, !c.?resources.?limits.?memory.hasValue() ||
        quantity(c.resources.limits.memory).compareTo(quantity('8Gi')) <= 0)
    message: memory limits must not exceed 8Gi
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: resource-limits}
spec: {policyName: resource-limits, validationActions: [Deny]}
