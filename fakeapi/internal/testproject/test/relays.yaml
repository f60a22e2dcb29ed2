manifests: []
cases:
- name: defaults
  create: {apiVersion: net.example.com/v1, kind: Relay, metadata: {name: db}, spec: {target: db}}
  expect: {object: {spec: {target: "db:80", replicas: 2}}}
- name: localhost
  create: {apiVersion: net.example.com/v2, kind: Relay, metadata: {name: loop}, spec: {host: localhost}}
  expect: {denied: must be another host}
