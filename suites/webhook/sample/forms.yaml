# Common forms of built-in kinds that webhooks easily forget, as strategic merge patches of the samples.
# A container without a name stands for the first one. The forms of a pod also apply to the templates of workloads.
ConfigMap:
- {title: with binary data only, patch: {data: null, binaryData: {keystore: /u3+7QAAAAI=}}}
Secret:
- {title: with binary data, patch: {data: {keystore: /u3+7QAAAAI=}}}
- title: of type kubernetes.io/dockerconfigjson
  patch:
    type: kubernetes.io/dockerconfigjson
    data: {.dockerconfigjson: eyJhdXRocyI6eyJyZWdpc3RyeS5leGFtcGxlIjp7ImF1dGgiOiJhbUZ1WlRwelpXTnlaWFE9In19fQ==}
- title: "of type kubernetes.io/tls, without a certificate yet"
  patch: {type: kubernetes.io/tls, data: {tls.crt: "", tls.key: ""}}
- title: of type helm.sh/release.v1
  patch: {type: helm.sh/release.v1, data: {release: SDRzSUFBQUFBQUFDLzZ2bUFnQ29zLzZZQXdBQUFBPT0=}}
Service:
- {title: of type ExternalName, patch: {spec: {$patch: replace, type: ExternalName, externalName: db.example.com}}}
- title: without a selector or a cluster IP
  patch: {spec: {$patch: replace, type: ClusterIP, clusterIP: None, ports: [{port: 443, protocol: TCP, targetPort: 443}]}}
- {title: of type LoadBalancer, patch: {spec: {type: LoadBalancer}}}
PersistentVolumeClaim:
- {title: for an existing volume, patch: {spec: {storageClassName: "", volumeName: gatehouse-volume}}}
- title: for a copy of another claim
  patch: {spec: {dataSource: {kind: PersistentVolumeClaim, name: gatehouse-source}}}
PersistentVolume:
- {title: of a CSI driver, patch: {spec: {hostPath: null, csi: {driver: csi.example.com, volumeHandle: gatehouse}}}}
Ingress:
- title: with only a default backend
  patch: {spec: {$patch: replace, defaultBackend: {service: {name: gatehouse, port: {name: https}}}}}
- {title: with a host but no paths, patch: {spec: {rules: [{host: gatehouse.example.com}]}}}
- title: with a rule for all hosts
  patch: {spec: {tls: [{}], rules: [{http: {paths: [{pathType: ImplementationSpecific, backend: {service: {name: gatehouse, port: {number: 443}}}}]}}]}}
- title: with a resource as the backend
  patch: {spec: {$patch: replace, defaultBackend: {resource: {apiGroup: example.com, kind: Bucket, name: gatehouse}}}}
Deployment:
- {title: with the strategy Recreate, patch: {spec: {strategy: {type: Recreate, rollingUpdate: null}}}}
- title: with a number for maxUnavailable
  patch: {spec: {strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}}}
StatefulSet:
- title: with a claim template
  patch: {spec: {volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]}}
PodDisruptionBudget:
- {title: with a percentage, patch: {spec: {minAvailable: 50%}}}
- {title: with maxUnavailable, patch: {spec: {minAvailable: null, maxUnavailable: 1}}}
HorizontalPodAutoscaler:
- title: with metrics of pods and other objects
  patch:
    spec:
      metrics:
      - {type: Pods, pods: {metric: {name: requests}, target: {type: AverageValue, averageValue: "10"}}}
      - {type: External, external: {metric: {name: queue}, target: {type: Value, value: "10"}}}
RoleBinding:
- {title: of a service account, patch: {subjects: [{kind: ServiceAccount, name: default, namespace: default}]}}
Pod:
- title: with variables from other places
  patch:
    spec:
      containers:
      - env:
        - {name: GATEHOUSE_POD, valueFrom: {fieldRef: {apiVersion: v1, fieldPath: metadata.name}}}
        - {name: GATEHOUSE_CPU, valueFrom: {resourceFieldRef: {resource: limits.cpu, divisor: "0"}}}
        - {name: GATEHOUSE_EMPTY}
        envFrom:
        - secretRef: {name: gatehouse-missing, optional: true}
        - configMapRef: {name: gatehouse-missing, optional: true}
- {title: with an image without a registry or a tag, patch: {spec: {containers: [{image: busybox}]}}}
- title: with probes that do not use HTTP
  patch:
    spec:
      containers:
      - livenessProbe: {httpGet: null, exec: {command: ["true"]}}
        readinessProbe: {httpGet: null, tcpSocket: {port: 8080}}
        startupProbe: {httpGet: null, grpc: {port: 8080}}
- title: with a preferred node affinity
  patch:
    spec:
      affinity:
        nodeAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - {weight: 1, preference: {matchExpressions: [{key: example.com/fast, operator: Exists}]}}
- title: with an extended resource
  patch: {spec: {containers: [{resources: {limits: {example.com/gpu: "1"}, requests: {example.com/gpu: "1"}}}]}}
- title: with a volume of each common type
  patch:
    spec:
      volumes:
      - {name: gatehouse-claim, persistentVolumeClaim: {claimName: gatehouse}}
      - {name: gatehouse-empty, emptyDir: {}}
      - {name: gatehouse-temporary, ephemeral: {volumeClaimTemplate: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}}}
      - {name: gatehouse-driver, csi: {driver: csi.example.com}}
