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
      with: {repository: gatehouse-dev/gatehouse, path: .gatehouse}
    - uses: actions/setup-go@v5
      with: {go-version-file: .gatehouse/go.mod, cache-dependency-path: .gatehouse/go.sum}
    - run: make -C .gatehouse build
    - run: helm template vendor charts/vendor --namespace vendor --values values.yaml --include-crds >manifests.yaml
    - run: .gatehouse/bin/gatehouse webhook --manifests manifests.yaml --image --tests test.yaml --out out
    - uses: actions/upload-artifact@v4
      if: always()
      with: {name: webhook-contract, path: out}
