version: 2
updates:
- package-ecosystem: gomod
  # hack/upgrade updates the modules in hack/envtest-assets.
  directories: [/, /hack/ci/readers, /hack/release/tools, /hack/tools]
  schedule: {interval: weekly}
  groups:
    modules: {patterns: ["*"]}
  ignore:
  # hack/upgrade updates these together, so that fakeapi and kubectl or kube-apiserver behave alike.
  - dependency-name: k8s.io/*
  - dependency-name: github.com/google/cel-go
  - dependency-name: gopkg.in/evanphx/json-patch.v4
  - dependency-name: sigs.k8s.io/json
  - dependency-name: sigs.k8s.io/kustomize/*
  - dependency-name: sigs.k8s.io/structured-merge-diff/*
  - dependency-name: sigs.k8s.io/yaml
  # Each minor version requires a newer Kubernetes.
  - dependency-name: sigs.k8s.io/controller-runtime
    update-types: ["version-update:semver-minor"]
- package-ecosystem: github-actions
  directory: /
  schedule: {interval: weekly}
  groups:
    actions: {patterns: ["*"]}
