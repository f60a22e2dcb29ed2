manifests: [manifests.yaml]
run:
  command: [python3, webhook.py]
  dir: ${configDir}
  env: {PORT: "${port}", CERTS: "${certDir}"}
samples:
  admitted: [large.yaml]
