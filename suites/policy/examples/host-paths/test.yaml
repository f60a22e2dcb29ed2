# yaml-language-server: $schema=../../schema.json
title: Pods cannot use hostPath volumes, except for logs in some namespaces
steps:
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: web}
    spec: {containers: [{name: web, image: registry.example.com/web}], volumes: "${volumes}"}
cases:
- {name: only-the-token, set: {volumes: "${absent}"}}
- {name: no-volumes, set: {volumes: "${absent}"}, merge: {spec: {automountServiceAccountToken: false}}, expect: skipped}
- {name: another-volume, set: {volumes: [{name: cache, emptyDir: {}}]}}
- name: host-path
  set:
    volumes: [{name: cache, emptyDir: {}}, {name: logs, hostPath: {path: /var/log/pods}}]
  expect: {denied: hostPath volumes are not allowed in this namespace}
- name: logs-where-allowed
  namespace: {labels: {example.com/host-logs: allowed}}
  set: {volumes: [{name: logs, hostPath: {path: /var/log/pods}}]}
- name: root-where-logs-are-allowed
  namespace: {labels: {example.com/host-logs: allowed}}
  set: {volumes: [{name: root, hostPath: {path: /}}]}
  expect: {denied: "hostPath volumes must be in /var/log: /"}
- name: a-path-that-begins-alike
  namespace: {labels: {example.com/host-logs: allowed}}
  set: {volumes: [{name: logs, hostPath: {path: /var/logs}}]}
  expect: {denied: must be in /var/log}
