apiVersion: ops.example.com/v1
kind: Backup
metadata: {name: nightly, finalizers: [ops.example.com/cleanup]}
spec: {source: db}
