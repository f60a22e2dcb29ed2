# Keeps some users from changing configurations with the label static: protected. The suite can still delete them.
apiVersion: v1
kind: List
items:
- apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingWebhookConfiguration
  metadata: {name: protection.static.k8s.io}
  webhooks:
  - name: protection.static.example.com
    clientConfig: {url: "https://127.0.0.1:1/"}
    objectSelector: {matchLabels: {static: protected}}
    rules: [{operations: [UPDATE, DELETE], apiGroups: [admissionregistration.k8s.io], apiVersions: [v1], resources: [mutatingwebhookconfigurations]}]
    matchConditions: [{name: intruder, expression: "request.userInfo.username.endsWith('-intruder')"}]
    sideEffects: None
    admissionReviewVersions: [v1]
