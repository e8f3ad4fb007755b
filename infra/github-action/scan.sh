#!/usr/bin/env bash
# Runs one scan, hands its reports to GitHub, and ends with its exit code. Written for the Bash 3 of macOS.
set -euo pipefail

reports=$(mktemp -d "$RUNNER_TEMP/countersign-reports.XXXXXX")
args=(scan -o "github=$reports/annotations" -o "markdown=$reports/summary.md")
args+=(-o "sarif=$reports/countersign.sarif" -o "json=$reports/countersign.json")

output() { printf '%s=%s\n' "$1" "$2" >>"$GITHUB_OUTPUT"; }

refuse() {
  local message=${1//%/%25}
  message=${message//$'\r'/%0D}
  echo "::error title=Countersign::${message//$'\n'/%0A}"
  printf '## Countersign could not scan\n\n    %s\n' "${1//[$'\r\n']/$'\n'    }" >>"$GITHUB_STEP_SUMMARY"
  output exit-code 2
  exit 2
}

# One argument for each line that is not blank: add_lines <prefix> <text>
add_lines() {
  local line
  while read -r line; do
    if [ -n "$line" ]; then args+=("$1$line"); fi
  done <<<"${2//$'\r'/}"
}

# is_on <name> <value>
is_on() {
  case $2 in
    true | True | TRUE) return 0 ;;
    false | False | FALSE | '') return 1 ;;
    *) refuse "$1: expected true or false, got $2" ;;
  esac
}

add_switch() { if is_on "$1" "$2"; then args+=("--$1"); fi; }

add_lines --policies= "$INPUT_POLICIES"
add_lines --library= "$INPUT_LIBRARY"
add_lines --kubernetes= "$INPUT_KUBERNETES"
add_switch render "$INPUT_RENDER"
add_lines --values= "$INPUT_VALUES"
add_lines --chart-host= "$INPUT_CHART_HOSTS"
if is_on chart-cache "$INPUT_CHART_CACHE" && [ -n "$CACHE_HOME" ]; then export XDG_CACHE_HOME=$CACHE_HOME; fi
add_lines --baseline= "$INPUT_BASELINE"
add_switch strict "$INPUT_STRICT"
add_switch fail-on-warn "$INPUT_FAIL_ON_WARN"
add_lines '' "$INPUT_ARGS"
args+=(--)
add_lines '' "$INPUT_PATHS"
sarif=${INPUT_SARIF_FILE%$'\n'}
if [[ $sarif == *[$'\r\n']* ]]; then refuse 'sarif-file: expected one path'; fi

# The log quotes manifests, and the runner must not take a line of theirs for a command.
resume=$(node -p 'crypto.randomUUID()')
echo "::stop-commands::$resume"
code=0
node "$PROGRAM" "${args[@]}" </dev/null 2>"$reports/errors" || code=$?
cat "$reports/errors"
printf '\n::%s::\n' "$resume"

if [ ! -s "$reports/countersign.json" ]; then
  errors=$(head -n 20 "$reports/errors")
  refuse "${errors:-the scan wrote no report}"
fi
sed -n '/^::/p' "$reports/annotations"
cat "$reports/summary.md" >>"$GITHUB_STEP_SUMMARY"
if [ -n "$sarif" ]; then
  { mkdir -p -- "$(dirname -- "$sarif")" && cat "$reports/countersign.sarif" >"$sarif"; } ||
    refuse "sarif-file: cannot write $sarif"
fi
output sarif-file "${sarif:-$reports/countersign.sarif}"
output json-file "$reports/countersign.json"
output exit-code "$code"
exit "$code"
