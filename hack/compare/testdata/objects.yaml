# A valid object of every kind that can be created. The test makes random changes to them.
# They are stored in this order and not deleted: none may change the responses to requests about the others.

- apiVersion: v1
  kind: Pod
  metadata: {name: sample, labels: {app: a}, annotations: {example.com/a: b}, finalizers: [example.com/a]}
  spec: &pod
    restartPolicy: Always
    terminationGracePeriodSeconds: 5
    serviceAccountName: sample
    dnsPolicy: None
    dnsConfig: {nameservers: [10.1.0.10], searches: [example.com], options: [{name: ndots, value: "2"}]}
    hostAliases: [{ip: 10.1.0.1, hostnames: [a.example.com]}]
    nodeSelector: {example.com/a: b}
    securityContext:
      runAsUser: 1
      fsGroup: 2
      seccompProfile: {type: RuntimeDefault}
      sysctls: [{name: kernel.shm_rmid_forced, value: "0"}]
    imagePullSecrets: [{name: a}]
    tolerations: [{key: example.com/a, operator: Equal, value: b, effect: NoExecute, tolerationSeconds: 5}]
    readinessGates: [{conditionType: example.com/a}]
    schedulingGates: [{name: example.com/a}]
    topologySpreadConstraints:
    - {maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: a}}}
    affinity:
      nodeAffinity:
        requiredDuringSchedulingIgnoredDuringExecution:
          nodeSelectorTerms: [{matchExpressions: [{key: zone, operator: In, values: [a]}]}]
      podAntiAffinity:
        preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 1
          podAffinityTerm: {topologyKey: zone, labelSelector: {matchExpressions: [{key: app, operator: Exists}]}}
    volumes:
    - {name: config, configMap: {name: a, defaultMode: 420, items: [{key: a, path: a/b}]}}
    - {name: empty, emptyDir: {medium: Memory, sizeLimit: 1Gi}}
    - {name: host, hostPath: {path: /a, type: Directory}}
    - name: projected
      projected:
        sources:
        - {secret: {name: a, optional: true}}
        - {serviceAccountToken: {audience: a, expirationSeconds: 3600, path: token}}
        - {downwardAPI: {items: [{path: labels, fieldRef: {fieldPath: metadata.labels}}]}}
    - name: ephemeral
      ephemeral: {volumeClaimTemplate: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}}
    initContainers:
    - {name: init, image: a, restartPolicy: Always, volumeMounts: [{name: config, mountPath: /config, readOnly: true}]}
    containers:
    - name: main
      image: a:1
      imagePullPolicy: IfNotPresent
      command: [a]
      ports: [{name: http, containerPort: 80, protocol: TCP}, {name: dns, containerPort: 53, protocol: UDP}]
      env: [{name: A, value: b}, {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]
      envFrom: [{prefix: A_, configMapRef: {name: a}}]
      resources: {requests: {cpu: 100m, memory: 1Mi}, limits: {cpu: "1", memory: 1Gi}}
      volumeMounts: [{name: empty, mountPath: /empty, subPath: a}, {name: host, mountPath: /host}]
      livenessProbe:
        httpGet: {path: /a, port: http, scheme: HTTP}
        periodSeconds: 5
        terminationGracePeriodSeconds: 5
      startupProbe: {exec: {command: [a]}, failureThreshold: 5}
      readinessProbe: {tcpSocket: {port: 80}, successThreshold: 2}
      lifecycle: {preStop: {sleep: {seconds: 2}}}
      securityContext: {privileged: false, capabilities: {add: [NET_ADMIN], drop: [ALL]}, runAsNonRoot: true}
- {apiVersion: v1, kind: Binding, metadata: {name: sample}, target: {kind: Node, name: a}}
- {apiVersion: policy/v1, kind: Eviction, metadata: {name: sample}, deleteOptions: {gracePeriodSeconds: 1}}
- apiVersion: v1
  kind: PodTemplate
  metadata: {name: sample}
  template: &template {metadata: {labels: {app: a}}, spec: *pod}
- apiVersion: v1
  kind: ReplicationController
  metadata: {name: sample}
  spec: {replicas: 2, selector: {app: a}, template: *template}
- apiVersion: v1
  kind: Service
  metadata: {name: sample}
  spec:
    type: LoadBalancer
    selector: {app: a}
    ports:
    - {name: a, port: 80, targetPort: http, appProtocol: example.com/a}
    - {name: b, port: 53, protocol: UDP, targetPort: 53}
    sessionAffinity: ClientIP
    sessionAffinityConfig: {clientIP: {timeoutSeconds: 5}}
    externalTrafficPolicy: Cluster
    internalTrafficPolicy: Cluster
    loadBalancerSourceRanges: [10.0.0.0/8]
    externalIPs: [192.168.0.1]
- apiVersion: v1
  kind: Endpoints
  metadata: {name: sample}
  subsets: [{addresses: [{ip: 10.1.0.1, hostname: a, targetRef: {kind: Pod, name: a}}], ports: [{name: a, port: 80}]}]
- apiVersion: v1
  kind: Event
  metadata: {name: sample}
  involvedObject: {apiVersion: v1, kind: Pod, name: a, namespace: default}
  type: Normal
  reason: A
  count: 1
- apiVersion: events.k8s.io/v1
  kind: Event
  metadata: {name: sample-new}
  regarding: {apiVersion: v1, kind: Pod, name: a, namespace: default}
  eventTime: "2020-01-01T00:00:00.000000Z"
  type: Normal
  reason: A
  action: A
  reportingController: example.com/a
  reportingInstance: a
  series: {count: 2, lastObservedTime: "2020-01-01T00:00:00.000000Z"}
- {apiVersion: v1, kind: ConfigMap, metadata: {name: sample}, data: {a: b}, binaryData: {b: AA==}, immutable: false}
- apiVersion: v1
  kind: Secret
  metadata: {name: sample}
  type: kubernetes.io/basic-auth
  stringData: {username: a}
  data: {password: AA==}
- {apiVersion: v1, kind: ServiceAccount, metadata: {name: sample}, secrets: [{name: a}], imagePullSecrets: [{name: a}]}
- apiVersion: authentication.k8s.io/v1
  kind: TokenRequest
  metadata: {name: sample}
  spec: {audiences: [a], expirationSeconds: 600, boundObjectRef: {apiVersion: v1, kind: Pod, name: sample}}
- apiVersion: v1
  kind: LimitRange
  metadata: {name: sample, namespace: kube-public}
  spec:
    limits:
    - type: Container
      max: {cpu: 2}
      min: {cpu: 1m}
      default: {cpu: 1}
      defaultRequest: {cpu: 1}
      maxLimitRequestRatio: {cpu: 2}
- apiVersion: v1
  kind: ResourceQuota
  metadata: {name: sample}
  spec:
    hard: {requests.cpu: 1, pods: 5}
    scopes: [NotTerminating]
    scopeSelector: {matchExpressions: [{scopeName: PriorityClass, operator: In, values: [a]}]}
- apiVersion: v1
  kind: Namespace
  metadata: {name: sample, labels: {a: b}}
  spec: {finalizers: [kubernetes, example.com/a]}
- apiVersion: v1
  kind: Node
  metadata: {name: sample}
  spec: {podCIDRs: [10.1.0.0/24], providerID: a, taints: [{key: a, value: b, effect: NoSchedule}]}
- apiVersion: v1
  kind: PersistentVolume
  metadata: {name: sample}
  spec:
    capacity: {storage: 1Gi}
    accessModes: [ReadWriteOnce]
    persistentVolumeReclaimPolicy: Retain
    storageClassName: a
    volumeMode: Filesystem
    csi: {driver: example.com, volumeHandle: a, fsType: ext4, controllerExpandSecretRef: {name: a, namespace: b}}
    nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: zone, operator: In, values: [a]}]}]}}
    claimRef: {kind: PersistentVolumeClaim, namespace: default, name: sample}
