apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: replicas, annotations: {cert-manager.io/inject-ca-from: guard/replicas}}
webhooks:
- name: replicas.example.com
  clientConfig: {service: {name: replicas, namespace: guard, path: /validate}}
  rules: [{operations: [CREATE, UPDATE], apiGroups: [apps], apiVersions: [v1], resources: [deployments]}]
  namespaceSelector: {matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, values: [kube-system, guard]}]}
  sideEffects: None
  admissionReviewVersions: [v1]
---
apiVersion: v1
kind: Service
metadata: {name: replicas, namespace: guard}
spec: {selector: {app: replicas}, ports: [{port: 443, targetPort: 8443}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: replicas, namespace: guard}
spec:
  replicas: 2
  selector: {matchLabels: {app: replicas}}
  template:
    metadata: {labels: {app: replicas}}
    spec:
      containers:
      - name: webhook
        image: registry.example/replicas:v1
        command: [python3, /app/webhook.py]
        env: [{name: PORT, value: "8443"}, {name: CERTS, value: /certs}]
        volumeMounts: [{name: certs, mountPath: /certs}]
      volumes: [{name: certs, secret: {secretName: replicas}}]
