# The values that Variations tries in addition to those that it derives from schemas. Each entry
# under metadata, pod and kinds is one variation: a list of edits that are applied together.

# Values for string fields whose names end in one of the names, ignoring case: "image" also matches
# sidecarImage. The first value is the one that a newly added field gets first.
strings:
- {names: [image], values: ["registry.example/gatehouse/other:v1", "busybox", "registry.example:5000/gatehouse/other:latest"]}
- {names: [schedule, cron], values: ["*/5 * * * *", "0 3 1,15 * 1-5"]}
- {names: [timeout, interval, duration, period, delay, ttl], values: [1m0s, 0s]}
- {names: [cpu], values: [100m, "0", "2"]}
- {names: [memory, storage, size], values: [64Mi, "0"]}
- {names: [url], values: ["https://gatehouse.example.com/path"]}
- {names: [timezone], values: [Etc/UTC]}
- {names: [transitiontime], values: ["2020-01-31T12:00:00Z"]}

# Suffixes of the names of fields that refer to another object. A suffix also matches in the plural
# or before "name": "secret" matches imagePullSecrets and secretName.
references: [ref, reference, secret, configmap, claim, serviceaccount, class]

# Condition types that variations set to True in status.conditions.
conditions: [Ready, Complete]

# Optional fields that controllers or users always set, as FIELD or PARENT.FIELD. A generated struct
# gets them, and no variation removes them.
implied: [lastTransitionTime, projected.sources]

# Variations of the metadata, for objects of every kind.
metadata:
- [{op: set, path: [metadata, labels, example.com/team], value: web}, {op: set, path: [metadata, annotations, example.com/owner], value: jane}]
- [{op: remove, path: [metadata, name]}, {op: set, path: [metadata, generateName], value: gatehouse-}]
- [{op: set, path: [metadata, name], value: gatehouse.example.com}]
- [{op: set, path: [metadata, name], value: gatehouse-a-name-of-63-characters-which-is-the-limit-for-labels}]
- [{op: set, path: [metadata, name], value: gatehouse-a-name-of-more-than-63-characters-which-is-too-long-for-the-value-of-a-label}]
- [{op: set, path: [metadata, ownerReferences], value: [{apiVersion: example.com/v1, kind: TrainingJob, name: owner, uid: 123e4567-e89b-42d3-a456-426614174000, controller: true}]}]
- [{op: remove, path: [metadata, ownerReferences]}]

# Variations of a pod spec, in a Pod or in a pod template. The paths are relative to the pod spec. A
# removal inside a list item applies to all items of the list.
pod:
- - {op: append, path: [containers, 0, env], value: {name: GATEHOUSE_POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}}
  - {op: append, path: [containers, 0, env], value: {name: GATEHOUSE_EMPTY}}
  - {op: append, path: [containers, 0, env], value: {name: GATEHOUSE_KEY, valueFrom: {secretKeyRef: {name: gatehouse-missing, key: a, optional: true}}}}
- - {op: append, path: [containers, 0, envFrom], value: {secretRef: {name: gatehouse-missing, optional: true}}}
  - {op: append, path: [containers, 0, envFrom], value: {configMapRef: {name: gatehouse-missing, optional: true}}}
- [{op: append, path: [initContainers], value: {name: gatehouse-a-name-of-63-characters-which-is-the-limit-for-labels, image: "registry.example/first:v1"}}]
- [{op: append, path: [initContainers], value: {name: gatehouse-sidecar, image: "registry.example/sidecar:v1", restartPolicy: Always}}]
- [{op: set, path: [containers, 0, name], value: gatehouse-a-container-whose-name-has-63-characters-is-the-limit}]
- [{op: append, path: [tolerations], value: {key: example.com/dedicated, operator: Exists}}]
- [{op: append, path: [imagePullSecrets], value: {name: gatehouse}}]
- [{op: set, path: [nodeSelector, example.com/pool], value: fast}]
- [{op: set, path: [hostNetwork], value: true}]
- [{op: set, path: [automountServiceAccountToken], value: false}]
- - {op: set, path: [automountServiceAccountToken], value: false} # the token is a volume too
  - {op: remove, path: [volumes]}
  - {op: remove, path: [containers, 0, volumeMounts]}
  - {op: remove, path: [containers, 0, volumeDevices]}
  - {op: remove, path: [initContainers, 0, volumeMounts]}
  - {op: remove, path: [initContainers, 0, volumeDevices]}
