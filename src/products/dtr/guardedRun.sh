# Runs a DTR install or join so that it is safe to repeat. Arguments: REPLICA-ID COMMAND...
# The script creates a file in /run to record that an attempt has begun. The file counts for one day.
# If the replica already has containers or volumes and that file exists, they come from an interrupted attempt and are deleted.
# One exception: a first replica that becomes healthy within two minutes is kept, since clients may have pushed to it.
# Without the file their origin is unknown, so the script fails.
# SIGTERM does not reach the installer's two containers, so the script removes them itself. The main container goes first, so
# that it cannot restart the helper container.
# The helper does the work, and goes on if the main container loses its connection to UCP. Then the helper's exit code counts.
# The file stays in that case: a fatal line of the main container still fails the step, and a resume may have to repeat it.
set -u
id=$1; shift
mark=/run/runbook-dtr-$id
names=$(docker ps --all --format '{{.Names}}') || exit 1
volumes=$(docker volume ls --quiet) || exit 1
c=$(printf '%s\n' "$names" | grep -E "^dtr-[a-z-]+-$id\$")
v=$(printf '%s\n' "$volumes" | grep -E "^dtr-[a-z-]+-$id\$")
ours=$(find "$mark" -mmin -1440 2>/dev/null)
if [ -n "$c$v" ]; then
  if [ -z "$ours" ]; then
    echo "runbook: this host has leftovers of replica $id that are not from an interrupted run:" >&2
    printf '  %s\n' $c $v >&2
    echo "runbook: if you do not need that replica, remove these containers and volumes, then resume" >&2
    exit 3
  fi
  case "$0 $c" in runbook-dtr-join*) ;; *dtr-nginx-*)
    docker start "dtr-rethinkdb-$id" $c >/dev/null
    for try in $(seq 24); do
      for port in $(docker port "dtr-nginx-$id" 2>/dev/null | sed 's/.*://' | sort -u); do
        curl -sfk -o /dev/null --max-time 5 "https://127.0.0.1:$port/_ping" || continue
        echo "runbook: replica $id of an interrupted run is healthy, and is kept"
        exit 0
      done
      sleep 5
    done
  esac
  echo "runbook: removing the leftovers of replica $id from an interrupted run"
  [ -z "$c" ] || docker rm --force $c >/dev/null || exit 1
  [ -z "$v" ] || docker volume rm --force $v >/dev/null || exit 1
fi
helper_ran=$(docker inspect --format '{{.State.Running}}' dtr-phase2 2>/dev/null)
[ "$helper_ran" != false ] || docker rm dtr-phase2 >/dev/null || exit 1
: > "$mark" || exit 1
first=/run/runbook-dtr-phase1
rm -f "$first"
if [ "$1 ${2-}" = 'docker run' ]; then shift 2; set -- docker run --cidfile "$first" "$@"; fi
stopped=
trap 'stopped=1' TERM
exec 3<&0
"$@" <&3 3<&- &
wait "$!"
code=$?
if [ "$code" -ne 0 ] && [ -z "$stopped" ] && [ "$helper_ran" != true ]; then
  docker wait dtr-phase2 2>/dev/null | grep -qx 0 &
  if wait "$!" && docker ps --format '{{.Names}}' | grep -qE "^dtr-[a-z-]+-$id\$"; then
    echo "runbook: the installer exited with $code, but its helper dtr-phase2 continued and succeeded" >&2
    exec docker rm dtr-phase2 >/dev/null
  fi
fi
if [ -n "$stopped" ]; then
  echo 'runbook: the DTR installer was stopped early; removing its containers' >&2
  # shellcheck disable=SC2046 # the file may be missing
  docker rm --force $(cat "$first" 2>/dev/null) dtr-phase2 >/dev/null 2>&1
  exit 143
fi
[ "$code" -ne 0 ] || rm -f "$mark"
exit "$code"
