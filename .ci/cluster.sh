# shellcheck shell=bash disable=SC2034,SC2154 # It shares variables with .ci/run and .ci/steps.sh.
# The job cluster of .ci/run, and its parts: a real control plane, real GitOps tools, signers and registries, and a real node.
# In a full run, each part has to end within an hour on two cores. A new part also needs its job in .github/workflows/ci.yaml.
suite_parts=(story story-outages deploy scan fleet histories admission)
older_parts=(kubernetes-1.36 kubernetes-1.34 kubernetes-1.30)
cluster_parts=("${suite_parts[@]}" "${older_parts[@]}" gitops clients cosign-3.1 node)

# runs_part PART: whether this run has a part that the job cluster has only in a full run.
runs_part() { runs "$1" || { [ -n "$TEST_FULL" ] && runs cluster; }; }

# is_in_part FILE PART: whether that part runs this file of the cluster suite.
is_in_part() {
  local part
  case ${1#test/cluster/} in
    story-outages*) part=story-outages ;;
    story*) part=story ;;
    saved-steps* | deploy* | terraform* | changes* | pipeline* | upgrade*) part=deploy ;;
    scan* | simulate* | kinds* | library* | chart*) part=scan ;;
    sync* | status* | audit* | reports* | controller* | clusters* | logins* | tokens* | verified-list* | digest-map* | not-passing*) part=fleet ;;
    histories*) part=histories ;;
    *) part=admission ;;
  esac
  [ "$part" = "$2" ]
}

on_newest() { COUNTERSIGN_CASES=$cases KUBEBUILDER_ASSETS=$programs/bin "$@"; }

# run_part PART: runs its files of the cluster suite.
run_part() {
  local file files=()
  while read -r file; do
    if is_in_part "$file" "$1"; then files+=("$file"); fi
  done < <(find test/cluster -name '*.test.ts' | sort)
  need_programs
  on_newest suite 1800 "test:cluster@$1" "${files[@]}"
}

job_story() { run_part story; }
job_story-outages() { run_part story-outages; }
job_deploy() { run_part deploy; }
job_scan() { run_part scan; }
job_fleet() { run_part fleet; }
job_admission() { run_part admission; }

job_histories() {
  run_part histories
  # In a full run this suite takes 40 minutes, for which the job check has no room.
  if [ -n "$TEST_FULL" ]; then suite 1800 test:histories; fi
}

# has_program FILE STEP: fails that step without this program, since its suite would take another version and pass.
has_program() {
  if [ -x "$programs/$1" ]; then return; fi
  fail "$1 is not among the programs"
  note_for_repeat "$2"
  false
}

# on_older VERSION NAME…: runs these files of the cluster suite on an older Kubernetes.
on_older() {
  local files=("${@:2}")
  files=("${files[@]/#/test/cluster/}")
  if ! is_wanted "test:cluster@$1"; then return; fi
  need_programs
  if ! has_program "kubernetes/$1/bin/kube-apiserver" "test:cluster@$1"; then return; fi
  COUNTERSIGN_CASES=$cases KUBEBUILDER_ASSETS=$programs/kubernetes/$1/bin:$programs/bin suite 1200 "test:cluster@$1" "${files[@]/%/.test.ts}"
}

# The files that depend on the version of Kubernetes: admission, sync, status, the verified list with its conditions, and the library's lists.
by_version=(verdicts updates sync status verified-list not-passing digest-map library-lists)

# 1.36 is the first version that can have the digest map, which brings workloads back in an outage.
job_kubernetes-1.36() { on_older 1.36 "${by_version[@]}" digest-map-setups histories kinds simulate-objects; }
# The model of the API server has the types and the wording of 1.34.
job_kubernetes-1.34() { on_older 1.34 "${by_version[@]}" kinds simulate-objects simulate-webhooks; }
job_kubernetes-1.30() { on_older 1.30 "${by_version[@]}"; }

job_gitops() {
  need_programs
  KUBEBUILDER_ASSETS=$programs/bin suite 900 test:gitops
}

job_clients() {
  need_programs
  KUBEBUILDER_ASSETS=$programs/bin suite 1200 test:clients
}

# The files of test:clients in which cosign 3 signs, verifies or copies. `mirrors` is left out, because cosign 3.1 refuses a token service on loopback.
with_cosign=(advice attestations azure built-and-scanned certificates copies google guides platforms registry-client sbom)
with_cosign+=(sign sign-aws sign-sigstore signatures vault vendor-lines vendor-policies)

job_cosign-3.1() {
  local files=("${with_cosign[@]/#/test/clients/}")
  if ! is_wanted test:clients@cosign-3.1; then return; fi
  need_programs
  if ! has_program cosign-3.1/bin/cosign test:clients@cosign-3.1; then return; fi
  KUBEBUILDER_ASSETS=$programs/cosign-3.1/bin:$programs/bin suite 1200 test:clients@cosign-3.1 "${files[@]/%/.test.ts}"
}

job_node() {
  need_programs
  # The node's sandbox needs cgroup v1. With cgroup v2 the suite skips its tests, and says so.
  local may_skip=
  if [ -e /sys/fs/cgroup/cgroup.controllers ]; then may_skip=1; fi
  KUBEBUILDER_ASSETS=$programs/bin suite 900 test:node
}

job_cluster() {
  local part
  need_programs
  # In one step, the files share more control planes, and only one file runs alone at the end.
  if [ -z "$TEST_FULL" ] || is_named test:cluster; then on_newest suite 2700 test:cluster; fi
  if [ -n "$TEST_FULL" ]; then
    for part in "${cluster_parts[@]}"; do "job_$part"; done
  else
    # The node's suite has one file, and a network of its own.
    beside job_node job_clients
  fi
}
