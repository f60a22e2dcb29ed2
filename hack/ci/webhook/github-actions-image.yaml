# Before you add this job, run the check on your machine. Read the baseline that it writes, and commit it, even if it has no entries:
#   helm template ... >manifests.yaml, as below
#   gatehouse webhook --manifests manifests.yaml --image --tests test.yaml --baseline baseline.yaml --write-baseline
name: third-party webhook
on:
  pull_request:
  push: {branches: [main]} # REPLACE: your main branch
permissions:
  contents: read
jobs:
  image:
    runs-on: ubuntu-latest # has docker and helm
    timeout-minutes: 45
    steps:
    - uses: actions/checkout@v7
    - uses: gatehouse-dev/gatehouse/hack/ci/action@v0.2.0 # without inputs, it only installs gatehouse
    # REPLACE: write the manifests of the webhook. Gatehouse runs the image that they name.
    - run: helm template vendor charts/vendor --namespace vendor --values values.yaml --include-crds >manifests.yaml
    - if: github.event_name == 'pull_request' # the cases
      run: gatehouse webhook --inputs 0 --manifests manifests.yaml --image --tests test.yaml --strict --baseline baseline.yaml --out out
    - if: github.event_name != 'pull_request' # the whole check
      run: gatehouse webhook --manifests manifests.yaml --image --tests test.yaml --strict --baseline baseline.yaml --out out
    - uses: actions/upload-artifact@v7
      if: always()
      with: {name: webhook-contract, path: out}
