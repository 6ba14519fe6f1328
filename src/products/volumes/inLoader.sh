# The arguments of the scripts that work in a loader, and its shell functions.
# `$restart` says whether the loader starts again after the load: 'restart', 'ifUnhealthy' or ''.
# - `await_loader WHEN COMMAND` waits until the loader is healthy and its final server answers, since a health check may pass on the
#   temporary one. Without `$ready` the command is tried, and given up after a while, because it may fail on an empty volume.
# - `spare_live_service` lets the kernel end the loader first if memory runs out, and refuses a socket that both share.
# - `passes_health_check` runs the loader's health check now. The engine's last verdict may be from before the load.
# - `quote_errors` prints the first lines of its input that name an error, or else the last line.
staging=$1 archive=$2 expected=$3 part=$4 dump=$5 load=$6 count=$7 unit=$8 ready=$9 seconds=${10} restart=${11}
. ./inContainer.sh
quote_errors() {
  awk 'NF { last = $0 } tolower($0) ~ /error|fatal|denied/ && ++errors <= 2 { text = text (errors > 1 ? "; " : "") $0 }
    END { printf "%s%s", errors ? text : last, (errors > 2 ? "; and " errors - 2 " more" : "") }'
}
fail_to_start() {
  said=$(inspect '{{with index .State "Health"}}{{if eq .Status "unhealthy"}}{{range .Log}}{{.Output}}{{end}}{{end}}{{end}}' | tail -n 3 | quote_errors)
  logged=$(docker logs --tail 30 "$container" 2>&1 | quote_errors)
  fail "the service of $part $1. ${said:+Its health check says: $said. }Its log says: ${logged:-$(inspect '{{.State.Error}}')}"
}
names_temporary_server() { tr '\0\n' '  ' | grep -Eq -e "@TEMPORARY_SERVERS@"; }
is_setting_up() {
  ! printf %s "$CONTAINER_ARGUMENTS" | names_temporary_server &&
    docker exec "$container" sh -c 'cat /proc/[0-9]*/cmdline' 2>/dev/null | names_temporary_server
}
answers() { run_inside "${ready:-$1}" </dev/null 2>"$archive.said" >/dev/null; }
spare_live_service() {
  { echo 1000 >"/proc/$(inspect '{{.State.Pid}}')/oom_score_adj"; } 2>/dev/null
  socket=$(inspect '{{range .Mounts}}{{if not .RW}}{{println .Source}}{{end}}{{end}}' | while IFS= read -r folder; do
    [ ! -d "$folder" ] || find "$folder/" -maxdepth 2 -type s
  done | head -n 1)
  [ -z "$socket" ] || { echo "runbook: $part cannot be test-restored, because its load could reach a live server through $socket" >&2; exit 1; }
}
passes_health_check() {
  health=$(read_health) || return
  [ -n "$health" ] || return 0
  case $(inspect '{{index .Config.Healthcheck.Test 0}}') in CMD) set -- ;; CMD-SHELL) set -- sh -c ;; *) return 1 ;; esac
  inspect '{{range slice .Config.Healthcheck.Test 1}}{{print . "\x00"}}{{end}}' | head -c -1 |
    xargs -0 timeout 30 docker exec "$container" "$@" >/dev/null 2>&1
}
find_loader() { use_container "$(docker ps --latest --quiet --filter "volume=$staging")" || exit; }
# A server that refuses the login has answered. One that is only slow says nothing about the set, so a trial ends with 1, which is no verdict.
give_up_waiting() {
  answer=$(cat "$archive.said" 2>/dev/null | quote_errors)
  if [ -n "$is_trial" ] && ! printf %s "$answer" | grep -Eqi 'denied|authentication|password'; then
    fail() { echo "runbook: $*. The backup may still be good: try again when the node is less busy, or raise the stack's timeout" >&2; exit 1; }
  fi
  fail_to_start "does not answer $1 within $seconds s: $answer"
}
await_loader() {
  find_loader
  [ -z "$is_trial" ] || spare_live_service
  deadline=$(($(date +%s) + seconds)) refusals=0
  while :; do
    case $(inspect '{{.State.Status}}'):$(read_health) in
    running:healthy) patience=5 ;;
    running:) patience=60 ;;
    created:* | running:starting) patience= ;;
    *) fail_to_start "does not come up $1" ;;
    esac
    if [ -n "$patience" ] && ! is_setting_up; then
      if answers "$2" && ! is_setting_up && answers "$2"; then return; fi
      refusals=$((refusals + 1))
      [ -n "$ready" ] || [ $refusals -lt $patience ] || return 0
    fi
    [ "$(date +%s)" -lt $deadline ] || give_up_waiting "$1"
    # `$patience` counts seconds, so only a command that is tried gets a whole one.
    if [ -n "$patience" ] && [ -z "$ready" ]; then sleep 1; else sleep 0.25; fi
  done
}
trap 'rm -f "$archive.said"' EXIT
trap 'exit 143' TERM INT HUP
