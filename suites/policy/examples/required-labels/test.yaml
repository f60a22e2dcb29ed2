# yaml-language-server: $schema=../../schema.json
title: Workloads have the labels team and app.kubernetes.io/name
set:
  labels: {team: payments, app.kubernetes.io/name: web}
  user: "${absent}"
steps:
- create:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web, labels: "${labels}"}
    spec:
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: web, image: registry.example.com/web:1.0}]}
  user: ${user}
cases:
- name: all-there
- name: no-labels
  set: {labels: "${absent}"}
  expect: {denied: "labels are missing: team, app.kubernetes.io/name"}
- name: one-missing
  set: {labels: {team: payments}}
  expect: {denied: "labels are missing: app.kubernetes.io/name"}
- name: not-a-team
  set:
    labels: {team: Payments, app.kubernetes.io/name: web}
  expect: {denied: "the label team must be a team name in lowercase"}
- name: cluster-components-are-let-through
  set: {labels: "${absent}", user: {name: "system:serviceaccount:kube-system:deployer"}}
- name: label-taken-away
  steps:
  - create:
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: web, labels: "${labels}"}
      spec:
        serviceName: web
        selector: {matchLabels: {app: web}}
        template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: registry.example.com/web:1.0}]}}
  - patch: {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: web}}
    merge: {metadata: {labels: {team: null}}}
    expect: {denied: "labels are missing: team"}
