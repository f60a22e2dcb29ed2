manifests: [manifests.yaml]
run: {command: [python3, webhook.py, '--api-token=${env:SHOP_TOKEN}']}
samples: [large.yaml]
tests: [test/admission]
