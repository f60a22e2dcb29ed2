# In namespaces with the label environment=production, Deployments must have at least two replicas on different
# hosts. In other namespaces, the policy only warns.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: production-deployments}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - {operations: [CREATE, UPDATE], apiGroups: [apps], apiVersions: [v1], resources: [deployments, deployments/scale]}
  variables:
  - name: spread
    expression: >-
      object.spec.template.spec.?topologySpreadConstraints.orValue([]).exists(c, c.topologyKey == 'kubernetes.io/hostname')
  validations:
  - expression: object.spec.?replicas.orValue(0) >= 2
    messageExpression: "'Deployments in namespace ' + namespaceObject.metadata.name + ' must have at least two replicas'"
  - expression: request.?subResource.hasValue() || object.spec.replicas < 2 || variables.spread
    message: replicas must be spread over different hosts with topologySpreadConstraints
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: production-deployments}
spec:
  policyName: production-deployments
  validationActions: [Deny]
  matchResources: {namespaceSelector: {matchLabels: {environment: production}}}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: other-deployments}
spec:
  policyName: production-deployments
  validationActions: [Warn]
  matchResources:
    namespaceSelector: {matchExpressions: [{key: environment, operator: NotIn, values: [production]}]}
