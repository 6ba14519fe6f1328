# Sizes are estimates, and the live data grows too. So these wait for a background job, return its code, and watch the folder's disk.
# - `await_load JOB FOLDER END [MB]` calls END and sets `$full` once less than MB is free, or else less than half of the spare room.
# - `await_trial JOB FOLDER` then calls `end_trial`, and exits with 1, which is no verdict.
. ./room.sh
describe_full_disk() { claim "$1" 0 | { read -r _ free spare _ mount && [ "$free" -lt "${2:-$((spare / 2))}" ] && echo "only $free MB were free on $mount"; }; }
await_load() {
  full=$(describe_full_disk "$2" "${4:-}")
  while [ -z "$full" ] && kill -0 "$1" 2>/dev/null; do sleep 0.2; full=$(describe_full_disk "$2" "${4:-}"); done
  [ -z "$full" ] || "$3" >/dev/null 2>&1
  wait "$1"
}
await_trial() {
  await_load "$1" "$2" end_trial
  code=$?
  [ -n "$full" ] || return $code
  echo "runbook: the test restore was aborted, because $full. The backup may still be good. Free some space there" >&2
  exit 1
}
