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
reports=()
all_jobs=(check bundles cluster package)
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

# suite SECONDS NPM_SCRIPT [may-skip]: a step that counts its tests too. A skipped test is a failure, unless it is a variant for --full.
suite() {
  local seconds=$1 script=$2 report=$scratch/${2/:/-}.json good bad skipped
  if [ -n "$TEST_FULL" ]; then seconds=$((seconds * 3)); fi
  TEST_REPORT=$report step "$seconds" "$script" npm run --silent "$script"
  if ! read -r good bad skipped < <(node .ci/reports.mjs count "$report"); then
    fail "$script left no report"
    return
  fi
  reports+=("$report")
  passed=$((passed + good))
  failed=$((failed + bad))
  if [ "${3-}" != may-skip ] && [ "$skipped" -ne 0 ]; then fail "$script skipped $skipped tests"; fi
}

print_times() {
  printf '\nSlowest test files, in seconds:\n'
  node .ci/reports.mjs slowest "${reports[@]}"
  printf '\nSteps, in seconds. An install in the background counts only while the run waits for it.\n'
  printf '%-20s %5s\n' "${times[@]}" total "$SECONDS"
}

# runs JOB…: whether one of these jobs is part of this run.
runs() {
  local job
  for job in "$@"; do [[ " ${chosen[*]} " == *" $job "* ]] && return; done
  return 1
}

print_left_out() {
  local job others=()
  for job in "${all_jobs[@]}"; do runs "$job" || others+=("$job"); done
  printf '\n== Left out\nJobs: %s\n' "${others[*]:-none}"
  node .ci/reports.mjs left-out "${reports[@]}"
  if [ -z "$TEST_FULL" ]; then echo 'Random cases: .ci/run --full tries more, with a fresh seed'; fi
}

# read_arguments [--full] [JOB…]
read_arguments() {
  local word
  chosen=()
  # The suites advise TEST_FULL=1, so that counts as --full.
  if [ "${TEST_FULL-}" != 1 ]; then export TEST_FULL=; fi
  for word in "$@"; do
    if [ "$word" = --full ]; then
      TEST_FULL=1
    elif declare -F "job_$word" >/dev/null; then
      chosen+=("$word")
    else
      echo "unknown argument $word: give --full, or some of the jobs ${all_jobs[*]}" >&2
      exit 2
    fi
  done
  if [ ${#chosen[@]} -eq 0 ]; then chosen=("${all_jobs[@]}"); fi
}

# run_jobs [--full] [JOB…]: the caller defines set_up, describe_cases and each job_NAME.
run_jobs() {
  read_arguments "$@"
  # Without the dependencies no job can run.
  if set_up; then for job in "${chosen[@]}"; do "job_$job"; done; else chosen=(); fi
  print_left_out
  describe_cases
  print_times
  printf '\n'
  for name in ${failures[@]+"${failures[@]}"}; do printf 'failed: %s\n' "$name"; done
  echo "$passed passed, $failed failed"
  [ "$failed" -eq 0 ]
}
