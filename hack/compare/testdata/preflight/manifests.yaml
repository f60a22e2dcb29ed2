apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: strict}
spec:
  selector: {matchLabels: {app: web}}
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: web}]}}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: agent, namespace: strict}
spec:
  selector: {matchLabels: {app: agent}}
  template: {metadata: {labels: {app: agent}}, spec: {containers: [{name: main, image: web}]}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: small, namespace: limited}
spec:
  selector: {matchLabels: {app: small}}
  template: {metadata: {labels: {app: small}}, spec: {containers: [{name: main, image: web}]}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: large, namespace: limited}
spec:
  selector: {matchLabels: {app: large}}
  template: {metadata: {labels: {app: large}}, spec: {containers: [{name: main, image: web, resources: {limits: {memory: 1Gi}}}]}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: nightly, namespace: limited}
spec:
  schedule: "@daily"
  jobTemplate:
    spec:
      template: {metadata: {labels: {app: nightly}}, spec: {restartPolicy: Never, containers: [{name: main, image: web, resources: {limits: {memory: 1Gi}}}]}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: limited}
spec:
  replicas: 1
  podManagementPolicy: Parallel
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 2Gi}}}}]
  selector: {matchLabels: {app: db}}
  template: {metadata: {labels: {app: db}}, spec: {containers: [{name: main, image: web}]}}
---
apiVersion: batch/v1
kind: Job
metadata: {name: plain, namespace: counted}
spec:
  template: {metadata: {labels: {app: plain}}, spec: {restartPolicy: Never, containers: [{name: main, image: web}]}}
---
apiVersion: batch/v1
kind: Job
metadata: {name: mutated, namespace: counted}
spec:
  completionMode: Indexed
  completions: 2
  parallelism: 2
  template: {metadata: {labels: {app: mutated}}, spec: {restartPolicy: Never, containers: [{name: main, image: web}]}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: no-class, namespace: default}
spec:
  selector: {matchLabels: {app: no-class}}
  template: {metadata: {labels: {app: no-class}}, spec: {priorityClassName: missing, containers: [{name: main, image: web}]}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: no-account, namespace: default}
spec:
  selector: {matchLabels: {app: no-account}}
  template: {metadata: {labels: {app: no-account}}, spec: {serviceAccountName: missing, containers: [{name: main, image: web}]}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: nnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnn, namespace: default}
spec:
  replicas: 1
  podManagementPolicy: Parallel
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
  selector: {matchLabels: {app: long}}
  template: {metadata: {labels: {app: long}}, spec: {containers: [{name: main, image: web}]}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: plain, namespace: labeled}
spec:
  selector: {matchLabels: {app: plain}}
  template: {metadata: {labels: {app: plain}}, spec: {containers: [{name: main, image: web}]}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: outside, namespace: labeled, labels: {team: a}}
spec:
  selector: {matchLabels: {app: outside}}
  template: {metadata: {labels: {app: outside}}, spec: {containers: [{name: main, image: web}]}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: nightly, namespace: labeled}
spec:
  schedule: "@daily"
  jobTemplate:
    spec:
      template: {metadata: {labels: {app: nightly}}, spec: {restartPolicy: Never, containers: [{name: main, image: web}]}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: claims}
spec:
  replicas: 2
  podManagementPolicy: Parallel
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
  selector: {matchLabels: {app: db}}
  template: {metadata: {labels: {app: db}}, spec: {containers: [{name: main, image: web}]}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: full}
spec:
  replicas: 3
  selector: {matchLabels: {app: web}}
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: web}]}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: full}
spec:
  replicas: 2
  podManagementPolicy: Parallel
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
  selector: {matchLabels: {app: db}}
  template: {metadata: {labels: {app: db}}, spec: {containers: [{name: main, image: web}]}}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: agent, namespace: full}
spec:
  selector: {matchLabels: {app: agent}}
  template: {metadata: {labels: {app: agent}}, spec: {containers: [{name: main, image: web}]}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: nightly, namespace: full}
spec:
  schedule: "@daily"
  jobTemplate:
    spec:
      template: {metadata: {labels: {app: nightly}}, spec: {restartPolicy: Never, containers: [{name: main, image: web}]}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: overfull}
spec:
  replicas: 3
  selector: {matchLabels: {app: web}}
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: web}]}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: overfull}
spec:
  replicas: 2
  podManagementPolicy: Parallel
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
  selector: {matchLabels: {app: db}}
  template: {metadata: {labels: {app: db}}, spec: {containers: [{name: main, image: web}]}}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: agent, namespace: overfull}
spec:
  selector: {matchLabels: {app: agent}}
  template: {metadata: {labels: {app: agent}}, spec: {containers: [{name: main, image: web}]}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: nightly, namespace: overfull}
spec:
  schedule: "@daily"
  jobTemplate:
    spec:
      template: {metadata: {labels: {app: nightly}}, spec: {restartPolicy: Never, containers: [{name: main, image: web}]}}
