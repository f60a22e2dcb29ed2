# The selector has a bug that only an upgrade shows: it contains the version.
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector:
    matchLabels: {app: web, version: "{{ .Values.version }}"}
  template:
    metadata:
      labels: {app: web, version: "{{ .Values.version }}"}
    spec:
      containers:
      - {name: web, image: "registry.example/web:{{ .Values.version }}"}
