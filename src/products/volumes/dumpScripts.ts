// The shell scripts that dump a volume in its service, and load the dump in a loader: a copy of that service which no client reaches.
import { LOAD_COMPLAINED } from '../../findings/volumes.ts'
import { RUN_USER_COMMAND } from '../backupSets/dataScripts.ts'
import { API } from '../stacks/scripts.ts'
import { VOLUME_MB } from './room.ts'
import { ANONYMOUS, LOADER_NAME, SERVICE_LABEL, VOLUMES } from './scripts.ts'

const DUMP_END = 'runbook-dump-ends-here-5b1f0c7e'

/**
 * Shell functions that run commands in `$container`.
 * `print_dump COMMAND` fails unless the command has ended well and all its output has come. Once an `exec` has ended, the
 * engine waits only two seconds for a slow reader (moby's daemon/monitor.go). So a mark and padding follow the output.
 * `has_enough DUMP COUNT NUMBER UNIT` sets `$found` to the count, or without COUNT to the size of a dump, and compares that with the
 * backup's NUMBER. A busy database changes between its count and its dump, so only a loss of half fails.
 */
const IN_CONTAINER = `${VOLUMES}
run_user='${RUN_USER_COMMAND}'
inspect() { docker inspect --format "$1" "$container"; }
read_health() { inspect '{{with index .State "Health"}}{{.Status}}{{end}}'; }
use_container() { container=$1 && CONTAINER_ARGUMENTS=$(inspect '{{range .Args}}{{println .}}{{end}}') && export CONTAINER_ARGUMENTS; }
find_container() {
  use_container "$(docker ps --quiet --filter "volume=$1" --filter "label=${SERVICE_LABEL}=$2" | head -n 1)" 2>/dev/null
  [ -n "$container" ] || fail "no task of service $2 runs with volume $1 on this host"
}
run_inside() { docker exec --interactive --env CONTAINER_ARGUMENTS "$container" sh -c "$run_user" sh "$1"; }
print_dump() {
  {
    seen=$({
      docker exec --env CONTAINER_ARGUMENTS "$container" sh -c "$run_user"' && printf "\\n%s\\n%1048576s" "$2" "" || echo "the dump command ended with $?" >&2' sh "$1" ${DUMP_END} |
        { sed '/^${DUMP_END}$/Q7'; echo $? >&4; cat >/dev/null; } | head -c -1 >&3
    } 4>&1)
  } 3>&1
  [ "$seen" = 7 ]
}
count_rows() {
  rows=$(run_inside "$1" </dev/null | tr -d ' \\t\\r\\n')
  case $rows in '' | *[!0-9]*) echo "runbook: the count command has printed no number, which counts as 0" >&2; rows=0 ;; esac
}
note_count() { ! find_volume "$1" || [ ! -e "$mark" ] || chmod "$2" "$mark"; }
has_enough() {
  if [ -n "$2" ]; then count_rows "$2" && found="$rows $4"; else rows=$(print_dump "$1" | wc -c) found="$rows bytes when dumped"; fi
  [ $((rows * 2)) -ge "$3" ]
}`

/** Arguments: volume, service, the dump command, and the count command or ''. */
export const dumpScript = `${IN_CONTAINER}
find_container "$1" "$2"
[ -z "$4" ] || count_rows "$4"
print_dump "$3" || fail "the dump of volume $1 has failed, or was cut off"
note_count "$1" a-x
! find_volume "$1" || echo "megabytes ${VOLUME_MB}" >&2
[ -z "$4" ] || echo "count $rows" >&2`

/**
 * Arguments: service, host, seconds, and 'isolated' if the loader shall not reach other machines either. Standard input is its spec,
 * and `$LOGIN` is the registry's. Replaces an earlier loader, and waits until the new one has a container.
 */
export const startLoaderScript = `${API}
${LOADER_NAME}
name=$1
read -r spec || { echo "runbook: there is no service $name" >&2; exit 1; }
loader=$(name_loader)
api --output /dev/null --request DELETE "http://localhost/services/$loader" || exit
[ -z "$4" ] || docker network inspect "$loader" >/dev/null 2>&1 || docker network create --driver overlay --internal "$loader" >/dev/null || exit
answer=$(printf %s "$spec" | { printf 'header = "X-Registry-Auth: %s"\\n' "$(printenv LOGIN | base64 | tr -d '\\n' | tr +/ -_)" |
  api --config - --header 'Content-Type: application/json' --data-binary @/dev/fd/3 http://localhost/services/create; } 3<&0) || exit
case $answer in '{"message"'*) echo "Error response from daemon: $answer" >&2; exit 1 ;; esac
deadline=$(($(date +%s) + $3))
while state=$(docker service ps --no-trunc --format '{{.CurrentState}} {{.Error}}' "$loader") && [ "$(date +%s)" -lt $deadline ]; do
  case $4$state in *Starting* | *Running* | *Failed* | *Complete*) exit 0 ;; *Rejected* | isolatedPending*insufficient*) break ;; esac
  sleep 1
done
echo "runbook: a copy of service $name does not come up on $2: $state" >&2
exit 1`

/** The arguments with which the entrypoints of PostgreSQL, MariaDB, MySQL and MongoDB start a server only to set a volume up. */
const TEMPORARY_SERVER = "listen_addresses=('')?( |$)|--skip-networkin[g]|entrypoint-temp-mongo[d]"

/**
 * The arguments of the scripts that work in a loader, and its shell functions.
 * - `await_loader WHEN COMMAND` waits until the loader is healthy and its final server answers, since a health check may pass on the
 *   temporary one. Without `$ready` the command is tried, and given up after a while, because it may fail on an empty volume.
 * - `spare_live_service` lets the kernel end the loader first if memory runs out, and refuses a socket that both share.
 * - `quote_errors` prints the first lines of its input that name an error, or else the last line.
 */
