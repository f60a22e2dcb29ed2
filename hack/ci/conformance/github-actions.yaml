# .github/workflows/conformance.yaml: runs three shards on a real kube-apiserver and merges their reports.
name: conformance
on:
  pull_request:
  push:
    branches: [main]
permissions:
  contents: read
  checks: write
jobs:
  build:
    runs-on: ubuntu-latest
    steps:
    - uses: actions/checkout@v4
      with:
        repository: gatehouse-dev/gatehouse
    - uses: actions/setup-go@v5 # keeps the compiled packages for the next run
      with:
        go-version-file: go.mod
    - name: Build
      run: hack/go build -o bin/gatehouse ./cmd/gatehouse
    - uses: actions/upload-artifact@v4
      with:
        name: gatehouse
        path: bin/gatehouse
  shard:
    runs-on: ubuntu-latest
    needs: [build]
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3]
    steps:
    - uses: actions/setup-go@v5 # for setup-envtest
      with:
        go-version: stable
        cache: false
    - uses: actions/download-artifact@v4
      with:
        name: gatehouse
        path: bin
    - run: chmod +x bin/gatehouse
    - name: Run
      env:
        SHARD: ${{ matrix.shard }}
      run: |
        KUBEBUILDER_ASSETS=$(go run sigs.k8s.io/controller-runtime/tools/setup-envtest@release-0.25 use 1.37.x --print path)
        export KUBEBUILDER_ASSETS
        bin/gatehouse conformance --target envtest --shard "$SHARD/3" --out "out/$SHARD"
    - uses: actions/upload-artifact@v4
      if: always()
      with:
        name: shard-${{ matrix.shard }}
        path: out
  report:
    runs-on: ubuntu-latest
    needs: [shard]
    if: always()
    steps:
    - uses: actions/download-artifact@v4
      with:
        name: gatehouse
        path: bin
    - run: chmod +x bin/gatehouse
    - uses: actions/download-artifact@v4
      with:
        pattern: shard-*
        merge-multiple: true
        path: out
    - name: Merge
      run: bin/gatehouse report --from out/*/report.json --json out/report.json --junit out/junit.xml --junit-flavor github
    - uses: mikepenz/action-junit-report@v5
      if: always()
      with:
        report_paths: out/junit.xml
    - uses: actions/upload-artifact@v4
      if: always()
      with:
        name: report
        path: out
