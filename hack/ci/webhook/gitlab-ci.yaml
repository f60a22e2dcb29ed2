# Before you add this job, run the check on your machine. Read the baseline that it writes, and commit it, even if it has no entries:
#   gatehouse webhook --baseline baseline.yaml --write-baseline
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
  - git init -q .gatehouse
  - git -C .gatehouse fetch --depth 1 https://github.com/gatehouse-dev/gatehouse COMMIT
  - git -C .gatehouse checkout -q FETCH_HEAD
  - .gatehouse/hack/go -C .gatehouse build -o bin/gatehouse ./cmd/gatehouse
  - go build -o bin/manager ./cmd
  - .gatehouse/bin/gatehouse webhook --strict --baseline baseline.yaml --out out
  artifacts:
    when: always
    paths: [out]
    reports:
      junit: out/junit.xml
