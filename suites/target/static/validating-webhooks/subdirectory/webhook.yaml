# The API server must ignore this file. Otherwise, the case static-configurations/other-files/ignored fails.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: subdirectory.static.k8s.io}
webhooks:
- name: subdirectory.example.com
  clientConfig: {url: "https://127.0.0.1:1/"}
  rules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [configmaps]}]
  objectSelector: {matchLabels: {gatehouse.dev/static: ignored}}
  sideEffects: None
  admissionReviewVersions: [v1]
