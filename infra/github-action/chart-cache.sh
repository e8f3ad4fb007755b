#!/usr/bin/env bash
# Names the folder for fetched charts, and its key in GitHub's cache. It runs before and after the scan.
set -euo pipefail

digest() { cksum | cut -d ' ' -f 1; }

# Outside the workspace, where a pull request could put charts of its own.
cd "$RUNNER_TEMP"
# Charts of a host that is no longer listed are left behind, and each month so are unused versions.
name=countersign-charts-$(digest <<<"$INPUT_CHART_HOSTS")
prefix=$name-$(date -u +%Y-%m)-
charts=$name/countersign/charts
{
  echo "home=$RUNNER_TEMP/$name"
  echo "folder=$RUNNER_TEMP/$charts"
  echo "prefix=$prefix"
  # An entry of GitHub's cache cannot be changed, so its key follows from what it holds.
  if [ -d "$charts" ]; then echo "key=$prefix$(find "$charts" -type f -exec cksum {} + | sort | digest)"; fi
} >>"$GITHUB_OUTPUT"
