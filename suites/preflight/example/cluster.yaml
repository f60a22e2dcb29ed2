apiVersion: v1
kind: Namespace
metadata:
  name: shop
  labels: {pod-security.kubernetes.io/enforce: baseline}
---
apiVersion: v1
kind: LimitRange
metadata: {name: limits, namespace: shop}
spec:
  limits: [{type: Container, max: {memory: 400Mi}}]
---
apiVersion: v1
kind: ResourceQuota
metadata: {name: memory, namespace: shop}
spec:
  hard: {limits.memory: 2Gi}
