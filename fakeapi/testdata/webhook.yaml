# The form of kubebuilder's config/webhook/manifests.yaml.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: validating-webhook-configuration
webhooks:
- name: vconfigmap-v1.kb.io
  clientConfig:
    service: {namespace: system, name: webhook-service, path: /validate--v1-configmap}
  rules:
  - {operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [configmaps]}
  namespaceSelector: {matchLabels: {guarded: "yes"}}
  sideEffects: None
  admissionReviewVersions: [v1]
