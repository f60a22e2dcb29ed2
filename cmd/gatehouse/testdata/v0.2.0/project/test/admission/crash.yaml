# This case fails until the bug is fixed. Copy the file to your tables, or add the case to one of them.
cases:
- name: answers-deployment-create-metadata-labels
  create:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: shop}
    spec:
      replicas: 20
      selector: {matchLabels: {app: shop}}
      template:
        metadata: {labels: {app: shop}}
        spec: {containers: [{image: 'registry.example/shop:v1', name: shop}]}
  expect: answered