- apiVersion: v1
  kind: PersistentVolumeClaim
  metadata: {name: sample}
  spec: &claim
    accessModes: [ReadWriteOnce]
    resources: {requests: {storage: 1Gi}, limits: {storage: 2Gi}}
    storageClassName: a
    volumeMode: Block
    selector: {matchLabels: {a: b}}
    dataSourceRef: {apiGroup: snapshot.storage.k8s.io, kind: VolumeSnapshot, name: a}

- {apiVersion: apps/v1, kind: ControllerRevision, metadata: {name: sample}, data: {a: b}, revision: 1}
- apiVersion: apps/v1
  kind: DaemonSet
  metadata: {name: sample}
  spec:
    selector: &selector {matchLabels: {app: a}}
    template: *template
    minReadySeconds: 1
    updateStrategy: {type: RollingUpdate, rollingUpdate: {maxUnavailable: 1}}
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: sample}
  spec:
    replicas: 2
    selector: *selector
    template: *template
    minReadySeconds: 1
    progressDeadlineSeconds: 5
    revisionHistoryLimit: 2
    strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 1, maxUnavailable: 25%}}
- apiVersion: apps/v1
  kind: ReplicaSet
  metadata: {name: sample}
  spec: {replicas: 2, minReadySeconds: 1, selector: *selector, template: *template}
