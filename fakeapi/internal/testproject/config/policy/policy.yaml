# Relays need more than one replica.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: relay-replicas}
spec:
  matchConstraints:
    resourceRules:
    - {operations: [CREATE, UPDATE], apiGroups: [net.example.com], apiVersions: [v1], resources: [relays]}
  validations:
  - expression: object.?spec.?replicas.orValue(2) > 1
    message: a relay needs at least 2 replicas
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: relay-replicas}
spec: {policyName: relay-replicas, validationActions: [Deny]}
