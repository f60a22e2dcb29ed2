# The template of the kubeConfigFile for cases that need webhook-credentials. Plugin is mutating or validating.
# Only webhook servers with `tls: mutual` have the port, so all other webhooks get no credentials.
apiVersion: v1
kind: Config
users:
- name: "127.0.0.1:{{.Port}}"
  user: {token: "{{.Plugin}}-url"}
- name: "*.svc:{{.Port}}"
  user: {token: "{{.Plugin}}-any-service"}
- name: "*.default.svc:{{.Port}}"
  user: {token: "{{.Plugin}}-namespace"}
- name: "gatehouse-token.default.svc:{{.Port}}"
  user: {token: "{{.Plugin}}-service"}
- name: "gatehouse-password.default.svc:{{.Port}}"
  user: {username: "{{.Plugin}}", password: "a:b???>>>"} # a colon, and / and + in base64
- name: "gatehouse-certificate.default.svc:{{.Port}}"
  user: {client-certificate-data: "{{.Certificate}}", client-key-data: "{{.Key}}"} # the common name is Plugin
- name: gatehouse-token.default.svc
  user: {token: "{{.Plugin}}-default-port"}