- apiVersion: apps/v1
  kind: StatefulSet
  metadata: {name: sample}
  spec:
    selector: *selector
    template: *template
    serviceName: a
    podManagementPolicy: Parallel
    updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 1}}
    persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete, whenScaled: Retain}
    ordinals: {start: 1}
    volumeClaimTemplates: [{metadata: {name: a}, spec: *claim}]
- apiVersion: batch/v1
  kind: Job
  metadata: {name: sample}
  spec: &job
    parallelism: 2
    completions: 2
    completionMode: Indexed
    backoffLimitPerIndex: 1
    maxFailedIndexes: 1
    activeDeadlineSeconds: 5
    ttlSecondsAfterFinished: 5
    podReplacementPolicy: Failed
    successPolicy: {rules: [{succeededIndexes: 0-1, succeededCount: 1}]}
    podFailurePolicy: {rules: [{action: FailJob, onExitCodes: {containerName: main, operator: In, values: [1, 2]}}]}
    template: {metadata: {labels: {app: a}}, spec: {restartPolicy: Never, containers: [{name: main, image: a}]}}
- apiVersion: batch/v1
  kind: CronJob
  metadata: {name: sample}
  spec:
    schedule: "0 0 * * *"
    timeZone: Etc/UTC
    concurrencyPolicy: Forbid
    startingDeadlineSeconds: 5
    successfulJobsHistoryLimit: 1
    jobTemplate: {spec: *job}
- apiVersion: autoscaling/v1
  kind: HorizontalPodAutoscaler
  metadata: {name: sample-old}
  spec:
    minReplicas: 1
    maxReplicas: 2
    targetCPUUtilizationPercentage: 50
    scaleTargetRef: &scaled {apiVersion: apps/v1, kind: Deployment, name: a}
- apiVersion: autoscaling/v2
  kind: HorizontalPodAutoscaler
  metadata: {name: sample}
  spec:
    minReplicas: 1
    maxReplicas: 2
    scaleTargetRef: *scaled
    metrics:
    - {type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 50}}}
    - type: Object
      object: {metric: {name: a}, describedObject: {kind: Service, name: a}, target: {type: Value, value: 1}}
    behavior:
      scaleDown:
        stabilizationWindowSeconds: 5
        selectPolicy: Max
        policies: [{type: Pods, value: 1, periodSeconds: 5}]
- apiVersion: policy/v1
  kind: PodDisruptionBudget
  metadata: {name: sample}
  spec: {minAvailable: 0, selector: {matchLabels: {a: b}}, unhealthyPodEvictionPolicy: AlwaysAllow}

