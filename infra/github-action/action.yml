name: Countersign scan
description: Check Kubernetes manifests against admission policies, without a cluster.

inputs:
  paths:
    description: Files, folders or globs to scan, one per line.
    default: .
  policies:
    description: Files or folders with policies and other cluster objects, one per line.
  library:
    description: Policy libraries, as builtin:NAME, files or OCI references, one per line.
  kubernetes:
    description: The version of the API server, in quotes, such as "1.33".
  render:
    description: Build kustomizations and render Helm charts, with the runner's own tools.
    default: "false"
  values:
    description: With render, values files for Helm charts as FILE or CHART=FILE, one per line.
  chart-hosts:
    description: With render, the hosts that charts may be fetched from, as HOST or HOST:PORT, one per line.
  chart-cache:
    description: Keep fetched charts in GitHub's cache, which every pull request can read.
    default: "true"
  baseline:
    description: A baseline file. Only findings that are not in it fail.
  strict:
    description: Also fail on policies that match nothing, and on files that no policy applies to.
    default: "false"
  fail-on-warn:
    description: Also fail on findings under the actions Warn and Audit.
    default: "false"
  args:
    description: More arguments of countersign scan, one per line, such as --exclude=charts.
  sarif-file:
    description: Where to write the SARIF report. By default a temporary file.

outputs:
  exit-code:
    description: 0 if the scan passed, 1 for findings, 2 for bad input or an unknown verdict.
    value: ${{ steps.scan.outputs.exit-code }}
  sarif-file:
    description: The path of the SARIF report. Empty if the scan could not start.
    value: ${{ steps.scan.outputs.sarif-file }}
  json-file:
    description: The path of the JSON report. Empty if the scan could not start.
    value: ${{ steps.scan.outputs.json-file }}

runs:
  using: composite
  steps:
    - id: install
      name: Build Countersign
      shell: bash
      run: bash "$GITHUB_ACTION_PATH/install.sh"
    - id: charts
      name: Name the cache of charts
      if: ${{ inputs.chart-hosts != '' && inputs.chart-cache == 'true' }}
      shell: bash
      run: bash "$GITHUB_ACTION_PATH/chart-cache.sh"
      env:
        INPUT_CHART_HOSTS: ${{ inputs.chart-hosts }}
    - id: restore
      name: Restore charts
      if: ${{ steps.charts.outputs.folder != '' }}
      uses: actions/cache/restore@55cc8345863c7cc4c66a329aec7e433d2d1c52a9 # v6.1.0
      with:
        path: ${{ steps.charts.outputs.folder }}
        key: ${{ steps.charts.outputs.prefix }}
        restore-keys: ${{ steps.charts.outputs.prefix }}
    - id: scan
      name: Scan
      shell: bash
      run: bash "$GITHUB_ACTION_PATH/scan.sh"
      env:
        PROGRAM: ${{ steps.install.outputs.program }}
        CACHE_HOME: ${{ steps.charts.outputs.home }}
        INPUT_PATHS: ${{ inputs.paths }}
        INPUT_POLICIES: ${{ inputs.policies }}
        INPUT_LIBRARY: ${{ inputs.library }}
        INPUT_KUBERNETES: ${{ inputs.kubernetes }}
        INPUT_RENDER: ${{ inputs.render }}
        INPUT_VALUES: ${{ inputs.values }}
        INPUT_CHART_HOSTS: ${{ inputs.chart-hosts }}
        INPUT_CHART_CACHE: ${{ inputs.chart-cache }}
        INPUT_BASELINE: ${{ inputs.baseline }}
        INPUT_STRICT: ${{ inputs.strict }}
        INPUT_FAIL_ON_WARN: ${{ inputs.fail-on-warn }}
        INPUT_ARGS: ${{ inputs.args }}
        INPUT_SARIF_FILE: ${{ inputs.sarif-file }}
    # A scan with findings fails, and its charts are still worth keeping.
    - id: fetched
      name: Look for new charts
      if: ${{ !cancelled() && steps.charts.outputs.folder != '' }}
      shell: bash
      run: bash "$GITHUB_ACTION_PATH/chart-cache.sh"
      env:
        INPUT_CHART_HOSTS: ${{ inputs.chart-hosts }}
    - id: save
      name: Save charts
      if: ${{ !cancelled() && steps.fetched.outputs.key != '' && steps.fetched.outputs.key != steps.restore.outputs.cache-matched-key }}
      uses: actions/cache/save@55cc8345863c7cc4c66a329aec7e433d2d1c52a9 # v6.1.0
      with:
        path: ${{ steps.charts.outputs.folder }}
        key: ${{ steps.fetched.outputs.key }}
