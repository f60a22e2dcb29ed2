{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {containers: [{name: app, image: registry.example/app}]}}
---
{apiVersion: v1, kind: Pod, metadata: {name: db}, spec: {containers: [{name: app, image: registry.example/app}]}}
