# shellcheck shell=bash
# Runs and counts the steps of .ci/run. A step that fails does not stop those after it.
export CI=1 NO_COLOR=1
# Nothing here may look for real credentials.
export AWS_EC2_METADATA_DISABLED=true AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=test

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
passed=0
failed=0
failures=()

fail() {
  failed=$((failed + 1))
  failures+=("$1")
}

# step SECONDS NAME COMMAND…
step() {
  local seconds=$1 name=$2 start=$SECONDS
  shift 2
  printf '\n== %s\n' "$name"
  if timeout "$seconds" "$@"; then passed=$((passed + 1)); else fail "$name"; fi
  printf '== %s took %s s\n' "$name" $((SECONDS - start))
}

# suite SECONDS NPM_SCRIPT [may-skip]: a step that counts its tests too. A skipped test is a failure.
suite() {
  local script=$2 report=$scratch/${2/:/-}.json good bad all
  TEST_REPORT=$report step "$1" "$script" npm run --silent "$script"
  if ! read -r good bad all < <(node -p "const r = require('$report'); [r.numPassedTests, r.numFailedTests, r.numTotalTests].join(' ')"); then
    fail "$script left no report"
    return
  fi
  passed=$((passed + good))
  failed=$((failed + bad))
  if [ "${3-}" != may-skip ] && [ $((good + bad)) -ne "$all" ]; then fail "$script skipped $((all - good - bad)) tests"; fi
}

# run_jobs [JOB…]
run_jobs() {
  if [ $# -eq 0 ]; then set -- check bundles cluster; fi
  for job in "$@"; do
    declare -F "job_$job" >/dev/null && continue
    echo "unknown job $job: choose from check, bundles and cluster" >&2
    exit 2
  done
  step 600 'setup' npm run --silent setup
  # Without its dependencies no job can run.
  if [ "$failed" -eq 0 ]; then for job in "$@"; do "job_$job"; done; fi
  printf '\n'
  for name in ${failures[@]+"${failures[@]}"}; do printf 'failed: %s\n' "$name"; done
  echo "$passed passed, $failed failed"
  [ "$failed" -eq 0 ]
}