const IN_LOADER = `${IN_CONTAINER}
staging=$1 archive=$2 expected=$3 part=$4 dump=$5 load=$6 count=$7 unit=$8 ready=$9 seconds=\${10} restart=\${11}
quote_errors() {
  awk 'NF { last = $0 } tolower($0) ~ /error|fatal|denied/ && ++errors <= 2 { text = text (errors > 1 ? "; " : "") $0 }
    END { printf "%s%s", errors ? text : last, (errors > 2 ? "; and " errors - 2 " more" : "") }'
}
fail_to_start() {
  said=$(inspect '{{with index .State "Health"}}{{if eq .Status "unhealthy"}}{{range .Log}}{{.Output}}{{end}}{{end}}{{end}}' | tail -n 3 | quote_errors)
  logged=$(docker logs --tail 30 "$container" 2>&1 | quote_errors)
  fail "the service of $part $1. \${said:+Its health check says: $said. }Its log says: \${logged:-$(inspect '{{.State.Error}}')}"
}
names_temporary_server() { tr '\\0\\n' '  ' | grep -Eq -e "${TEMPORARY_SERVER}"; }
is_setting_up() {
  ! printf %s "$CONTAINER_ARGUMENTS" | names_temporary_server &&
    docker exec "$container" sh -c 'cat /proc/[0-9]*/cmdline' 2>/dev/null | names_temporary_server
}
answers() { run_inside "\${ready:-$1}" </dev/null 2>"$archive.said" >/dev/null; }
spare_live_service() {
  { echo 1000 >"/proc/$(inspect '{{.State.Pid}}')/oom_score_adj"; } 2>/dev/null
  socket=$(inspect '{{range .Mounts}}{{if not .RW}}{{println .Source}}{{end}}{{end}}' | while IFS= read -r folder; do
    [ ! -d "$folder" ] || find "$folder/" -maxdepth 2 -type s
  done | head -n 1)
  [ -z "$socket" ] || { echo "runbook: $part cannot be tried, since its load could reach a live server through $socket" >&2; exit 1; }
}
find_loader() { use_container "$(docker ps --latest --quiet --filter "volume=$staging")" || exit; }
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
    [ "$(date +%s)" -lt $deadline ] || fail_to_start "does not answer $1 within $seconds s: $(cat "$archive.said" 2>/dev/null | quote_errors)"
    sleep 1
  done
}
trap 'rm -f "$archive.said"' EXIT`

/** What `pg_dumpall` and its load always complain of. */
const HARMLESS_ERRORS = 'ERROR: +((role|database) ".*" already exists|current user cannot be dropped)'

/** Takes the arguments of `IN_LOADER`. Stops the loader if a restart follows. Sets `$complaints`. */
export const loadScript = `${IN_LOADER}
await_loader 'with an empty volume' "$dump"
run_inside "$load" <"$archive" >/dev/null 2>"$archive.said"
code=$?
cat "$archive.said" >&2
[ $code = 0 ] || fail "the load command of $part has failed: $(quote_errors <"$archive.said")"
complaints=$(grep -aE '\\b(ERROR|FATAL)\\b|[Ee]rror:' "$archive.said" | grep -aEv '${HARMLESS_ERRORS}' | quote_errors)
[ -z "$complaints" ] || printf '%s\\n' "warning[${LOAD_COMPLAINED}] the load of $part has skipped what failed: $complaints" >&2
rm -f "$archive"
${ANONYMOUS}
find_volume "$staging" || fail "volume $staging is gone"
if [ -z "$(find "$data" ! -type d -print -quit)" ]; then
  loader=$(inspect '{{index .Config.Labels "${SERVICE_LABEL}"}}')
  list_anonymous "${SERVICE_LABEL}=$loader" | sed -n 's/^.* written \\(.*\\)/runbook: the load has written to \\1, which is an anonymous volume/p' >&2
  fail "$part has no file after the load. Mount it at the very path at which the service keeps its data"
fi
[ -z "$restart" ] || docker stop --time "$seconds" "$container" >/dev/null`

/** Takes the arguments of `IN_LOADER`. Counts the loaded data, and sets `$found`. */
export const checkScript = `${IN_LOADER}
if [ -n "$restart" ]; then await_loader 'with the loaded data' "\${count:-$dump}"; else find_loader; fi
has_enough "$dump" "$count" "$expected" "$unit" || fail "$part has $found after the load, and the backup had $expected"`

/**
 * Arguments: volume, its service, the backup's count, the name to print, the dump command, the count command or '', seconds, and
 * the count's unit. `$REPLICAS` are the service's.
 * Counts the restored data in the service that clients use. Without a health check, that may still be starting for so many seconds.
 */
export const countScript = `${IN_CONTAINER}
[ "$REPLICAS" != 0 ] || { echo "$4 was not counted in service $2, which is scaled to 0"; exit 0; }
deadline=$(($(date +%s) + $7))
note_count "$1" u+x
until find_container "$1" "$2" && has_enough "$5" "$6" "$3" "$8"; do
  [ "$(read_health)" != healthy ] && [ "$(date +%s)" -lt $deadline ] ||
    fail "$4 has $found in service $2, and the backup had $3. Does the service keep its data in this volume? 'docker volume ls --filter name=.before-' lists what the restore has set aside"
  sleep 2
done
note_count "$1" a-x
[ "$rows" != 1 ] || found=\${found%s}
echo "$4: $found in service $2; the backup had $3"`
