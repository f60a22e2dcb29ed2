bind: true
cases:
- name: labeled
  create: {apiVersion: v1, kind: ConfigMap, metadata: {name: a, labels: {team: web}}, data: {color: blue}}
- {name: plain, create: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}, expect: denied}
