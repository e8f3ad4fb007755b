name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  ci:
    name: ${{ matrix.job }}
    strategy:
      fail-fast: false
      matrix:
        job: [check, bundles, cluster]
    runs-on: ubuntu-24.04
    # .ci/programs and .ci/browser install Debian's packages, whose versions its release pins.
    container: node:20-bookworm
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - if: matrix.job == 'cluster'
        uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          cache: false
      - if: matrix.job == 'cluster'
        uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      # The checkout belongs to another user than the container's, and the package suite clones it.
      - run: git config --global --add safe.directory '*'
      - run: .ci/run "$JOB"
        env:
          JOB: ${{ matrix.job }}
