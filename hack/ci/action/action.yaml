# Installs a release of Gatehouse on Linux or macOS, adds it to PATH, and runs a check for each of the inputs manifests,
# webhook, policies and crds that is set. The summary of the job shows the results.
name: Gatehouse
description: Check manifests and admission webhooks, test admission policies and custom resources, or run envtest suites without downloads
branding: {icon: check-circle, color: blue}
inputs:
  manifests:
    description: Files, directories or kustomizations with manifests that one cluster must admit, separated by white space
  cluster:
    description: For manifests, a file or directory with what the cluster already has
  namespace:
    description: For manifests, the namespace of the objects, as for kubectl apply -n
  webhook:
    description: The gatehouse.yaml file of a webhook to check. Build the program in an earlier step, or set run.image in that file.
  policies:
    description: A directory with admission policies and their tests
  crds:
    description: A directory with CustomResourceDefinitions and their tests
  strict:
    description: If true, warnings fail the job, as failures and gaps always do
  baseline:
    description: A file with the findings and gaps to accept. All checks share it.
  assets:
    description: If true, suites that use envtest run on the fake API server in later steps
    default: "false"
  version:
    description: The release to install, as vX.Y.Z. The default is the action's own release, even if the action is pinned by commit.
    default: v0.2.0
  releases:
    description: The address of a mirror that serves VERSION/FILE. The default is github.com, even on GitHub Enterprise Server.
    default: https://github.com/gatehouse-dev/gatehouse/releases/download
  out:
    description: The directory for reports. Each check writes to a subdirectory that is named after its input.
    default: gatehouse-reports
runs:
  using: composite
  steps:
  - name: Install gatehouse
    id: install
    shell: bash
    env:
      VERSION: ${{ inputs.version }}
      RELEASES: ${{ inputs.releases }}
    run: |
      if ! [[ $VERSION =~ ^v[0-9]+\.[0-9]+\.[0-9]+$ ]]; then
        echo "version: got \"$VERSION\", want a release, such as v0.2.0" >&2
        exit 2
      fi
      if [ -z "$RELEASES" ]; then
        echo 'releases: got "", want the address of a mirror; leave it out to use github.com' >&2
        exit 2
      fi
      from=${RELEASES%/}/$VERSION
      machine=$(uname -m)
      case $machine in
      x86_64) machine=amd64 ;;
      aarch64) machine=arm64 ;;
      esac
      archive=gatehouse_$(uname -s | tr '[:upper:]' '[:lower:]')_$machine.tar.gz
      mkdir -p "$RUNNER_TEMP/gatehouse"
      cd "$RUNNER_TEMP/gatehouse"
      curl --fail --silent --show-error --location --remote-name-all "$from/$archive" "$from/checksums.txt"
      grep " $archive\$" checksums.txt | shasum --algorithm 256 --check
      tar -xzf "$archive" gatehouse
      echo "$PWD" >>"$GITHUB_PATH"
  - name: Use the fake API server in suites with envtest
    if: inputs.assets == 'true'
    shell: bash
    run: gatehouse assets --env | sed "s/^export //; s/'//g" >>"$GITHUB_ENV"
  - name: Check the manifests
    if: inputs.manifests
    shell: bash
    env:
      MANIFESTS: ${{ inputs.manifests }}
      CLUSTER: ${{ inputs.cluster }}
      NAMESPACE: ${{ inputs.namespace }}
      STRICT: ${{ inputs.strict }}
      BASELINE: ${{ inputs.baseline }}
      OUT: ${{ inputs.out }}
    run: |
      read -r -d '' -a paths <<<"$MANIFESTS" || true # it fails at the end of the text
      gatehouse preflight ${CLUSTER:+--cluster "$CLUSTER"} ${NAMESPACE:+--namespace "$NAMESPACE"} \
        ${STRICT:+--strict="$STRICT"} ${BASELINE:+--baseline "$BASELINE"} --out "$OUT/manifests" -- "${paths[@]}"
  - name: Check the webhook
    if: ${{ !cancelled() && steps.install.outcome == 'success' && inputs.webhook }}
    shell: bash
    env:
      CONFIG: ${{ inputs.webhook }}
      STRICT: ${{ inputs.strict }}
      BASELINE: ${{ inputs.baseline }}
      OUT: ${{ inputs.out }}
    run: gatehouse webhook --config "$CONFIG" ${STRICT:+--strict="$STRICT"} ${BASELINE:+--baseline "$BASELINE"} --out "$OUT/webhook"
  - name: Test the policies
    if: ${{ !cancelled() && steps.install.outcome == 'success' && inputs.policies }}
    shell: bash
    env:
      DIR: ${{ inputs.policies }}
      STRICT: ${{ inputs.strict }}
      BASELINE: ${{ inputs.baseline }}
      OUT: ${{ inputs.out }}
    run: gatehouse policy test ${STRICT:+--strict="$STRICT"} ${BASELINE:+--baseline "$BASELINE"} --out "$OUT/policies" "$DIR"
  - name: Test the custom resources
    if: ${{ !cancelled() && steps.install.outcome == 'success' && inputs.crds }}
    shell: bash
    env:
      DIR: ${{ inputs.crds }}
      STRICT: ${{ inputs.strict }}
      BASELINE: ${{ inputs.baseline }}
      OUT: ${{ inputs.out }}
    run: gatehouse crd test ${STRICT:+--strict="$STRICT"} ${BASELINE:+--baseline "$BASELINE"} --out "$OUT/crds" "$DIR"
