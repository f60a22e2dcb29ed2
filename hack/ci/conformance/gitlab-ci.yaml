# .gitlab-ci.yml: runs three shards on a real kube-apiserver and merges their reports. The test report has links to the
# files of failed cases.
stages: [build, conformance, report]

default:
  image: golang:1.26

build:
  stage: build
  variables:
    GOCACHE: $CI_PROJECT_DIR/.cache/go-build
    GOMODCACHE: $CI_PROJECT_DIR/.cache/go-mod
  cache:
    key: gatehouse
    paths: [.cache]
  script:
  - git clone --depth 1 https://github.com/gatehouse-dev/gatehouse.git .gatehouse
  - .gatehouse/hack/go -C .gatehouse build -o "$CI_PROJECT_DIR/bin/gatehouse" ./cmd/gatehouse
  artifacts:
    paths: [bin]

conformance:
  stage: conformance
  parallel: 3
  script:
  - export KUBEBUILDER_ASSETS=$(go run sigs.k8s.io/controller-runtime/tools/setup-envtest@release-0.25 use 1.37.x --print path)
  - bin/gatehouse conformance --target envtest --shard "$CI_NODE_INDEX/$CI_NODE_TOTAL" --out "out/shards/$CI_NODE_INDEX"
  artifacts:
    when: always
    paths: [out]

report:
  stage: report
  when: always
  script:
  - mkdir -p out/failures
  - for dir in out/shards/*/failures; do if [ -d "$dir" ]; then cp -R "$dir/." out/failures/; fi; done
  - bin/gatehouse report --from out/shards/*/report.json --json out/report.json --junit out/junit.xml --junit-flavor gitlab --bundles out/failures
  artifacts:
    when: always
    paths: [out]
    reports:
      junit: out/junit.xml
