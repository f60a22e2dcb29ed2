manifests: [manifests.yaml]
run:
  command: [python3, webhook.py]
samples:
  admitted: [large.yaml]
