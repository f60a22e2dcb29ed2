name: webhook
on: [push, pull_request]
permissions:
  contents: read
  security-events: write # for upload-sarif
jobs:
  contract:
    runs-on: ubuntu-latest
    steps:
    - uses: actions/checkout@v4
    - uses: actions/checkout@v4
      with: {repository: gatehouse-dev/gatehouse, path: .gatehouse}
    - uses: actions/setup-go@v5 # keeps the compiled packages of both modules for the next run
      with: {go-version-file: .gatehouse/go.mod, cache-dependency-path: "**/go.sum"}
    - run: .gatehouse/hack/go -C .gatehouse build -o bin/gatehouse ./cmd/gatehouse
    - run: go build -o bin/manager ./cmd
    - run: .gatehouse/bin/gatehouse webhook --config gatehouse.yaml --out out
    - uses: github/codeql-action/upload-sarif@v4
      if: always()
      with: {sarif_file: out/results.sarif}
    - uses: actions/upload-artifact@v4
      if: always()
      with: {name: webhook-contract, path: out}
