name: CI

on:
  push:
    branches: [main]
  pull_request:
  # These three make a full run: each night, by hand, and before a release.
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

concurrency:
  # In a release, github.workflow is the caller's name, and the caller holds the group of that name.
  group: ci-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  ci:
    name: ${{ matrix.job }}
    strategy:
      fail-fast: false
      matrix:
        # A full run of the job cluster takes hours, so there each of its parts is a job.
        job: >-
          ${{ fromJSON(
            (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' || github.ref_type == 'tag')
            && '["check", "bundles", "story", "story-outages", "deploy", "scan", "fleet", "histories", "admission", "kubernetes-1.36", "kubernetes-1.34", "kubernetes-1.30", "gitops", "clients", "cosign-3.1", "node", "package"]'
            || '["check", "bundles", "cluster", "package"]'
          ) }}
    runs-on: ubuntu-24.04
    # .ci/programs and .ci/browser install Debian's packages, whose versions its release pins.
    # These runners have cgroup v2, so .ci/run skips test:node and says so.
    container:
      image: node:26-bookworm
      # Docker's defaults forbid the namespaces in which test:gitops runs.
      options: ${{ matrix.job == 'gitops' && '--privileged' || '' }}
    # A job is meant to take an hour at most. Without the cache, it compiles the programs first.
    timeout-minutes: 120
    env:
      NEEDS_PROGRAMS: ${{ matrix.job != 'check' && matrix.job != 'bundles' }}
      # A called workflow has its caller's event, which for a release is the push of a tag.
      FULL: ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' || github.ref_type == 'tag') && 'true' || '' }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          # The tests of going back build earlier releases from their commits.
          fetch-depth: 0
      - if: env.NEEDS_PROGRAMS == 'true'
        uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
        with:
          go-version: "1.27"
          cache: false
      - if: env.NEEDS_PROGRAMS == 'true'
        uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          init-shell: none
      - if: env.NEEDS_PROGRAMS == 'true'
        uses: actions/cache@55cc8345863c7cc4c66a329aec7e433d2d1c52a9 # v6.1.0
        with:
          path: ~/.cache/countersign/programs
          key: programs-bookworm-${{ hashFiles('.ci/programs', '.ci/kubernetes/**', 'test/clients/parts/aws-signer-judge/**') }}
          # From an earlier cache, .ci/programs installs only the part that has changed.
          restore-keys: programs-bookworm-
      # In a full run, the contract suite compiles AWS's runtime client.
      - if: matrix.job == 'bundles' && env.FULL
        run: apt-get -qq update && apt-get -qq install --no-install-recommends cmake
      # The checkout belongs to another user than the container's, and the package suite clones it.
      - run: git config --global --add safe.directory '*'
      - run: .ci/run ${FULL:+--full} "$JOB"
        env:
          JOB: ${{ matrix.job }}
