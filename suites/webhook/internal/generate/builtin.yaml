# One small object of each built-in kind for which webhooks are often registered. API servers accept them unchanged.
- {apiVersion: v1, kind: ConfigMap, data: {color: blue}}
- {apiVersion: v1, kind: Secret, type: Opaque, stringData: {password: gatehouse-seeded-secret}}
- {apiVersion: v1, kind: ServiceAccount}
- {apiVersion: v1, kind: Service, spec: {selector: {gatehouse.example.com/app: sample}, ports: [{name: https, port: 443, targetPort: 8443}]}}
- {apiVersion: v1, kind: Endpoints, subsets: [{addresses: [{ip: 192.0.2.1}], ports: [{name: https, port: 443}]}]}
- {apiVersion: v1, kind: PersistentVolumeClaim, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
- {apiVersion: v1, kind: PersistentVolume, spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /data}}}
- {apiVersion: v1, kind: LimitRange, spec: {limits: [{type: Container, max: {cpu: "2"}}]}}
- {apiVersion: v1, kind: ResourceQuota, spec: {hard: {pods: "100"}}}
- {apiVersion: v1, kind: Namespace}
- {apiVersion: v1, kind: Node}
- apiVersion: v1
  kind: Pod
  metadata: {labels: {gatehouse.example.com/app: sample}}
  spec: &pod
    securityContext: {runAsNonRoot: true, runAsUser: 1000, seccompProfile: {type: RuntimeDefault}}
    containers:
    - name: main
      image: registry.example/gatehouse/sample:v1
      resources: {requests: {cpu: 10m, memory: 16Mi}, limits: {cpu: 100m, memory: 64Mi}}
      securityContext: {allowPrivilegeEscalation: false, runAsNonRoot: true, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
- apiVersion: v1
  kind: PodTemplate
  template: &template
    metadata: {labels: {gatehouse.example.com/app: sample}}
    spec: *pod
- {apiVersion: v1, kind: ReplicationController, spec: {replicas: 1, selector: {gatehouse.example.com/app: sample}, template: *template}}
- {apiVersion: apps/v1, kind: Deployment, spec: {replicas: 1, selector: &selector {matchLabels: {gatehouse.example.com/app: sample}}, template: *template}}
- {apiVersion: apps/v1, kind: ReplicaSet, spec: {replicas: 1, selector: *selector, template: *template}}
- {apiVersion: apps/v1, kind: StatefulSet, spec: {replicas: 1, serviceName: gatehouse, selector: *selector, template: *template}}
- {apiVersion: apps/v1, kind: DaemonSet, spec: {selector: *selector, template: *template}}
- {apiVersion: apps/v1, kind: ControllerRevision, revision: 1, data: {}}
- apiVersion: batch/v1
  kind: Job
  spec: &job
    template:
      metadata: {labels: {gatehouse.example.com/app: sample}}
      spec:
        restartPolicy: Never
        securityContext: {runAsNonRoot: true, runAsUser: 1000, seccompProfile: {type: RuntimeDefault}}
        containers:
        - name: main
          image: "registry.example/gatehouse/sample:v1"
          securityContext: {allowPrivilegeEscalation: false, runAsNonRoot: true, capabilities: {drop: [ALL]}}
- {apiVersion: batch/v1, kind: CronJob, spec: {schedule: "0 3 * * *", jobTemplate: {spec: *job}}}
- {apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, spec: {minReplicas: 1, maxReplicas: 3, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: gatehouse}}}
- {apiVersion: policy/v1, kind: PodDisruptionBudget, spec: {minAvailable: 1, selector: *selector}}
- apiVersion: networking.k8s.io/v1
  kind: Ingress
  spec: {rules: [{host: gatehouse.example.com, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: gatehouse, port: {number: 443}}}}]}}]}
- {apiVersion: networking.k8s.io/v1, kind: IngressClass, spec: {controller: gatehouse.example.com/controller}}
- {apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, spec: {podSelector: {}, policyTypes: [Ingress]}}
- {apiVersion: rbac.authorization.k8s.io/v1, kind: Role, rules: [{apiGroups: [""], resources: [configmaps], verbs: [get]}]}
- apiVersion: rbac.authorization.k8s.io/v1
  kind: RoleBinding
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view}
  subjects: [{kind: User, apiGroup: rbac.authorization.k8s.io, name: jane}]
- {apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, rules: [{apiGroups: [""], resources: [configmaps], verbs: [get]}]}
- apiVersion: rbac.authorization.k8s.io/v1
  kind: ClusterRoleBinding
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view}
  subjects: [{kind: User, apiGroup: rbac.authorization.k8s.io, name: jane}]
- {apiVersion: storage.k8s.io/v1, kind: StorageClass, provisioner: gatehouse.example.com/provisioner}
- {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, value: 1000}
- {apiVersion: coordination.k8s.io/v1, kind: Lease, spec: {holderIdentity: gatehouse}}
- {apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, addressType: IPv4, endpoints: [{addresses: [192.0.2.1]}], ports: [{name: https, port: 443}]}
