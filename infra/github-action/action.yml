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
    - id: scan
      name: Scan
      shell: bash
      run: bash "$GITHUB_ACTION_PATH/scan.sh"
      env:
        PROGRAM: ${{ steps.install.outputs.program }}
        INPUT_PATHS: ${{ inputs.paths }}
        INPUT_POLICIES: ${{ inputs.policies }}
        INPUT_LIBRARY: ${{ inputs.library }}
        INPUT_KUBERNETES: ${{ inputs.kubernetes }}
        INPUT_RENDER: ${{ inputs.render }}
        INPUT_VALUES: ${{ inputs.values }}
        INPUT_BASELINE: ${{ inputs.baseline }}
        INPUT_STRICT: ${{ inputs.strict }}
        INPUT_FAIL_ON_WARN: ${{ inputs.fail-on-warn }}
        INPUT_ARGS: ${{ inputs.args }}
        INPUT_SARIF_FILE: ${{ inputs.sarif-file }}
