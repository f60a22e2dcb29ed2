# Objects as users write them. The annotation awaits names a field that the cluster writes later.
{apiVersion: v1, kind: Namespace, metadata: {name: shop}}
---
apiVersion: v1
kind: Node
metadata: {name: worker, labels: {topology.kubernetes.io/zone: a}, annotations: {awaits: spec.podCIDR}}
spec: {taints: [{key: dedicated, effect: NoSchedule}]}
---
{apiVersion: v1, kind: ServiceAccount, metadata: {name: web}}
---
apiVersion: v1
kind: Secret
metadata: {name: web, annotations: {kubernetes.io/service-account.name: web, awaits: data.token}}
type: kubernetes.io/service-account-token
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: web, finalizers: [example.com/keep]}, data: {a: b}}
---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: headless}, spec: {clusterIP: None, ports: [{port: 80}]}}
---
apiVersion: v1
kind: Service
metadata: {name: public}
spec: {type: LoadBalancer, externalTrafficPolicy: Local, ports: [{name: a, port: 80}, {name: b, port: 81}]}
---
apiVersion: v1
kind: Pod
metadata: {name: web, annotations: {awaits: spec.nodeName}}
spec:
  serviceAccountName: web
  serviceAccount: web
  tolerations: [{key: dedicated, operator: Exists}]
  volumes: [{name: data, emptyDir: {}}]
  initContainers: [{name: init, image: "web:v1"}]
  containers: [{name: web, image: "web:v1", volumeMounts: [{name: data, mountPath: /data}]}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, annotations: {awaits: status.observedGeneration}}
spec:
  selector: {matchLabels: {app: web}}
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: "web:v1"}]}}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: agent, annotations: {awaits: status.observedGeneration}}
spec:
  selector: {matchLabels: {app: agent}}
  template: {metadata: {labels: {app: agent}}, spec: {containers: [{name: agent, image: "agent:v1"}]}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, annotations: {awaits: status.observedGeneration}}
spec:
  serviceName: headless
  selector: {matchLabels: {app: db}}
  template: {metadata: {labels: {app: db}}, spec: {containers: [{name: db, image: "db:v1"}]}}
---
apiVersion: apps/v1
kind: ReplicaSet
metadata: {name: cache, annotations: {awaits: status.observedGeneration}}
spec:
  selector: {matchLabels: {app: cache}}
  template: {metadata: {labels: {app: cache}}, spec: {containers: [{name: cache, image: "cache:v1"}]}}
---
apiVersion: v1
kind: ReplicationController
metadata: {name: old, annotations: {awaits: status.observedGeneration}}
spec: {template: {metadata: {labels: {app: old}}, spec: {containers: [{name: old, image: "old:v1"}]}}}
---
apiVersion: batch/v1
kind: Job
metadata: {name: once, annotations: {awaits: status.startTime}}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: once, image: "once:v1"}]}}}
---
apiVersion: batch/v1
kind: Job
metadata: {name: manual}
spec:
  manualSelector: true
  selector: {matchLabels: {job-name: manual}}
  template: {metadata: {labels: {job-name: manual}}, spec: {restartPolicy: Never, containers: [{name: a, image: "a:v1"}]}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: nightly}
spec:
  schedule: "0 0 1 1 *"
  jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: a, image: "a:v1"}]}}}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: free, annotations: {awaits: spec.claimRef.uid}}
spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /free}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: any, annotations: {awaits: spec.volumeName}}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: reserved, annotations: {awaits: spec.claimRef.uid}}
spec: {capacity: {storage: 2Gi}, accessModes: [ReadWriteMany], hostPath: {path: /r}, claimRef: {namespace: shop, name: own}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: own, annotations: {awaits: status.capacity}}
spec: {volumeName: reserved, accessModes: [ReadWriteMany], resources: {requests: {storage: 2Gi}}}
---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: fast}, provisioner: example.com/fast}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: fast, annotations: {awaits: "metadata.annotations[volume.kubernetes.io/storage-provisioner]"}}
spec: {storageClassName: fast, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: all, annotations: {awaits: rules}}
aggregationRule: {clusterRoleSelectors: [{matchLabels: {part: "true"}}]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: part, labels: {part: "true"}}
rules: [{apiGroups: [""], resources: [pods], verbs: [get]}]
---
apiVersion: autoscaling/v1
kind: HorizontalPodAutoscaler
metadata: {name: web, annotations: {awaits: "metadata.annotations[autoscaling.alpha.kubernetes.io/conditions]"}}
spec: {maxReplicas: 2, targetCPUUtilizationPercentage: 50, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: web, annotations: {awaits: status.observedGeneration}}
spec: {minAvailable: 1, selector: {matchLabels: {app: web}}}
---
{apiVersion: v1, kind: ResourceQuota, metadata: {name: web, annotations: {awaits: status.hard}}, spec: {hard: {count/roles: "9"}}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web}, spec: {defaultBackend: {service: {name: web, port: {number: 80}}}}}
---
{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: web}, spec: {podSelector: {}}}
---
apiVersion: networking.k8s.io/v1
kind: ServiceCIDR
metadata: {name: more, annotations: {awaits: metadata.finalizers}}
spec: {cidrs: [10.99.0.0/24]}
---
apiVersion: storage.k8s.io/v1
kind: VolumeAttributesClass
metadata: {name: gold}
driverName: example.com
parameters: {a: b}
---
{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: high}, value: 10}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: web}
webhooks: [{name: web.example.com, clientConfig: {url: "https://127.0.0.1:1"}, sideEffects: None, admissionReviewVersions: [v1]}]
