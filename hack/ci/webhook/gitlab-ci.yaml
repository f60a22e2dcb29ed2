# Before you add this job, run the check on your machine. Read the baseline that it writes, and commit it, even if it has no entries:
#   gatehouse webhook --baseline baseline.yaml --write-baseline
# If gatehouse.yaml sets containerPaths, also install bubblewrap, and allow the job to create user namespaces.
webhook-contract:
  image: golang:1.27 # REPLACE: an image that can build and run your webhook, and has curl
  rules:
  - if: $CI_PIPELINE_SOURCE == "merge_request_event"
    variables: {CHECK_FLAGS: --inputs=0} # the cases and the samples
  - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH # the whole check
  script:
  - curl -fsSL https://github.com/gatehouse-dev/gatehouse/releases/download/v0.2.0/gatehouse_linux_amd64.tar.gz | tar -xzf - gatehouse
  # REPLACE: build the program that gatehouse.yaml runs. It can be in any language.
  - go build -o bin/manager ./cmd
  - ./gatehouse webhook $CHECK_FLAGS --strict --baseline baseline.yaml --out out
  artifacts:
    when: always
    paths: [out]
    reports:
      junit: out/junit.xml