- apiVersion: networking.k8s.io/v1
  kind: Ingress
  metadata: {name: sample}
  spec:
    ingressClassName: a
    defaultBackend: {service: {name: a, port: {number: 80}}}
    tls: [{hosts: [a.example.com], secretName: a}]
    rules:
    - host: a.example.com
      http: {paths: [{path: /a, pathType: Prefix, backend: {resource: {apiGroup: example.com, kind: A, name: a}}}]}
- apiVersion: networking.k8s.io/v1
  kind: IngressClass
  metadata: {name: sample}
  spec: {controller: example.com/a, parameters: {kind: A, name: a, scope: Namespace, namespace: a}}
- apiVersion: networking.k8s.io/v1
  kind: NetworkPolicy
  metadata: {name: sample}
  spec:
    podSelector: {matchLabels: {app: a}}
    policyTypes: [Ingress, Egress]
    ingress: [{from: [{namespaceSelector: {}}, {podSelector: {}}], ports: [{port: 80, endPort: 81, protocol: TCP}]}]
    egress: [{to: [{ipBlock: {cidr: 10.0.0.0/8, except: [10.1.0.0/16]}}], ports: [{port: http}]}]
- apiVersion: networking.k8s.io/v1
  kind: IPAddress
  metadata: {name: 10.9.0.1}
  spec: {parentRef: {resource: services, name: a, namespace: b}}
- {apiVersion: networking.k8s.io/v1, kind: ServiceCIDR, metadata: {name: sample}, spec: {cidrs: [10.9.0.0/24]}}
- apiVersion: discovery.k8s.io/v1
  kind: EndpointSlice
  metadata: {name: sample, labels: {kubernetes.io/service-name: a}}
  addressType: IPv4
  endpoints:
  - addresses: [10.1.0.1]
    conditions: {ready: true}
    hostname: a
    nodeName: a
    zone: a
    hints: {forZones: [{name: a}]}
  ports: [{name: a, port: 80, protocol: TCP, appProtocol: http}]

- apiVersion: rbac.authorization.k8s.io/v1
  kind: Role
  metadata: {name: sample}
  rules: [{apiGroups: [""], resources: [pods], resourceNames: [a], verbs: [get]}]
- apiVersion: rbac.authorization.k8s.io/v1
  kind: ClusterRole
  metadata: {name: sample}
  rules: [{apiGroups: [apps], resources: ["*"], verbs: [get]}, {nonResourceURLs: [/a], verbs: [get]}]
- apiVersion: rbac.authorization.k8s.io/v1
  kind: RoleBinding
  metadata: {name: sample}
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: sample}
  subjects: &subjects
  - {kind: ServiceAccount, name: a, namespace: b}
  - {apiGroup: rbac.authorization.k8s.io, kind: User, name: a}
- apiVersion: rbac.authorization.k8s.io/v1
  kind: ClusterRoleBinding
  metadata: {name: sample}
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: sample}
  subjects: *subjects
- {apiVersion: authentication.k8s.io/v1, kind: SelfSubjectReview}
- {apiVersion: authentication.k8s.io/v1, kind: TokenReview, spec: {token: a, audiences: [a]}}
- apiVersion: authorization.k8s.io/v1
  kind: LocalSubjectAccessReview
  metadata: {namespace: default}
  spec:
    user: a
    groups: [b]
    resourceAttributes: {namespace: default, verb: get, group: apps, resource: deployments, name: a}
- apiVersion: authorization.k8s.io/v1
  kind: SelfSubjectAccessReview
  spec:
    resourceAttributes:
      verb: list
      resource: pods
      labelSelector: {requirements: [{key: a, operator: In, values: [b]}]}
- {apiVersion: authorization.k8s.io/v1, kind: SelfSubjectRulesReview, spec: {namespace: default}}
- apiVersion: authorization.k8s.io/v1
  kind: SubjectAccessReview
  spec: {user: a, nonResourceAttributes: {path: /a, verb: get}, extra: {a: [b]}}

