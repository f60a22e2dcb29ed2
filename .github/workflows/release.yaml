# Publishes a release when its tag is pushed. A run that is started by hand is a rehearsal: it builds
# and tries everything, and publishes nothing. docs/releasing.md has the checklist.
name: release
on:
  push:
    tags: ["v*"]
  workflow_dispatch:
permissions:
  contents: write
  packages: write
env:
  IMAGE: ${{ vars.IMAGE }}
jobs:
  release:
    runs-on: ubuntu-latest
    timeout-minutes: 360 # six platforms compile Kubernetes
    steps:
    - uses: actions/checkout@v7
      with:
        fetch-depth: 0
        persist-credentials: false
    - uses: actions/setup-go@v7
      with:
        go-version: "1.27" # go-version-file would select the oldest patch, without security fixes
        check-latest: true
        cache: false # the packages of six platforms would replace the caches of ci.yaml
    - name: Free disk space for 15 GB of compiled packages
      run: sudo rm -rf /usr/local/lib/android /usr/share/dotnet
    # The default builder cannot build for two platforms. The Containerfile only copies files, so it
    # needs no emulator.
    - uses: docker/setup-buildx-action@v4
    - name: Build and try
      if: github.event_name == 'workflow_dispatch'
      run: hack/release/run --rehearse
    - name: Keep the files of the rehearsal
      if: github.event_name == 'workflow_dispatch'
      uses: actions/upload-artifact@v7
      with:
        name: rehearsal
        retention-days: 3
        path: |
          out/release/*.tar.gz
          out/release/*.zip
    - name: Build, try and publish
      if: github.event_name == 'push'
      env:
        GITHUB_TOKEN: ${{ secrets.GITHUB_TOKEN }}
        PACKAGES_TOKEN: ${{ secrets.PACKAGES_TOKEN }}
      run: |
        : "${IMAGE:?set this variable of the repository: see docs/releasing.md}"
        docker login "${IMAGE%%/*}" --username "$GITHUB_ACTOR" --password-stdin <<<"$GITHUB_TOKEN"
        hack/release/run --publish
