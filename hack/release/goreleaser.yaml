# What a release consists of, for goreleaser. docs/releasing.md explains it.
version: 2
project_name: gatehouse
dist: out/release
builds:
- main: ./cmd/gatehouse
  env: [CGO_ENABLED=0]
  flags: [-trimpath, -buildvcs=true] # gatehouse version prints the tag and the commit
  ldflags: [-s -w]
  mod_timestamp: "{{.CommitTimestamp}}"
  goos: [linux, darwin, windows]
  goarch: [amd64, arm64]
archives:
- name_template: "{{.ProjectName}}_{{.Os}}_{{.Arch}}" # without the version, so that the latest release has a fixed URL
  format_overrides: [{goos: windows, formats: [zip]}]
  # With a fixed owner and time, each build of a commit has the same checksums.
  builds_info: &fixed {owner: root, group: root, mtime: "{{.CommitDate}}"}
  files:
  - {src: LICENSE, info: *fixed}
  - {src: out/licenses, dst: licenses, info: *fixed}
checksum:
  name_template: checksums.txt
sboms:
- cmd: cyclonedx-gomod
  artifacts: binary
  documents: ["{{.ProjectName}}_{{.Os}}_{{.Arch}}.cdx.json"]
  args: [bin, -json, -output, $document, $artifact]
dockers_v2:
- dockerfile: hack/release/Containerfile
  images: ["{{.Env.IMAGE}}"]
  tags: ["{{.Tag}}", latest]
  platforms: [linux/amd64, linux/arm64]
  extra_files: [out/licenses]
  labels:
    org.opencontainers.image.source: https://github.com/gatehouse-dev/gatehouse
  hooks:
    pre: # the image is the first upload, so a difference stops all uploads
    - "{{if .IsSnapshot}}true{{else}}sha256sum --check out/tried-archives.txt{{end}}"
brews: # a cask would need a signed program on macOS
- repository: {owner: gatehouse-dev, name: homebrew-tap, token: "{{.Env.PACKAGES_TOKEN}}"}
  directory: Formula
  homepage: https://github.com/gatehouse-dev/gatehouse
  description: Test Kubernetes admission webhooks and policies without a cluster
  license: Apache-2.0
  extra_install: prefix.install "licenses"
  test: system bin/"gatehouse", "version"
krews:
- repository: {owner: gatehouse-dev, name: krew-index, token: "{{.Env.PACKAGES_TOKEN}}"}
  homepage: https://github.com/gatehouse-dev/gatehouse
  short_description: Test admission webhooks and policies
  description: |
    Checks admission webhooks, tests admission policies and the validation rules of custom resources, and runs an API
    server for tests. It needs no cluster.
changelog:
  disable: true
release:
  github: {owner: gatehouse-dev, name: gatehouse}
  header: "[Changes](https://github.com/gatehouse-dev/gatehouse/blob/{{.Tag}}/docs/changelog.md)"