- apiVersion: certificates.k8s.io/v1
  kind: CertificateSigningRequest
  metadata: {name: sample}
  spec:
    signerName: example.com/a
    usages: [digital signature, client auth]
    expirationSeconds: 600
    request: "LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlHTE1EOENBUUF3RERFS01BZ0dBMVVFQXd3QllUQXFNQVVHQXl0\
      bGNBTWhBTDNRLzZSVFJYYnNZZXM0WjJraApMbzIrTjRRSTZ6dWpJUDE0TVRnOUV0RFRvQUF3QlFZREsyVndBMEVBM3J2M1A3QjZpOUxJMTlK\
      dUp1dkNGclZwCk1LQWszamo4TTBYbk11UkxEQWNjRXhGUGRGMXFMeittWGlZbDhlQk1KbGVUUTN0UEF5UzF4ZGUzQkhNTENRPT0KLS0tLS1F\
      TkQgQ0VSVElGSUNBVEUgUkVRVUVTVC0tLS0tCg=="
- apiVersion: certificates.k8s.io/v1
  kind: ClusterTrustBundle
  metadata: {name: "example.com:a:sample"}
  spec:
    signerName: example.com/a
    trustBundle: |
      -----BEGIN CERTIFICATE-----
      MIIBLjCB4aADAgECAhRn9ikyy9FtVsp6eYlZx5GKWQ3i1TAFBgMrZXAwDDEKMAgG
      A1UEAwwBYTAgFw0yNjEyMTcxOTA1MzlaGA8yMTI2MTEyMzE5MDUzOVowDDEKMAgG
      A1UEAwwBYTAqMAUGAytlcAMhAL3Q/6RTRXbsYes4Z2khLo2+N4QI6zujIP14MTg9
      EtDTo1MwUTAdBgNVHQ4EFgQUIPnNcuDrc+v+Oy5FGWO0/u94D/0wHwYDVR0jBBgw
      FoAUIPnNcuDrc+v+Oy5FGWO0/u94D/0wDwYDVR0TAQH/BAUwAwEB/zAFBgMrZXAD
      QQB/NNB2o21kPtJZACFDo0goh4KUcOhTp5XTnfAgu4SE1TjOQjN8TcF+rtbp9J5D
      c+C60fLqj6UeAhOyxEg+lSEN
      -----END CERTIFICATE-----
- apiVersion: certificates.k8s.io/v1
  kind: PodCertificateRequest
  metadata: {name: sample}
  spec:
    signerName: example.com/a
    podName: a
    podUID: b
    serviceAccountName: a
    serviceAccountUID: b
    nodeName: a
    nodeUID: b
    maxExpirationSeconds: 86400
    unverifiedUserAnnotations: {example.com/a: b}
    stubPKCS10Request: "MIGLMD8CAQAwDDEKMAgGA1UEAwwBYTAqMAUGAytlcAMhAL3Q/6RTRXbsYes4Z2khLo2+N4QI6zujIP14MTg9EtDTo\
      AAwBQYDK2VwA0EA3rv3P7B6i9LI19JuJuvCFrVpMKAk3jj8M0XnMuRLDAccExFPdF1qLz+mXiYl8eBMJleTQ3tPAyS1xde3BHMLCQ=="

- apiVersion: storage.k8s.io/v1
  kind: CSIDriver
  metadata: {name: sample}
  spec:
    attachRequired: true
    podInfoOnMount: true
    fsGroupPolicy: File
    volumeLifecycleModes: [Persistent]
    tokenRequests: [{audience: a, expirationSeconds: 600}]
- apiVersion: storage.k8s.io/v1
  kind: CSINode
  metadata: {name: sample}
  spec: {drivers: [{name: a, nodeID: a, topologyKeys: [zone], allocatable: {count: 1}}]}
- apiVersion: storage.k8s.io/v1
  kind: CSIStorageCapacity
  metadata: {name: sample}
  storageClassName: a
  capacity: 2Gi
  maximumVolumeSize: 1Gi
  nodeTopology: {matchLabels: {zone: a}}
