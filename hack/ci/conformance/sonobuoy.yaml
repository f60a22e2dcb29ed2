# A Sonobuoy plugin. Usage: sonobuoy run --plugin sonobuoy.yaml --wait && sonobuoy results "$(sonobuoy retrieve)" --plugin gatehouse
sonobuoy-config:
  driver: Job
  plugin-name: gatehouse
  result-format: junit
  description: Admission conformance of this cluster
spec:
  name: plugin
  image: gatehouse:v0.2.0 # REPLACE: the image that you built from Containerfile
  imagePullPolicy: IfNotPresent
  command: [run-sonobuoy]
  env:
  - name: POD_IP
    valueFrom: {fieldRef: {fieldPath: status.podIP}}
  resources:
    requests: {cpu: 500m, memory: 512Mi}
  volumeMounts:
  - {name: results, mountPath: /tmp/sonobuoy/results}
