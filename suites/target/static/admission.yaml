# The template of the --admission-control-config-file for cases that need static-configurations or webhook-credentials.
apiVersion: apiserver.config.k8s.io/v1
kind: AdmissionConfiguration
plugins:
- name: MutatingAdmissionWebhook
  configuration:
    apiVersion: apiserver.config.k8s.io/v1
    kind: WebhookAdmissionConfiguration
    {{if .CredentialsPort}}kubeConfigFile: {{.Dir}}/mutating.kubeconfig{{end}}
    {{if .HasManifests}}staticManifestsDir: {{.Dir}}/mutating-webhooks{{end}}
    {{if .Order}}staticOrder: {{.Order}}{{end}}
- name: ValidatingAdmissionWebhook
  configuration:
    apiVersion: apiserver.config.k8s.io/v1
    kind: WebhookAdmissionConfiguration
    {{if .CredentialsPort}}kubeConfigFile: {{.Dir}}/validating.kubeconfig{{end}}
    {{if .HasManifests}}staticManifestsDir: {{.Dir}}/validating-webhooks{{end}}
{{if .HasManifests}}
- name: MutatingAdmissionPolicy
  configuration:
    apiVersion: apiserver.config.k8s.io/v1
    kind: MutatingAdmissionPolicyConfiguration
    staticManifestsDir: {{.Dir}}/mutating-policies
- name: ValidatingAdmissionPolicy
  configuration:
    apiVersion: apiserver.config.k8s.io/v1
    kind: ValidatingAdmissionPolicyConfiguration
    staticManifestsDir: {{.Dir}}/validating-policies
{{end}}
