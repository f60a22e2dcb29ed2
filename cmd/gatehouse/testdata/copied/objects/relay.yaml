{apiVersion: net.example.com/v1, kind: Relay, metadata: {name: relay}, spec: {host: db}}
