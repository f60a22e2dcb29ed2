title: Every possible decision of a policy
set: {labels: {}, quality: good, error: "${absent}", kind: ConfigMap}
steps:
- create: {apiVersion: v1, kind: "${kind}", metadata: {name: "${name}", labels: "${labels}"}, data: {quality: "${quality}"}}
  expect: {error: "${error}"}
cases:
- {name: skipped-by-rules, set: {kind: Secret, name: s, quality: "Z29vZA=="}}
- {name: skipped-by-a-condition, set: {name: exempt}}
- {name: allowed, set: {name: good}}
- {name: denied, set: {name: bad, error: {message: bad}}}
- {name: warned, set: {name: poor, quality: poor, labels: {bound: warn}}, expect: {warned: Validation failed}}
- name: audited
  set: {name: poor, quality: poor, labels: {bound: audit}}
  expect: {auditAnnotations: {validation.policy.admission.k8s.io/validation_failure: .+}}
- {name: failed, set: {name: none, quality: "${absent}", error: {message: "no such key: data"}}}
- {name: changed, set: {name: c, labels: {change: "yes"}}}
- {name: not-as-expected, set: {name: bad}}
