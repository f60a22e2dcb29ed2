# A periodic Prow job that runs the conformance suite on your API server. Change the lines marked REPLACE.
# TestGrid shows the junit.xml in its artifacts: one row for each case with the metric duration-seconds, and the row "run"
# with the metrics of the run: case-p50-seconds, case-p90-seconds and case-p99-seconds.
periodics:
- name: periodic-admission-conformance
  interval: 6h
  decorate: true
  decoration_config:
    timeout: 1h
    grace_period: 2m
  extra_refs:
  - org: my-org # REPLACE: the repository of your server
    repo: my-server
    base_ref: main
  annotations:
    testgrid-dashboards: admission
    testgrid-tab-name: conformance
    description: Admission conformance of the API server
  spec:
    containers:
    - image: buildpack-deps:stable # REPLACE: an image that can build your server, and has curl
      command: [bash, -ec]
      args:
      - |
        curl -fsSL https://github.com/gatehouse-dev/gatehouse/releases/download/v0.2.0/gatehouse_linux_amd64.tar.gz | tar -xzf - gatehouse
        # REPLACE: build your server, start it in the background, write a kubeconfig, and wait until the server is ready.
        ./start-my-server kubeconfig >"$ARTIFACTS/server.log" 2>&1
        ./gatehouse conformance --target kubeconfig --kubeconfig kubeconfig --webhook-address 127.0.0.1 --yes \
          --baseline baseline.yaml --out "$ARTIFACTS" --junit-flavor testgrid
      resources:
        requests: {cpu: "4", memory: 4Gi}
        limits: {cpu: "4", memory: 4Gi}
