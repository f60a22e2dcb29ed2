# .github/workflows/conformance.yaml: runs the conformance suite on a real kube-apiserver.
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
    - uses: actions/checkout@v4
      with:
        repository: gatehouse-dev/gatehouse
    - uses: actions/setup-go@v5
      with:
        go-version-file: go.mod
        cache: true # only the first run compiles Kubernetes
    - name: Cache the real kube-apiserver
      uses: actions/cache@v4
      with:
        path: ~/.cache/gatehouse/envtest
        key: envtest-${{ runner.os }}-${{ runner.arch }}-${{ hashFiles('hack/envtest-assets/**') }}
    - run: make conformance TARGET=envtest OUT=out FLAGS='--junit-flavor github'
    - uses: mikepenz/action-junit-report@v5
      if: always()
      with:
        report_paths: out/junit.xml
    - uses: actions/upload-artifact@v4
      if: always()
      with:
        name: report
        path: out
