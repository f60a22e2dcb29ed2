# Runs .ci/run, which also works on any machine with Go.
name: ci
on:
  pull_request:
  push:
    branches: [main]
permissions:
  contents: read
jobs:
  ci:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
    - uses: actions/checkout@v4
    - uses: actions/setup-go@v5
      with:
        go-version-file: go.mod
        cache-dependency-path: "**/go.sum"
    - name: Cache the real kube-apiserver
      uses: actions/cache@v4
      with:
        path: ~/.cache/gatehouse/envtest
        key: envtest-${{ runner.os }}-${{ runner.arch }}-${{ hashFiles('hack/envtest-assets/**') }}
    - name: Run all stages
      run: .ci/run
  # The two commands of README.md. This job has never run, and nobody has tried them on macOS.
  macos:
    runs-on: macos-latest
    timeout-minutes: 120
    steps:
    - uses: actions/checkout@v4
    - uses: actions/setup-go@v5
      with:
        go-version-file: go.mod
    - run: make conformance
    - run: make test
      if: ${{ !cancelled() }}
