manifests: [policy.yaml, ../crd/bases]
cases:
- name: two
  create: {apiVersion: net.example.com/v1, kind: Relay, metadata: {name: a}, spec: {target: "db:80", replicas: 2}}
  expect: allowed
- name: one
  create: {apiVersion: net.example.com/v1, kind: Relay, metadata: {name: a}, spec: {target: "db:80", replicas: 1}}
  expect: {denied: at least 2 replicas}
