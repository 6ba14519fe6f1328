// The scripts of a trial restore of a service's dump. The commands of a real restore run on a member, but in namespaces of their
// own: an empty folder lies over the data folder, all else is read-only, and they see no live process, socket or network.
import { COPY_HAS_LESS } from '../../findings/volumes.ts'
import { scriptCommand } from '../../os/scriptCall.ts'
import type { Op } from '../../plan/step.ts'
import { ARCHIVE_TIMEOUT_SECONDS } from '../backupSets/limits.ts'
import { AWAIT_TRIAL, ROOM } from '../volumes/room.ts'
import { DATA_SCRIPT_PREFIX, listServiceArgs, SHELL_FUNCTIONS } from './data.ts'
import type { OwnService, ServiceMember } from './declared.ts'

/** The member's address or name still leads to itself, since its settings may name it. A mount that a later one hides cannot be remounted, nor reached. */
const ISOLATE = `isolate() {
  folder=$(readlink -f "$folder") && mount -n --bind "$scratch/data" "$folder" && mount -n --bind "$scratch/tmp" /tmp || return
  mount -n -t tmpfs -o mode=755 tmpfs /run && mount -n -t tmpfs tmpfs /dev/shm || return
  awk '$6 ~ /^rw/ { gsub(/\\\\/, "&0", $5); print $5 }' /proc/self/mountinfo | while read -r escaped; do
    point=$(printf %b "$escaped")
    case $point/ in "$folder"/* | /tmp/* | /run/* | /dev/* | /proc/* | /sys/*) continue ;; esac
    mount -n -o remount,bind,ro "$point" || ! mountpoint -q "$point" || exit
  done || return
  ip link set lo up && cd / || return
  if ! ip address add "$address" dev lo 2>/dev/null; then
    { echo "127.0.0.1 $address" && cat /etc/hosts; } >/run/hosts && mount -n --bind /run/hosts /etc/hosts || return
  fi
  { echo 1000 >/proc/self/oom_score_adj; } 2>/dev/null || :
}`

/** Ends with 3 if the dump is at fault. A server that does not start without any data says nothing about the dump. */
const LOAD_AND_COUNT = `${SHELL_FUNCTIONS}
scratch=$1 address=$2 trial=$3 seconds=$4 load=$5 live=$6 count=$7 expected=$8
${ISOLATE}
isolate || { echo "runbook: the trial of $name cannot be kept apart from the live member" >&2; exit 1; }
export DUMP=/tmp/dump
began=$(date +%s)
quote_error() { { grep -aiE -m 1 'error|fatal|denied' /tmp/said || tail -n 1 /tmp/said; } | cut -c 1-400; }
start_server() {
  timeout -k 1 "$seconds" sh -c "$trial" </dev/null >/tmp/said 2>&1 && return
  echo "runbook: 'trial' of $name has ended with $?: $(quote_error)" >&2
  exit "$1"
}
[ -z "$live" ] || start_server 1
run "$load" <"$DUMP" >/dev/null 2>/tmp/said || fail "'load' of $name has failed: $(quote_error)"
[ -n "$live" ] || start_server 3
count "$count"
[ $((rows * 2)) -ge "$expected" ] || fail "'count' of $name says $rows after the load, and the backup had $expected"
if [ $((rows * 10)) -lt $((expected * 9)) ]; then
  warning="the backup had $expected"
  echo "warning[${COPY_HAS_LESS}] service $name has $rows rows after the load, and $warning" >&2
fi
echo "passed $(($(date +%s) - began)) service $name: $rows rows\${warning:+, but $warning}"`

/** After the arguments of `SHELL_FUNCTIONS`, each takes the trial's folder. The dump is fetched to `tmp/dump` in there. */
const SCRIPTS = {
  /** Further argument: the dump's megabytes. */
  prepare: `${SHELL_FUNCTIONS}
${ROOM}
[ -d "$folder" ] || fail "$name cannot be tried here, since there is no folder $folder"
rm -rf "$1" && (umask 077 && mkdir -p "$1/data") && mkdir -m 1777 "$1/tmp" || exit
chown "$(stat -L -c %u:%g "$folder")" "$1/data" && chmod "$(stat -L -c %a "$folder")" "$1/data" || exit
size=$(du -sm "$folder/" 2>/dev/null | cut -f 1)
claims=$(claim "$1" $((\${size:-0} + $2))) && echo "$claims" | require_room 'the trial'`,
  /** Takes the arguments of `LOAD_AND_COUNT`, whose end takes the server with it. A dump that does not load is a verdict. */
  try: `find "$4/data" -mindepth 1 -delete || exit
${AWAIT_TRIAL}
unshare --mount --net --ipc --pid --fork --mount-proc sh -c "$LOAD_AND_COUNT" sh "$@" &
job=$!
end_trial() { grep -ls "^PPid:.$job$" /proc/[0-9]*/status | cut -d / -f 3 | xargs -r kill -KILL; }
await_trial $job "$4"
code=$?
[ $code = 3 ] || exit $code
echo "failed 0 service $1"`,
  discard: 'rm -rf "$4"',
}

export function buildTrialOp(
  script: keyof typeof SCRIPTS,
  service: OwnService,
  member: ServiceMember,
  ...args: readonly string[]
): Op {
  const command = scriptCommand(SCRIPTS[script], DATA_SCRIPT_PREFIX + script, [
    ...listServiceArgs(service, member),
    ...args,
  ])
  const exec = script === 'try' ? { ...command, env: { ...member.env, LOAD_AND_COUNT } } : command
  return { exec, timeoutSeconds: ARCHIVE_TIMEOUT_SECONDS }
}
