# Before you add this job, run the check on your machine. Read the baseline that it writes, and commit it, even if it has no entries:
#   helm template ... >manifests.yaml, as below
#   gatehouse webhook --manifests manifests.yaml --image --tests test.yaml --baseline baseline.yaml --write-baseline
name: third-party webhook
on: [push, pull_request]
permissions:
  contents: read
jobs:
  image:
    runs-on: ubuntu-latest # has docker and helm
    timeout-minutes: 45
    steps:
    - uses: actions/checkout@v4
    - uses: actions/checkout@v4
      with: {repository: gatehouse-dev/gatehouse, ref: COMMIT, path: .gatehouse}
    - uses: actions/setup-go@v5
      with: {go-version-file: .gatehouse/go.mod, cache: false} # its cache is saved only if the job passes
    - uses: actions/cache/restore@v4
      id: cache
      with:
        key: gatehouse-${{ hashFiles('.gatehouse/go.sum') }}
        path: |
          ~/.cache/go-build
          ~/go/pkg/mod
    - run: make -C .gatehouse build
    - uses: actions/cache/save@v4 # before the check, which may fail
      if: steps.cache.outputs.cache-hit != 'true'
      with:
        key: ${{ steps.cache.outputs.cache-primary-key }}
        path: |
          ~/.cache/go-build
          ~/go/pkg/mod
    - run: helm template vendor charts/vendor --namespace vendor --values values.yaml --include-crds >manifests.yaml
    - run: .gatehouse/bin/gatehouse webhook --manifests manifests.yaml --image --tests test.yaml --strict --baseline baseline.yaml --out out
    - uses: actions/upload-artifact@v4
      if: always()
      with: {name: webhook-contract, path: out}
