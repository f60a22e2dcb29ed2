# .github/workflows/conformance.yaml: runs the conformance suite on your API server. Change the lines marked REPLACE.
name: conformance
on:
  pull_request:
  push:
    branches: [main]
permissions:
  contents: read
  checks: write
jobs:
  conformance:
    runs-on: ubuntu-latest
    steps:
    - uses: actions/checkout@v7
    - uses: gatehouse-dev/gatehouse/hack/ci/action@v0.2.0 # without inputs, it only installs gatehouse
    - run: mkdir -p out
    # REPLACE: build your server, start it in the background, write a kubeconfig, and wait until the server is ready.
    - run: ./start-my-server kubeconfig >out/server.log 2>&1
    - run: >-
        gatehouse conformance --target kubeconfig --kubeconfig kubeconfig --webhook-address 127.0.0.1 --yes
        --baseline baseline.yaml --out out --junit-flavor github
    - uses: mikepenz/action-junit-report@v6
      if: always()
      with:
        report_paths: out/junit.xml
    - uses: actions/upload-artifact@v7
      if: always()
      with:
        name: report
        path: out
