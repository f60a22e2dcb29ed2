# .gitlab-ci.yml: runs three shards, each on its own instance of your API server, and merges their reports. The test report
# has links to the files of failed cases. Change the lines marked REPLACE.
stages: [conformance, report]

default:
  image: buildpack-deps:stable # REPLACE: an image that can build your server, and has curl
  before_script:
  - curl -fsSL https://github.com/gatehouse-dev/gatehouse/releases/download/v0.2.0/gatehouse_linux_amd64.tar.gz | tar -xzf - gatehouse

conformance:
  stage: conformance
  parallel: 3
  script:
  - mkdir -p out
  # REPLACE: build your server, start it in the background, write a kubeconfig, and wait until the server is ready.
  # Its URL must be the same in each shard, or the reports cannot be merged: use a fixed port.
  - ./start-my-server kubeconfig >"out/server-$CI_NODE_INDEX.log" 2>&1
  - >-
    ./gatehouse conformance --target kubeconfig --kubeconfig kubeconfig --webhook-address 127.0.0.1 --yes
    --baseline baseline.yaml --shard "$CI_NODE_INDEX/$CI_NODE_TOTAL" --out "out/shards/$CI_NODE_INDEX"
  artifacts:
    when: always
    paths: [out]

report:
  stage: report
  when: always
  script:
  - mkdir -p out/failures
  - for dir in out/shards/*/failures; do if [ -d "$dir" ]; then cp -R "$dir/." out/failures/; fi; done
  - ./gatehouse report --from out/shards/*/report.json --json out/report.json --junit out/junit.xml --junit-flavor gitlab --bundles out/failures
  artifacts:
    when: always
    paths: [out]
    reports:
      junit: out/junit.xml
