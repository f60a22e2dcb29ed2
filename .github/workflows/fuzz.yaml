# Runs each fuzz target for a minute, and looks for flaky tests.
name: fuzz
on:
  schedule:
  - cron: "29 2 * * 1"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  fuzz:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
    - uses: actions/checkout@v7
    - uses: actions/setup-go@v7
      with: {go-version-file: go.mod}
    - run: make fuzz-targets
    - name: Keep the inputs that failed
      uses: actions/upload-artifact@v7
      if: failure()
      with: {name: inputs, path: "**/testdata/fuzz"}
  shuffled:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    steps:
    - uses: actions/checkout@v7
    - uses: actions/setup-go@v7
      with: {go-version-file: go.mod}
    - run: make test-shuffled