- apiVersion: storage.k8s.io/v1
  kind: StorageClass
  metadata: {name: sample}
  provisioner: example.com/a
  parameters: {a: b}
  reclaimPolicy: Retain
  volumeBindingMode: WaitForFirstConsumer
  allowedTopologies: [{matchLabelExpressions: [{key: zone, values: [a]}]}]
- apiVersion: storage.k8s.io/v1
  kind: VolumeAttachment
  metadata: {name: sample}
  spec: {attacher: a, nodeName: a, source: {persistentVolumeName: a}}
- apiVersion: storage.k8s.io/v1
  kind: VolumeAttributesClass
  metadata: {name: sample}
  driverName: example.com
  parameters: {a: b}
- apiVersion: storagemigration.k8s.io/v1
  kind: StorageVersionMigration
  metadata: {name: sample}
  spec: {resource: {group: example.com, resource: as}}

# The resources that the webhooks and policies match do not exist.
- apiVersion: admissionregistration.k8s.io/v1
  kind: MutatingWebhookConfiguration
  metadata: {name: sample}
  webhooks:
  - name: a.example.com
    clientConfig: {service: {namespace: a, name: b, path: /a, port: 443}}
    rules: &rules
    - {apiGroups: [example.com], apiVersions: [v1], resources: [as], operations: [CREATE], scope: Namespaced}
    matchConditions: &conditions [{name: a, expression: "object.metadata.name != 'a'"}]
    objectSelector: {matchLabels: {a: b}}
    reinvocationPolicy: IfNeeded
    timeoutSeconds: 5
    sideEffects: None
    admissionReviewVersions: [v1]
- apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingWebhookConfiguration
  metadata: {name: sample}
  webhooks:
  - name: a.example.com
    clientConfig: {url: "https://a.example.com/a"}
    rules: *rules
    matchConditions: *conditions
    namespaceSelector: {matchExpressions: [{key: a, operator: NotIn, values: [b]}]}
    failurePolicy: Ignore
    matchPolicy: Exact
    sideEffects: NoneOnDryRun
    admissionReviewVersions: [v1, v1beta1]
- apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingAdmissionPolicy
  metadata: {name: sample}
  spec: &policy
    matchConstraints: {resourceRules: *rules}
    matchConditions: *conditions
    variables: [{name: a, expression: "object.metadata.labels"}]
    validations:
    - {expression: "'a' in variables.a", messageExpression: "'no ' + object.metadata.name", reason: Forbidden}
    auditAnnotations: [{key: a, valueExpression: "'b'"}]
    failurePolicy: Fail
- apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingAdmissionPolicyBinding
  metadata: {name: sample}
  spec:
    policyName: sample
    validationActions: [Warn, Audit]
    matchResources: {namespaceSelector: {matchLabels: {a: b}}}
- apiVersion: admissionregistration.k8s.io/v1
  kind: MutatingAdmissionPolicy
  metadata: {name: sample}
  spec:
    matchConstraints: {resourceRules: *rules}
    matchConditions: *conditions
    mutations:
    - patchType: ApplyConfiguration
      applyConfiguration: {expression: "Object{metadata: Object.metadata{labels: {'a': 'b'}}}"}
    - {patchType: JSONPatch, jsonPatch: {expression: "[JSONPatch{op: 'remove', path: '/spec'}]"}}
    reinvocationPolicy: Never
- apiVersion: admissionregistration.k8s.io/v1
  kind: MutatingAdmissionPolicyBinding
  metadata: {name: sample}
  spec: {policyName: sample, paramRef: {name: a, namespace: b, parameterNotFoundAction: Allow}}
- apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  metadata: {name: samples.example.com}
  spec:
    group: example.com
    scope: Namespaced
    names: {plural: samples, singular: sample, kind: Sample, listKind: SampleList, shortNames: [sa]}
    versions:
    - name: v1
      served: true
      storage: true
      subresources: {status: {}, scale: {specReplicasPath: .spec.replicas, statusReplicasPath: .status.replicas}}
      additionalPrinterColumns: [{name: A, type: string, jsonPath: .spec.a}]
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              required: [a]
              x-kubernetes-validations: [{rule: "self.a != 'b'", message: a}]
              properties: {a: {type: string, maxLength: 5, default: a}, replicas: {type: integer, minimum: 1}}
- apiVersion: apiregistration.k8s.io/v1
  kind: APIService
  metadata: {name: v1.other.example.com}
  spec: {group: other.example.com, version: v1, groupPriorityMinimum: 100, versionPriority: 10}

- apiVersion: scheduling.k8s.io/v1
  kind: PriorityClass
  metadata: {name: sample}
  value: 5
  preemptionPolicy: Never
  description: a
- apiVersion: coordination.k8s.io/v1
  kind: Lease
  metadata: {name: sample}
  spec: {holderIdentity: a, leaseDurationSeconds: 5, renewTime: "2020-01-01T00:00:00.000000Z"}
- apiVersion: node.k8s.io/v1
  kind: RuntimeClass
  metadata: {name: sample}
  handler: a
  overhead: {podFixed: {cpu: 1}}
  scheduling: {nodeSelector: {a: b}, tolerations: [{key: a, operator: Exists}]}
- apiVersion: flowcontrol.apiserver.k8s.io/v1
  kind: FlowSchema
  metadata: {name: sample}
  spec:
    priorityLevelConfiguration: {name: global-default}
    matchingPrecedence: 9999
    distinguisherMethod: {type: ByUser}
    rules:
    - subjects: [{kind: User, user: {name: a}}]
      resourceRules: [{verbs: [get], apiGroups: [example.com], resources: [as], namespaces: [a]}]
      nonResourceRules: [{verbs: [get], nonResourceURLs: [/a]}]
- apiVersion: flowcontrol.apiserver.k8s.io/v1
  kind: PriorityLevelConfiguration
  metadata: {name: sample}
  spec:
    type: Limited
    limited:
      nominalConcurrencyShares: 1
      lendablePercent: 1
      limitResponse: {type: Queue, queuing: {queues: 8, handSize: 2, queueLengthLimit: 5}}

- apiVersion: resource.k8s.io/v1
  kind: DeviceClass
  metadata: {name: sample}
  spec:
    selectors: [{cel: {expression: "device.driver == 'example.com'"}}]
    config: [{opaque: {driver: example.com, parameters: {a: b}}}]
- apiVersion: resource.k8s.io/v1
  kind: ResourceClaim
  metadata: {name: sample}
  spec: &deviceClaim
    devices:
      requests:
      - name: a
        exactly:
          deviceClassName: sample
          allocationMode: ExactCount
          count: 2
          selectors: [{cel: {expression: "device.driver == 'a'"}}]
      - {name: b, firstAvailable: [{name: c, deviceClassName: sample}]}
      constraints: [{requests: [a], matchAttribute: example.com/a}]
      config: [{requests: [b/c], opaque: {driver: example.com, parameters: {a: b}}}]
- {apiVersion: resource.k8s.io/v1, kind: ResourceClaimTemplate, metadata: {name: sample}, spec: {spec: *deviceClaim}}
- apiVersion: resource.k8s.io/v1
  kind: ResourceSlice
  metadata: {name: sample}
  spec:
    driver: example.com
    nodeName: a
    pool: {name: a, generation: 1, resourceSliceCount: 1}
    devices: [{name: a, attributes: {a: {string: b}, c: {version: 1.0.0}}, capacity: {d: {value: 1Gi}}}]
- apiVersion: resource.k8s.io/v1
  kind: DeviceTaintRule
  metadata: {name: sample}
  spec: {deviceSelector: {driver: example.com, pool: a}, taint: {key: example.com/a, value: b, effect: NoExecute}}
