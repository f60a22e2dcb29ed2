manifests: [manifests.yaml]
tests: [test.yaml]
run:
  command: [python3, webhook.py]
