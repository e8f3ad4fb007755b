# shellcheck shell=bash
# Runs and counts the steps of .ci/run. A step that fails does not stop those after it.
export CI=1 NO_COLOR=1
# With Go's default, esbuild and tsc spend a quarter of their time on collecting garbage.
export GOGC=400
# Nothing here may look for real credentials.
export AWS_EC2_METADATA_DISABLED=true AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=test

scratch=$(mktemp -d)
trap 'stop_background; rm -rf "$scratch"' EXIT
passed=0
failed=0
failures=()
times=()
# The process of each step that was started in the background, by the step's name.
declare -A started=()

fail() {
  failed=$((failed + 1))
  failures+=("$1")
}

# background SECONDS NAME COMMAND…: starts a step ahead of its turn, on the CPU time that the tests leave.
background() {
  if [ -n "${started[$2]-}" ]; then return; fi
  nice -n 19 timeout "$1" "${@:3}" >"$scratch/$2.log" 2>&1 &
  started[$2]=$!
}

# finish_background NAME: waits for that step and prints its output. Fails if it failed, or was not started.
finish_background() {
  local process=${started[$1]-} code
  if [ -z "$process" ]; then return 1; fi
  wait "$process"
  code=$?
  unset "started[$1]"
  cat "$scratch/$1.log"
  if [ "$code" -ne 0 ]; then echo "$1 ended with $code in the background, and runs again"; fi
  return "$code"
}

stop_background() {
  for process in "${started[@]}"; do kill "$process" 2>/dev/null; done
}

# step SECONDS NAME COMMAND…
step() {
  local seconds=$1 name=$2 start=$SECONDS
  shift 2
  printf '\n== %s\n' "$name"
  if finish_background "$name" || timeout "$seconds" "$@"; then passed=$((passed + 1)); else fail "$name"; fi
  printf '== %s took %s s\n' "$name" $((SECONDS - start))
  times+=("$name" $((SECONDS - start)))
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

print_times() {
  printf '\nSlowest test files, in seconds:\n'
  node .ci/slowest.mjs "$scratch"
  printf '\nSteps, in seconds. An install in the background counts only while the run waits for it.\n'
  printf '%-20s %5s\n' "${times[@]}" total "$SECONDS"
}

# runs JOB…: whether one of these jobs is part of this run.
runs() {
  local job
  for job in "$@"; do [[ " ${chosen[*]} " == *" $job "* ]] && return; done
  return 1
}

# run_jobs [JOB…]
run_jobs() {
  if [ $# -eq 0 ]; then set -- check bundles cluster package; fi
  chosen=("$@")
  for job in "$@"; do
    declare -F "job_$job" >/dev/null && continue
    echo "unknown job $job: choose from check, bundles, cluster and package" >&2
    exit 2
  done
  # Without the dependencies no job can run.
  if set_up; then for job in "$@"; do "job_$job"; done; fi
  print_times
  printf '\n'
  for name in ${failures[@]+"${failures[@]}"}; do printf 'failed: %s\n' "$name"; done
  echo "$passed passed, $failed failed"
  [ "$failed" -eq 0 ]
}
