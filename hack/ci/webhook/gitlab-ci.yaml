webhook-contract:
  image: golang:1.26
  variables:
    GOCACHE: $CI_PROJECT_DIR/.cache/go-build
    GOMODCACHE: $CI_PROJECT_DIR/.cache/go-mod
  cache:
    key: gatehouse
    paths: [.cache]
    when: always
  script:
  - git clone --depth 1 https://github.com/gatehouse-dev/gatehouse .gatehouse
  - .gatehouse/hack/go -C .gatehouse build -o bin/gatehouse ./cmd/gatehouse
  - go build -o bin/manager ./cmd
  - .gatehouse/bin/gatehouse webhook --config gatehouse.yaml --out out
  artifacts:
    when: always
    paths: [out/report.json]
    reports:
      junit: out/junit.xml
