bind: true
cases:
- name: too-much
  create:
    apiVersion: v1
    kind: Pod
    metadata: {name: web}
    spec: {containers: [{name: web, image: web, resources: {limits: {memory: 1Gi}}}]}
  expect: denied
