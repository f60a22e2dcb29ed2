{apiVersion: ops.example.com/v1, kind: Backup, metadata: {name: hourly}, spec: {source: db, keep: 3}}
