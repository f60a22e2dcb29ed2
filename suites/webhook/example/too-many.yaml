apiVersion: apps/v1
kind: Deployment
metadata: {name: shop, labels: {size: small}}
spec:
  replicas: 11
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec: {containers: [{name: shop, image: "registry.example/shop:v1"}]}
