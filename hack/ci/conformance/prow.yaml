# A periodic Prow job. TestGrid shows the junit.xml in its artifacts: one row for each case with the metric duration-seconds,
# and the row "run" with the metrics of the run: case-p50-seconds, case-p90-seconds and case-p99-seconds.
# Prow has no cache, so each run compiles Kubernetes. If your cluster has a volume for that, mount it, and set GOCACHE
# and GOMODCACHE to directories in it.
periodics:
- name: periodic-admission-conformance
  interval: 6h
  decorate: true
  decoration_config:
    timeout: 1h
    grace_period: 2m
  extra_refs:
  - org: gatehouse-dev
    repo: gatehouse
    base_ref: main
  annotations:
    testgrid-dashboards: admission
    testgrid-tab-name: conformance
    description: Admission conformance of kube-apiserver
  spec:
    containers:
    - image: golang:1.26
      command: [bash, -ec]
      args:
      - |
        KUBEBUILDER_ASSETS=$(go run sigs.k8s.io/controller-runtime/tools/setup-envtest@release-0.25 use 1.37.x --print path)
        export KUBEBUILDER_ASSETS
        make conformance TARGET=envtest OUT="$ARTIFACTS" FLAGS='--junit-flavor testgrid'
      resources:
        requests: {cpu: "4", memory: 4Gi}
        limits: {cpu: "4", memory: 4Gi}
