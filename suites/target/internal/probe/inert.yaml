# An object without any effect for each cluster-scoped kind that a run may create. See TryDeletions.
- {apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole}
- apiVersion: rbac.authorization.k8s.io/v1
  kind: ClusterRoleBinding
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: &none none.settle.gatehouse.dev}
- {apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration}
- {apiVersion: admissionregistration.k8s.io/v1, kind: MutatingWebhookConfiguration}
- apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingAdmissionPolicy
  spec:
    matchConstraints: &nothing
      resourceRules: [{operations: [CREATE], apiGroups: [*none], apiVersions: [v1], resources: [none]}]
    validations: [{expression: "true"}]
- apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingAdmissionPolicyBinding
  spec: {policyName: *none, validationActions: [Audit]}
- apiVersion: admissionregistration.k8s.io/v1
  kind: MutatingAdmissionPolicy
  spec:
    matchConstraints: *nothing
    reinvocationPolicy: Never
    mutations: [{patchType: ApplyConfiguration, applyConfiguration: {expression: "Object{}"}}]
- apiVersion: admissionregistration.k8s.io/v1
  kind: MutatingAdmissionPolicyBinding
  spec: {policyName: *none}
- apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  metadata: {name: inerts.NAME.gatehouse.dev}
  spec:
    group: NAME.gatehouse.dev
    scope: Cluster
    names: {plural: inerts, kind: Inert}
    versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
- {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass}
- {apiVersion: networking.k8s.io/v1, kind: IngressClass, spec: {controller: gatehouse.dev/none}}
- {apiVersion: node.k8s.io/v1, kind: RuntimeClass, handler: none}
- {apiVersion: storage.k8s.io/v1, kind: StorageClass, provisioner: gatehouse.dev/none}
- apiVersion: v1
  kind: PersistentVolume
  spec:
    storageClassName: *none
    accessModes: [ReadOnlyMany]
    capacity: {storage: 1}
    csi: {driver: *none, volumeHandle: none}
- apiVersion: certificates.k8s.io/v1
  kind: CertificateSigningRequest
  spec:
    signerName: gatehouse.dev/none
    usages: [client auth]
    request: "LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlHT01FSUNBUUF3RHpFTk1Bc0dBMVVFQXd3RWJtOXVaVEFxTUFV\
      R0F5dGxjQU1oQUhMbFRIMzIwaGpiNW1PTwprY1hhNUNWNmJWQU5jblAwd3JsMzFpMGI2UU9Ib0FBd0JRWURLMlZ3QTBFQXVqYkRa\
      ZFIwOUJWQ1lqb0c5cHBjCk1jTEFFM1hXbHo3bkRYS0Uyb1prR3Z6OWRGcGZPNEZ6R3JqQUpBZ0FRMktOa05BUmgvNE8xVk5PeXBs\
      OXVsdGoKQ2c9PQotLS0tLUVORCBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0K"
