#!/bin/sh
# First program of a host's namespaces: joins the host's control groups, then runs boot.sh. $1 is the host's directory.
# `unshare` stays outside, because a group of version 2 that holds a process cannot give controllers to the groups below it.
set -eu
dir=$1
. "$dir/boot.env"

if [ -e /sys/fs/cgroup/cgroup.controllers ]; then set -- /sys/fs/cgroup/; else set -- /sys/fs/cgroup/*/; fi
for hierarchy; do
  lab=$hierarchy$PREFIX
  group=$lab/$NAME
  mkdir -p "$lab"
  if [ -e "$lab/cgroup.controllers" ]; then
    # For the same reason, the group that the host had before a reboot cannot be joined.
    [ ! -e "$group" ] || find "$group" -depth -type d -exec rmdir {} +
    for controller in $(cat "$lab/cgroup.controllers"); do echo "+$controller" > "$lab/cgroup.subtree_control"; done
  fi
  mkdir -p "$group"
  if [ -e "${hierarchy}cpuset.cpus" ] && [ ! -e "$lab/cgroup.controllers" ]; then
    for level in "$lab" "$group"; do
      cat "$level/../cpuset.cpus" > "$level/cpuset.cpus"
      cat "$level/../cpuset.mems" > "$level/cpuset.mems"
    done
  fi
  # The kernel would weigh the whole lab like one session of this machine; it shall have the weight of its hosts.
  hosts=$(find "$lab" -mindepth 1 -maxdepth 1 -type d | wc -l)
  [ ! -e "$lab/cpu.shares" ] || echo $((hosts * 1024)) > "$lab/cpu.shares"
  [ ! -e "$lab/cpu.weight" ] || echo $((hosts * 100)) > "$lab/cpu.weight"
  echo 0 > "$group/cgroup.procs"
done
exec unshare --cgroup "${0%/*}/boot.sh" "$dir"
