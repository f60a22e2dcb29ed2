# Tests the cluster that it runs in, with one shard of the suite in each pod. `collect` merges the reports. To change the
# number of shards, change completions, parallelism and SHARDS.
apiVersion: v1
kind: Namespace
metadata:
  name: gatehouse
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: gatehouse
  namespace: gatehouse
---
# The suite creates webhook configurations and policies and impersonates users.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: gatehouse-conformance
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin}
subjects:
- {kind: ServiceAccount, name: gatehouse, namespace: gatehouse}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: gatehouse
  namespace: gatehouse
spec:
  completionMode: Indexed
  completions: 3
  parallelism: 3
  backoffLimitPerIndex: 1
  maxFailedIndexes: 0
  template:
    spec:
      serviceAccountName: gatehouse
      restartPolicy: Never
      # The program deletes its objects when it is stopped.
      terminationGracePeriodSeconds: 90
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      containers:
      - name: gatehouse
        image: gatehouse:v0.2.0 # REPLACE: the image that you built from Containerfile
        command: [run-shard]
        env:
        - {name: SHARDS, value: "3"}
        - name: POD_IP
          valueFrom: {fieldRef: {fieldPath: status.podIP}}
        resources:
          requests: {cpu: 500m, memory: 512Mi}
          limits: {memory: 2Gi}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        volumeMounts:
        - {name: tmp, mountPath: /tmp} # for reports
      volumes:
      - name: tmp
        emptyDir: {}
