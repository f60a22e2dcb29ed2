# The server must read this file, and extension.json.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: yml.static.k8s.io}
webhooks:
- name: yml.static.example.com
  clientConfig: {url: "https://127.0.0.1:1/"}
  objectSelector: {matchLabels: {static: yml}}
  rules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [secrets]}]
  sideEffects: None
  admissionReviewVersions: [v1]
