manifests: [manifests.yaml]
run:
  command: [python3, webhook.py]
