# Runs the conformance suite on a real kube-apiserver of each version except the pinned one, which ci.yaml runs.
name: versions
on:
  schedule:
  - cron: "17 3 * * 1"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  list:
    runs-on: ubuntu-latest
    outputs:
      versions: ${{ steps.read.outputs.versions }}
    steps:
    - uses: actions/checkout@v7
    - id: read
      run: echo "versions=$(grep -o '^1[^ ]*' hack/envtest-assets/versions | jq -R . | jq -cs .)" >>"$GITHUB_OUTPUT"
  conformance:
    needs: list
    runs-on: ubuntu-latest
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        kubernetes: ${{ fromJSON(needs.list.outputs.versions) }}
    steps:
    - uses: actions/checkout@v7
    - uses: actions/setup-go@v7
      with:
        go-version-file: go.mod
        cache-dependency-path: "**/go.sum"
    - name: Cache the real kube-apiserver
      uses: actions/cache@v6
      with:
        path: ~/.cache/gatehouse/envtest
        key: envtest-${{ matrix.kubernetes }}-${{ runner.os }}-${{ runner.arch }}-${{ hashFiles('hack/envtest-assets/**') }}
    - name: Run the conformance suite
      run: make conformance TARGET=envtest KUBERNETES=${{ matrix.kubernetes }}
