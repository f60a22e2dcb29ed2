{apiVersion: net.example.com/v1, kind: Store, metadata: {name: store}, spec: {size: 1, class: fast}}
