{apiVersion: v1, kind: ConfigMap, metadata: {name: good, labels: {team: web}}}
