#!/usr/bin/env bash
# Keeps a sandbox open until standard input ends: sandbox.sh FOLDER
# It prints the ID of a process whose namespaces nsenter can join. The pipe closes however the tests
# end, even by SIGKILL. The kernel then ends every process inside, and this script removes the
# sandbox's cgroups and the folder.
set -euo pipefail

# Prints the mount options and the caller's cgroup for each hierarchy of cgroup v1.
list_hierarchies() { awk -F: '$2 != "" { print $2, $3 }' /proc/self/cgroup; }

# Runs as the first process of the new namespaces, whose mounts are private.
furnish() {
  local outer_id options mount_point
  # This is still the machine's /proc, which has the ID that nsenter needs.
  read -r outer_id _ </proc/self/stat
  mount -t proc proc /proc
  # A kubelet sets vm.overcommit_memory and kernel.panic, which no namespace separates.
  mount --bind -o ro /proc/sys /proc/sys
  mount -t sysfs -o ro sysfs /sys
  # containerd and the kubelet write to these paths, whatever their configs say.
  for mount_point in /run /var/lib /var/log /var/cache /sys/fs/cgroup; do mount -t tmpfs sandbox "$mount_point"; done
  list_hierarchies | while read -r options _; do
    mount_point=/sys/fs/cgroup/${options#name=}
    mount --mkdir -t cgroup -o "${options/#name=/none,name=}" cgroup "$mount_point"
  done
  # A container has to see the volumes that the kubelet mounts.
  mount --make-rshared /
  busybox ip link set lo up
  echo "$outer_id"
  # While it waits, bash also reaps the orphans of the containers.
  while read -r _; do :; done
}

# Runs in the new user namespace, which has no rights until its IDs are mapped from outside.
isolate() {
  until [ -n "$(cat /proc/self/uid_map)" ]; do sleep 0.05; done
  exec unshare --cgroup --ipc --mount --net --pid --uts --kill-child bash "$0" --furnish
}

# The sandbox's cgroups are children of the caller's, so the caller's limits hold for it too.
create_cgroups() {
  local options own parent
  while read -r options own; do
    parent=/sys/fs/cgroup/${options#name=}$own
    cgroups+=("$(mktemp -d "$parent/countersign-node-XXXXXX")")
    # A new cpuset takes no process until it has cores and memory.
    if [ -e "$parent/cpuset.cpus" ]; then cp "$parent"/cpuset.{cpus,mems} "${cgroups[-1]}"; fi
  done < <(list_hierarchies)
}

# A cgroup stays busy for a moment after its last process has ended.
remove_cgroup() {
  for _ in {1..100}; do
    if find "$1" -depth -type d -delete 2>/dev/null; then return; fi
    sleep 0.1
  done
  echo "cannot remove the cgroup $1" >&2
  return 1
}

clean_up() {
  local code=$? cgroup
  # The reader of the messages may be gone.
  trap '' PIPE
  set +e
  if [ -n "${inside-}" ]; then kill -KILL "$inside" 2>/dev/null; fi
  for cgroup in "${cgroups[@]}"; do remove_cgroup "$cgroup" || code=1; done
  rm -rf "$folder" || code=1
  exit "$code"
}

supervise() {
  folder=$1 cgroups=()
  trap clean_up EXIT
  create_cgroups
  {
    for cgroup in "${cgroups[@]}"; do echo 0 >"$cgroup/cgroup.procs"; done
    exec unshare --user bash "$0" --isolate
  } <&0 &
  inside=$!
  while [ "/proc/$inside/ns/user" -ef /proc/self/ns/user ]; do sleep 0.05; done
  # The kubelet does without the kernel's tunables only in a user namespace. Each ID stays what it is.
  echo '0 0 65536' >"/proc/$inside/gid_map"
  echo '0 0 65536' >"/proc/$inside/uid_map"
  local code=0
  wait "$inside" || code=$?
  inside=
  return "$code"
}

case ${1:?usage: sandbox.sh FOLDER} in
--furnish) furnish ;;
--isolate) isolate ;;
*) supervise "$1" ;;
esac
