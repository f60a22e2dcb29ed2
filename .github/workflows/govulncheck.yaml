# Looks for known vulnerabilities in the code that Gatehouse calls.
name: govulncheck
on:
  schedule:
  - cron: "43 4 * * 1"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  govulncheck:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
    - uses: actions/checkout@v7
    - uses: actions/setup-go@v7
      with:
        go-version: "1.27" # as in release.yaml: go-version-file would select the oldest patch
        check-latest: true
        cache: false
    - run: go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./...
