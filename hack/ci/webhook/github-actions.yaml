# Before you add this job, run the check on your machine. Read the baseline that it writes, and commit it, even if it has no entries:
#   gatehouse webhook --baseline baseline.yaml --write-baseline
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
      with: {repository: gatehouse-dev/gatehouse, ref: COMMIT, path: .gatehouse}
    - uses: actions/setup-go@v5
      with: {go-version-file: .gatehouse/go.mod, cache: false} # its cache is saved only if the job passes
    - uses: actions/cache/restore@v4
      id: cache
      with:
        key: webhook-${{ hashFiles('go.sum', '.gatehouse/go.sum') }}
        path: |
          ~/.cache/go-build
          ~/go/pkg/mod
    - run: .gatehouse/hack/go -C .gatehouse build -o bin/gatehouse ./cmd/gatehouse
    - run: go build -o bin/manager ./cmd
    - uses: actions/cache/save@v4 # before the check, which may fail
      if: steps.cache.outputs.cache-hit != 'true'
      with:
        key: ${{ steps.cache.outputs.cache-primary-key }}
        path: |
          ~/.cache/go-build
          ~/go/pkg/mod
    - run: .gatehouse/bin/gatehouse webhook --strict --baseline baseline.yaml --out out
    - uses: github/codeql-action/upload-sarif@v4 # the token for a fork may not write
      if: always() && hashFiles('out/results.sarif') != '' && !github.event.pull_request.head.repo.fork
      with: {sarif_file: out/results.sarif}
    - uses: actions/upload-artifact@v4
      if: always()
      with: {name: webhook-contract, path: out}
