apiVersion: v1
kind: Namespace
metadata: {name: strict, labels: {pod-security.kubernetes.io/enforce: restricted}}
---
apiVersion: v1
kind: LimitRange
metadata: {name: small, namespace: limited}
spec:
  limits:
  - {type: Container, max: {memory: 100Mi}}
  - {type: PersistentVolumeClaim, max: {storage: 1Gi}}
---
apiVersion: v1
kind: ResourceQuota
metadata: {name: memory, namespace: counted}
spec: {hard: {requests.memory: 1Gi}}
---
# These two have the same workloads. Only the first quota has room for them.
apiVersion: v1
kind: ResourceQuota
metadata: {name: exact, namespace: full}
spec: {hard: {pods: 7, requests.storage: 2Gi, configmaps: 1, count/replicasets.apps: 1, count/jobs.batch: 1}}
---
apiVersion: v1
kind: ResourceQuota
metadata: {name: small, namespace: overfull}
spec: {hard: {pods: 6}}
---
apiVersion: v1
kind: ResourceQuota
metadata: {name: storage, namespace: claims}
spec: {hard: {requests.storage: 1500Mi}}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: {name: memory}
spec:
  reinvocationPolicy: Never
  matchConstraints:
    objectSelector: {matchLabels: {app: mutated}}
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
  mutations:
  - patchType: JSONPatch
    jsonPatch:
      expression: "[JSONPatch{op: 'add', path: '/spec/containers/0/resources', value: {'requests': {'memory': '1Mi'}}}]"
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata: {name: memory}
spec: {policyName: memory}
---
# It admits only the pods that have everything that their controller adds.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: controllers}
spec:
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
  variables:
  - {name: user, expression: "request.userInfo.username.split('system:serviceaccount:kube-system:')[1]"}
  - {name: labels, expression: object.metadata.labels}
  validations:
  - expression: object.spec.volumes.exists(v, v.name.startsWith('kube-api-access-'))
  - expression: |
      {
        'ReplicaSet': variables.user == 'replicaset-controller' && 'pod-template-hash' in variables.labels,
        'DaemonSet': variables.user == 'daemon-set-controller' && 'controller-revision-hash' in variables.labels &&
          object.spec.tolerations.exists(t, t.key == 'node.kubernetes.io/disk-pressure') && has(object.spec.affinity.nodeAffinity),
        'StatefulSet': variables.user == 'statefulset-controller' && 'apps.kubernetes.io/pod-index' in variables.labels &&
          object.spec.hostname == object.metadata.name && has(object.spec.volumes[0].persistentVolumeClaim),
        'Job': variables.user == 'job-controller' && 'batch.kubernetes.io/job-name' in variables.labels &&
          object.metadata.finalizers == ['batch.kubernetes.io/job-tracking']
      }[object.metadata.ownerReferences[0].kind]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: controllers}
spec: {policyName: controllers, validationActions: [Deny]}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: team}
spec:
  matchConstraints:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: labeled}}
    resourceRules:
    - {apiGroups: [apps, batch], apiVersions: [v1], operations: [CREATE], resources: [deployments, replicasets, jobs]}
  validations: [{expression: "object.metadata.?labels.team.hasValue()"}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: team}
spec: {policyName: team, validationActions: [Deny]}
