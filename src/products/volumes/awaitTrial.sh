# `await_trial JOB FOLDER` waits for a background job, and returns its code. Sizes are estimates, and the live data grows too.
# So once half of the spare room on the folder's disk is used, it calls `end_trial`, and exits with 1, which is no verdict.
. ./room.sh
describe_full_disk() { claim "$1" 0 | { read -r _ free spare _ mount && [ $((free * 2)) -lt "$spare" ] && echo "only $free MB were free on $mount"; }; }
await_trial() {
  full=$(describe_full_disk "$2")
  while [ -z "$full" ] && kill -0 "$1" 2>/dev/null; do sleep 0.2; full=$(describe_full_disk "$2"); done
  [ -n "$full" ] || { wait "$1"; return; }
  end_trial >/dev/null 2>&1
  wait "$1"
  echo "runbook: the trial was ended, since $full. That says nothing about the set. Make room there" >&2
  exit 1
}
