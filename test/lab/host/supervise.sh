#!/bin/sh
# Stays outside the host, boots it, and boots it again when it calls reboot. $1 is the host's directory.
set -eu
dir=$1
read -r stat < /proc/self/stat
pid=${stat%% *}
set -- ${stat##*) }
shift 19
printf '%s %s\n' "$pid" "$1" > "$dir/supervisor"

while :; do
  code=0
  unshare --mount --uts --ipc --pid --net --fork "${0%/*}/join.sh" "$dir" || code=$?
  rm -f "$dir/init"
  # reboot(2) ends the init by SIGHUP; SIGINT is halt and power off, SIGKILL a power cut
  [ "$code" -eq 129 ] || break
done
rm -f "$dir/supervisor"