- - {op: set, path: [containers, 0, livenessProbe], value: {exec: {command: ["true"]}}}
  - {op: set, path: [containers, 0, readinessProbe], value: {tcpSocket: {port: 8080}}}
  - {op: set, path: [containers, 0, startupProbe], value: {grpc: {port: 8080}}}
- - op: set
    path: [affinity, nodeAffinity, preferredDuringSchedulingIgnoredDuringExecution]
    value: [{weight: 1, preference: {matchExpressions: [{key: example.com/fast, operator: Exists}]}}]
- - op: set
    path: [affinity, nodeAffinity, requiredDuringSchedulingIgnoredDuringExecution, nodeSelectorTerms]
    value: [{matchExpressions: [{key: example.com/fast, operator: Exists}]}]
- [{op: set, path: [containers, 0, resources], value: {limits: {example.com/gpu: "1"}, requests: {example.com/gpu: "1"}}}]
- [{op: set, path: [containers, 0, resources], value: {requests: {cpu: "16", memory: 64Gi}}}] # above a default limit
- - {op: append, path: [volumes], value: {name: gatehouse-claim, persistentVolumeClaim: {claimName: gatehouse}}}
  - {op: append, path: [volumes], value: {name: gatehouse-empty, emptyDir: {}}}
  - {op: append, path: [volumes], value: {name: gatehouse-driver, csi: {driver: csi.example.com}}}
- - {op: append, path: [volumes], value: {name: gatehouse-host, hostPath: {path: /var/lib}}}
  - {op: append, path: [containers, 0, volumeMounts], value: {name: gatehouse-host, mountPath: /host}}

# Variations for single built-in kinds: common forms that a sample may not cover.
kinds:
  ConfigMap:
  - [{op: remove, path: [data]}, {op: set, path: [binaryData], value: {keystore: /u3+7QAAAAI=}}]
  Secret:
  - [{op: set, path: [data, keystore], value: /u3+7QAAAAI=}]
  - [{op: set, path: [type], value: kubernetes.io/dockerconfigjson}, {op: set, path: [data], value: {.dockerconfigjson: eyJhdXRocyI6e319}}]
  - [{op: set, path: [type], value: kubernetes.io/tls}, {op: set, path: [data], value: {tls.crt: "", tls.key: ""}}]
  - [{op: set, path: [type], value: helm.sh/release.v1}, {op: set, path: [data], value: {release: SDRzSUFBQUFBQUFDLzZ2bUFnQ29zLzZZQXdBQUFBPT0=}}]
  Service:
  - [{op: set, path: [spec], value: {type: ExternalName, externalName: db.example.com}}]
  - [{op: set, path: [spec], value: {clusterIP: None, ports: [{port: 443}]}}]
  PersistentVolumeClaim:
  - [{op: set, path: [spec, storageClassName], value: ""}, {op: set, path: [spec, volumeName], value: gatehouse}]
  - [{op: set, path: [spec, dataSource], value: {kind: PersistentVolumeClaim, name: gatehouse-source}}]
  PersistentVolume:
  - [{op: remove, path: [spec, hostPath]}, {op: set, path: [spec, csi], value: {driver: csi.example.com, volumeHandle: gatehouse}}]
  Ingress:
  - [{op: set, path: [spec], value: {defaultBackend: {service: {name: gatehouse, port: {name: https}}}}}]
  - [{op: set, path: [spec], value: {defaultBackend: {resource: {apiGroup: example.com, kind: Bucket, name: gatehouse}}}}]
  Deployment:
  - [{op: set, path: [spec, strategy], value: {type: Recreate}}]
  - [{op: set, path: [spec, strategy], value: {rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}}]
  StatefulSet:
  - [{op: set, path: [spec, volumeClaimTemplates], value: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]}]
  PodDisruptionBudget:
  - [{op: set, path: [spec, minAvailable], value: 50%}]
  - [{op: remove, path: [spec, minAvailable]}, {op: set, path: [spec, maxUnavailable], value: 1}]
  HorizontalPodAutoscaler:
  - - {op: append, path: [spec, metrics], value: {type: Pods, pods: {metric: {name: requests}, target: {type: AverageValue, averageValue: "10"}}}}
    - {op: append, path: [spec, metrics], value: {type: External, external: {metric: {name: queue}, target: {type: Value, value: "10"}}}}
  RoleBinding:
  - [{op: set, path: [subjects], value: [{kind: ServiceAccount, name: default, namespace: default}]}]
