# Runs the stages of .ci/run in parallel jobs. The script also works on any machine with Go.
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
    strategy:
      fail-fast: false
      matrix:
        stage: [lint, race, test, fakeapi, envtest] # test includes build
    steps:
    - uses: actions/checkout@v7
      with:
        fetch-depth: 0 # some linters see only the lines that are newer than a commit
    - id: go
      uses: actions/setup-go@v7
      with:
        go-version-file: go.mod
        cache: false # all jobs would share one key, but they compile different packages
    - name: Cache the modules and the compiled packages of the stage
      uses: actions/cache@v6
      with:
        path: |
          ~/go/pkg/mod
          ~/.cache/go-build
        key: go-${{ matrix.stage }}-${{ runner.os }}-${{ runner.arch }}-${{ steps.go.outputs.go-version }}-${{ hashFiles('**/go.sum', 'hack/go') }}
    - name: Cache the real kube-apiserver
      if: matrix.stage == 'test' || matrix.stage == 'envtest'
      uses: actions/cache@v6
      with:
        path: ~/.cache/gatehouse/envtest
        key: envtest-${{ runner.os }}-${{ runner.arch }}-${{ hashFiles('hack/envtest-assets/**') }}
    - name: Run the stage
      run: .ci/run ${{ matrix.stage }}
  # The two commands of README.md. This job has never run, and nobody has tried them on macOS.
  readme:
    runs-on: ${{ matrix.os }}
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        include:
        - {os: ubuntu-latest, go: stable}
        - {os: macos-latest, go-file: go.mod}
    steps:
    - uses: actions/checkout@v7
    - uses: actions/setup-go@v7
      with:
        go-version: ${{ matrix.go }}
        go-version-file: ${{ matrix.go-file }}
    - run: make conformance
    - run: make test
      if: ${{ !cancelled() }}
