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
# The caller's parts of the job cluster. Each can be named like a job.
cluster_parts=()
# The caller's seconds for each step of a default run. A slow machine is no fault of a change, so a step that takes longer only says so.
declare -A budgets=()
# The process of each step that was started in the background, by the step's name.
declare -A started=()
# The installs among them. A test that fails is never tried again.
declare -A may_run_again=()
# Set while `beside` only starts a step.
is_early=
# With --only: the steps to run, each with its test files. Without files, the whole step runs.
declare -A only=()
# The jobs that had a failure, and the arguments that repeat what failed in them.
failed_jobs=()
repeat=()

fail() {
  failed=$((failed + 1))
  failures+=("$1")
}

# note_for_repeat STEP [FILE…]
note_for_repeat() {
  if [[ " ${failed_jobs[*]} " != *" $job "* ]]; then failed_jobs+=("$job"); fi
  repeat+=(--only "$@")
}

is_named() { [ -n "${only[$1]+given}" ]; }
is_wanted() { [ ${#only[@]} -eq 0 ] || is_named "$1"; }

# start SECONDS NAME COMMAND…: starts a step ahead of its turn.
start() {
  if [ -n "${started[$2]-}" ]; then return; fi
  timeout "$1" "${@:3}" >"$scratch/$2.log" 2>&1 &
  started[$2]=$!
}

# background SECONDS NAME COMMAND…: starts an install on the CPU time that the tests leave.
background() {
  start "$1" "$2" nice -n 19 "${@:3}"
  may_run_again[$2]=1
}

# beside FIRST SECOND: runs two functions at once. FIRST has a single step, which leaves a core idle. Its output and result follow those of SECOND.
beside() {
  is_early=1 "$1"
  "$2"
  "$1"
}

# alone COMMAND…: pauses what runs in the background, for a step that measures time. timeout gives each a process group.
alone() {
  signal_background STOP
  "$@"
  signal_background CONT
}

# finish SECONDS NAME COMMAND…: runs a step, or waits for it and prints its output if it has been started.
finish() {
  local process=${started[$2]-} code
  if [ -n "$process" ]; then
    wait "$process"
    code=$?
    unset "started[$2]"
    cat "$scratch/$2.log"
    if [ "$code" -eq 0 ] || [ -z "${may_run_again[$2]-}" ]; then return "$code"; fi
    echo "$2 ended with $code in the background, and runs again"
  fi
  timeout "$1" "${@:3}"
}

signal_background() {
  local process
  for process in "${started[@]}"; do kill "-$1" -- "-$process" 2>/dev/null; done
}

stop_background() {
  signal_background TERM
  # A paused process ends only when it goes on.
  signal_background CONT
}

# always SECONDS NAME COMMAND…: a step that others need, such as an install, and that --only does not leave out.
always() {
  local name=$2 began=$SECONDS code=0
  printf '\n== %s\n' "$name"
  finish "$@" || code=$?
  # timeout says nothing itself, and exits with this code.
  if [ "$code" -eq 124 ]; then echo "$name was stopped at its limit of $1 s"; fi
  if [ "$code" -eq 0 ]; then passed=$((passed + 1)); else fail "$name"; fi
  printf '== %s took %s s\n' "$name" $((SECONDS - began))
  times+=("$name" $((SECONDS - began)))
  return "$code"
}

# step SECONDS NAME COMMAND…
step() {
  if ! is_wanted "$2"; then return; fi
  if [ -n "$is_early" ]; then start "$@" && return; fi
  if [ -n "${only[$2]-}" ]; then fail "$2 runs no test files"; fi
  always "$@" || note_for_repeat "$2"
}

# suite SECONDS NAME [FILE…]: a step that counts its tests too. NAME is an npm script, or one followed by "@" and what it runs on.
# A skipped test is a failure, unless it is a variant for --full, or may_skip is set.
suite() {
  local seconds=$1 name=$2 files=("${@:3}") report=$scratch/${2/:/-}.json before=$failed good bad skipped file again=()
  if ! is_wanted "$name"; then return; fi
  if [ -n "${only[$name]-}" ]; then read -ra files <<<"${only[$name]}"; fi
  if [ -n "$TEST_FULL" ]; then seconds=$((seconds * 3)); fi
  local run=("$seconds" "$name" env "TEST_REPORT=$report" npm run --silent "${name%@*}" -- "${files[@]}")
  if [ -n "$is_early" ]; then start "${run[@]}" && return; fi
  always "${run[@]}"
  if [ -f "$report" ] && read -r good bad skipped < <(node .ci/reports.mjs count "$report"); then
    reports+=("$report")
    passed=$((passed + good))
    failed=$((failed + bad))
    if [ -z "${may_skip-}" ] && [ "$skipped" -ne 0 ]; then fail "$name skipped $skipped tests"; fi
    # vitest ignores a file that is not in the suite, as long as it finds another.
    for file in "${files[@]}"; do
      if ! grep -qxF -- "$file" <(node .ci/reports.mjs files "$report"); then fail "$name did not run $file"; fi
    done
    mapfile -t again < <(MAY_SKIP=${may_skip-} node .ci/reports.mjs failed "$report")
  else
    fail "$name left no report"
  fi
  # Where no file is to blame, as after a timeout, all files of this step have to run again.
  if [ ${#again[@]} -eq 0 ]; then read -ra again <<<"${only[$name]-}"; fi
  if [ "$failed" -ne "$before" ]; then note_for_repeat "$name" "${again[@]}"; fi
}

# print_time NAME SECONDS [BUDGET]
print_time() {
  local budget=${3-} remark=
  if [ -n "$TEST_FULL" ]; then budget=; fi
  if [ -n "$budget" ] && [ "$2" -gt "$budget" ]; then remark='  over its budget'; fi
  printf '%-24s %5s %6s%s\n' "$1" "$2" "$budget" "$remark"
}

print_times() {
  local at budget total=0
  printf '\nSlowest test files, in seconds:\n'
  node .ci/reports.mjs slowest "${reports[@]}"
  printf '\nSteps, in seconds, with their budgets in a default run. An install or a step beside others counts only while the run waits for it.\n'
  for ((at = 0; at < ${#times[@]}; at += 2)); do
    budget=${budgets[${times[at]}]-}
    total=$((total + ${budget:-0}))
    print_time "${times[at]}" "${times[at + 1]}" "$budget"
  done
  print_time total "$SECONDS" "$total"
}

# runs JOB…: whether one of these jobs is part of this run.
runs() {
  local job
  for job in "$@"; do [[ " ${chosen[*]} " == *" $job "* ]] && return; done
  return 1
}

print_left_out() {
  local job part others=()
  for job in "${all_jobs[@]}"; do
    if runs "$job"; then continue; fi
    if [ "$job" != cluster ] || ! runs "${cluster_parts[@]}"; then
      others+=("$job")
      continue
    fi
    for part in "${cluster_parts[@]}"; do runs "$part" || others+=("$part"); done
  done
  printf '\n== Left out\nJobs: %s\n' "${others[*]:-none}"
  if [ ${#only[@]} -ne 0 ]; then echo 'Steps and test files: all that --only does not name'; fi
  node .ci/reports.mjs left-out "${reports[@]}"
  if [ -z "$TEST_FULL" ]; then echo ".ci/run --full also has Argo CD and Flux, AWS's runtime client, older versions of Kubernetes, the newest cosign, and more random cases from a fresh seed"; fi
}

refuse() {
  echo "$1" >&2
  exit 2
}

# read_arguments [--full] [JOB…] [--only STEP [FILE…]]…
read_arguments() {
  local name=
  chosen=()
  # The suites advise TEST_FULL=1, so that counts as --full.
  if [ "${TEST_FULL-}" != 1 ]; then export TEST_FULL=; fi
  while [ $# -gt 0 ]; do
    if [ "$1" = --full ]; then
      TEST_FULL=1
    elif [ "$1" = --only ]; then
      name=${2-}
      if [ -z "$name" ]; then refuse '--only needs the name of a step, such as test:slow'; fi
      only[$name]=${only[$name]-}
      shift
    elif declare -F "job_$1" >/dev/null; then
      chosen+=("$1")
    elif [ -n "$name" ] && [[ $1 == *.test.ts ]]; then
      if [ ! -f "$1" ]; then refuse "$1 does not exist: give the path of a test file from the root of the checkout"; fi
      only[$name]+=" ${1#./}"
    else
      refuse "unknown argument $1: give --full, some of the jobs ${all_jobs[*]} or of the parts ${cluster_parts[*]}, or --only with a step and its test files"
    fi
    shift
  done
  if [ ${#chosen[@]} -eq 0 ]; then chosen=("${all_jobs[@]}"); fi
  if runs cluster && runs "${cluster_parts[@]}"; then refuse 'the job cluster runs all its parts: give either that job or some of the parts'; fi
  # All suites of a full run share one fresh seed, so that one command can repeat their failures.
  if [ -n "$TEST_FULL" ]; then export TEST_SEED=${TEST_SEED:-$((RANDOM * 30000 + RANDOM + 10))}; fi
}

# A name that no job has reached must not pass for a green step.
check_only() {
  local name
  for name in "${!only[@]}"; do
    if ! grep -qxF -- "$name" <(printf '%s\n' "${times[@]}"); then fail "--only $name: these jobs have no such step"; fi
  done
}

print_repeat() {
  local name words=()
  if [ ${#repeat[@]} -eq 0 ]; then return; fi
  for name in TEST_SEED TEST_SCALE COUNTERSIGN_CASES; do
    if [ -n "${!name-}" ]; then words+=("$name=$(printf %q "${!name}")"); fi
  done
  echo 'To repeat only what failed, run:'
  echo " ${words[*]:+ ${words[*]}} .ci/run${TEST_FULL:+ --full} ${failed_jobs[*]}$(printf ' %q' "${repeat[@]}")"
}

# run_jobs ARGUMENT…: the caller defines set_up, describe_cases and each job_NAME.
run_jobs() {
  read_arguments "$@"
  # Without the dependencies no job can run.
  if set_up; then
    for job in "${chosen[@]}"; do "job_$job"; done
    check_only
  else
    chosen=()
  fi
  print_left_out
  describe_cases
  print_times
  printf '\n'
  for name in ${failures[@]+"${failures[@]}"}; do printf 'failed: %s\n' "$name"; done
  print_repeat
  echo "$passed passed, $failed failed"
  [ "$failed" -eq 0 ]
}
