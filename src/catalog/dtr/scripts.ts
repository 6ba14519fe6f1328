/**
 * Shell texts for the registry, each named by the word that follows it in argv. POSIX sh, curl, docker and coreutils only.
 * Credentials arrive on stdin as curl configuration and only ever go to this host's own loopback.
 * Read-only ones answer within seconds: all questions to a host share one round trip and its time limit.
 */

/**
 * Read-only: containers and volumes of any replica on this host, and the bootstrapper's helper, listed at the same time. Older releases have no
 * label for the version, and name it in that of the compose project.
 */
export const replicaScript = `{ docker volume ls --quiet --filter name=dtr- && echo end; } | {
  docker ps --all --no-trunc --filter name=dtr- --format '{{.Names}}|{{or (.Label "com.docker.dtr.version") (.Label "com.docker.compose.project")}}|{{.Status}}|{{.CreatedAt}}|{{.Ports}}' || exit
  echo volumes
  cat
}`

/** Read-only. Words: PORT. The host's own clock first, so that the age of self-reports needs no clock of ours. */
export const clusterScript = `date -u +%s
exec curl -sS -k --max-time 8 --config - -w '\\n%{http_code}\\n' "https://127.0.0.1:$1/api/v0/meta/cluster_status"`

/**
 * Words: PORT, then a command; standard input: curl configuration with the login. Runs the command unless the replica on this host accepts
 * the login.
 */
export const unlessLoginWorksScript = `port=$1; shift
code=$(curl -s -k --max-time 20 --config - -o /dev/null -w '%{http_code}' "https://127.0.0.1:$port/api/v0/meta/cluster_status")
[ "$code" = 200 ] || exec "$@"`

/** Words: a command, whose failure is ignored. */
export const tryScript = '"$@" || true'

/** Read-only: name, image and published ports of each replica's front on this host. */
export const portsScript = `docker ps --all --no-trunc --filter name=dtr-nginx- --format '{{.Names}}|{{.Image}}|{{.Ports}}' || exit
echo end`

/** Read-only. Words: PORT. Three documents, each followed by its status code on a line of its own. */
export const settingsScript = `set -u
config=$(cat)
get() {
  printf '%s\\n' "$config" | curl -sS -k --max-time 5 --config - -w '\\n%{http_code}\\n' "https://127.0.0.1:$port$1" || exit
}
port=$1
get /api/v0/meta/settings
get /api/v0/admin/settings/registry
get '/api/v0/repositories?pageSize=1'
echo end`

/**
 * Words: METHOD PORT PATH CODES. Anything but the status codes in CODES is a failure, told with the registry's own words.
 */
export const apiScript = `set -u
answer=$(curl -sS -k --max-time 60 --config - -X "$1" -H 'Content-Type: application/json' -w '\\n%{http_code}' "https://127.0.0.1:$2$3") || exit
code=\${answer##*
}
case " $4 " in *" $code "*) exit 0 ;; esac
printf '%s\\n' "$answer" >&2
exit 22`

/** Members of a JSON object but `storage` and `keep_metadata`, each with a comma before it. Fails where `storage` is no object in it. */
const OTHERS = `{ text = text $0 "\\n" }
END {
  for (i = 1; i <= length(text); i++) {
    c = substr(text, i, 1)
    if (quoted) { if (c == "\\\\") i++; else if (c == "\\"") quoted = 0; continue }
    if (c == "\\"") { quoted = 1; continue }
    if (c == "{" || c == "[") { if (++depth == 1) from = i + 1; continue }
    if (c == "}" || c == "]") depth--
    if (depth > 1 || (depth == 1 && c != ",")) continue
    if (c !~ /[],}]/) continue
    part = substr(text, from, i - from)
    from = i + 1
    if (part ~ /^[ \\t\\n]*"storage"[ \\t\\n]*:[ \\t\\n]*[{]/) found = 1
    else if (part !~ /^[ \\t\\n]*("keep_metadata"|$)/) rest = rest "," part
    if (depth == 0) break
  }
  if (!found) exit 1
  printf "%s", rest
}`

/**
 * Words: PORT; standard input: the login as a line of curl configuration, then the new `storage` section. Reads the registry's settings and puts
 * them back with this section and `keep_metadata`, without which every tag goes. A document of another form is left as it is.
 */
export const keepScript = `set -u
IFS= read -r login || exit
storage=$(cat)
call() { curl -sS -k --max-time 60 --config - -w '\\n%{http_code}' "$@" "https://127.0.0.1:$port/api/v0/admin/settings/registry"; }
port=$1
answer=$(printf '%s\\n' "$login" | call) || exit
code=\${answer##*
}
[ "$code" = 200 ] || { printf '%s\\n' "$answer" | tail -c 400 >&2; exit 22; }
rest=$(printf '%s' "\${answer%
*}" | awk '${OTHERS}') || {
  echo "runbook: the registry's settings have no 'storage' where it was looked for: nothing was changed" >&2
  exit 3
}
data=$(printf '{"keep_metadata":true,"storage":%s%s}' "$storage" "$rest" | tr -d '\\n' | sed 's/[\\\\"]/\\\\&/g')
answer=$(printf '%s\\ndata = "%s"\\n' "$login" "$data" | call -X PUT -H 'Content-Type: application/json') || exit
code=\${answer##*
}
case $code in 200|201|202|204) exit 0 ;; esac
printf '%s\\n' "$answer" | tail -c 400 >&2
exit 22`

/** Words: PORT ID. Fails when the database knows the id: then nothing of it may be cleared away. */
export const unknownScript = `set -u
answer=$(curl -sS -k --max-time 20 --config - -w '\\n%{http_code}' "https://127.0.0.1:$1/api/v0/meta/cluster_status") || exit
code=\${answer##*
}
[ "$code" = 200 ] || { printf '%s\\n' "$answer" | tail -c 400 >&2; exit 22; }
health=$(printf '%s' "$answer" | tr -d '\\n' | grep -oE '"replica_health": *[{]("([^"\\\\]|\\\\.)*"|[^"}])*[}]')
case $health in
  '' | *'{}') echo 'runbook: the answer of the registry names no replicas' >&2; exit 1 ;;
  *"\\"$2\\""*)
    echo "runbook: the registry already knows replica $2, and it is not healthy. Bring its host and containers back," >&2
    echo "runbook: or let runbook resume --replan take it out and join it anew." >&2
    exit 3 ;;
esac`

/**
 * Words: HTTPS_PORT ID, then the command line that removes it; standard input: as for `unknownScript`. Runs it where the registry knows the
 * id, and is done where it does not. A registry that cannot say is neither.
 */
export const leaveScript = `known() (
${unknownScript}
)
port=$1 id=$2
shift 2
why=$(known "$port" "$id" 2>&1)
case $? in
  0) exit 0 ;;
  3) exec "$@" ;;
  *) printf '%s\\n' "$why" >&2; exit 22 ;;
esac`

/**
 * Words: LEFT HTTPS_PORT ID, then the command line that removes it; standard input: as for `unknownScript`. Before a join: nothing to do where the
 * registry does not know the id. Where it does, and a run of ours broke off there (LEFT is 'ours', see markScript), that half replica is taken out, so
 * that it is joined anew. Any other member is somebody's.
 */
export const anewScript = `known() (
${unknownScript}
)
left=$1 port=$2 id=$3
shift 3
why=$(known "$port" "$id" 2>&1)
code=$?
[ "$code" -ne 0 ] || exit 0
if [ "$code" = 3 ] && [ "$left" = ours ]; then
  echo "runbook: taking out replica $id, whose join broke off"
  exec "$@"
fi
printf '%s\\n' "$why" >&2
exit "$code"`

/**
 * Words: IMAGE. Right before a bootstrapper: the helper container of a run that has ended goes, since its name would stop this one; the end of
 * its log is shown first. Then the image is used when it is there, and pulled otherwise.
 */
export const imageScript = `if [ "$(docker inspect --format '{{.State.Running}}' dtr-phase2 2>/dev/null)" = false ]; then
  docker logs --tail 20 dtr-phase2 2>&1
  docker rm dtr-phase2 >/dev/null || exit
fi
docker image inspect "$1" >/dev/null 2>&1 || exec docker pull "$1"`

/**
 * Words: ID, then the bootstrapper's command line. What makes a repeat safe: a mark under /run says that a run of ours for
 * this very id has begun and not ended well. With the mark, what that run left is cleared; without it, parts of the id that
 * are there already are somebody's, and the run refuses. A mark older than a day no longer counts, and a restart of the
 * host forgets it: then a person decides. The helper container is cleared only when it no longer runs.
 *
 * Both phases are containers, which no signal to this command's own processes ends. So TERM, from the time limit or from a person, ends them: the
 * first phase first, which could begin the second again. A join or install that broke off is cleared and begun anew. KILL comes ten
 * seconds later.
 */
export const runScript = `set -u
id=$1; shift
mark=/run/runbook-dtr-$id
names=$(docker ps --all --format '{{.Names}}') || exit 1
volumes=$(docker volume ls --quiet) || exit 1
c=$(printf '%s\\n' "$names" | grep -E "^dtr-[a-z-]+-$id\\$")
v=$(printf '%s\\n' "$volumes" | grep -E "^dtr-[a-z-]+-$id\\$")
ours=$(find "$mark" -mmin -1440 2>/dev/null)
if [ -n "$c$v" ]; then
  if [ -z "$ours" ]; then
    echo "runbook: parts of replica $id are on this host, and no interrupted run explains them:" >&2
    printf '  %s\\n' $c $v >&2
    echo "runbook: when nothing of it is wanted, remove these containers and volumes, then resume" >&2
    exit 3
  fi
  echo "runbook: clearing what an interrupted run left of replica $id"
  [ -z "$c" ] || docker rm --force $c >/dev/null || exit 1
  [ -z "$v" ] || docker volume rm --force $v >/dev/null || exit 1
fi
if [ "$(docker inspect --format '{{.State.Running}}' dtr-phase2 2>/dev/null)" = false ]; then
  docker rm dtr-phase2 >/dev/null || exit 1
fi
: > "$mark" || exit 1
first=/run/runbook-dtr-phase1
rm -f "$first"
if [ "$1 \${2-}" = 'docker run' ]; then shift 2; set -- docker run --cidfile "$first" "$@"; fi
stopped=
trap 'stopped=1' TERM
exec 3<&0
"$@" <&3 3<&- &
wait "$!"
code=$?
if [ -n "$stopped" ]; then
  echo 'runbook: ended before its time, and its containers with it' >&2
  docker rm --force $(cat "$first" 2>/dev/null) dtr-phase2 >/dev/null 2>&1
  exit 143
fi
[ "$code" -ne 0 ] || rm -f "$mark"
exit "$code"`

/** Read-only. Words: ID. Whether a run of ours for this id has begun lately and not ended well: see runScript. */
export const markScript = `[ -n "$(find "/run/runbook-dtr-$1" -mmin -1440 2>/dev/null)" ] && echo ours || echo none`

/**
 * Read-only. Words: PORT. Waits until a replica has been well for half a minute, or ill for a whole one. A registry looks at its storage every ten
 * seconds and says so after the third failure: until then it is well with a store that it does not reach.
 * Source: https://distribution.github.io/distribution/about/configuration/#storagedriver
 */
export const steadyScript = `good=0 bad=0
while [ "$good" -lt 7 ] && [ "$bad" -lt 12 ]; do
  if curl -sfk -o /dev/null --max-time 5 "https://127.0.0.1:$1/_ping"; then good=$((good + 1)) bad=0; else good=0 bad=$((bad + 1)); fi
  sleep 5
done`

/** Clears the helper of a run that has ended, after showing the end of its log. One that runs is left alone. */
export const clearScript = `set -u
running=$(docker inspect --format '{{.State.Running}}' dtr-phase2 2>/dev/null) || exit 0
[ "$running" = false ] || { echo "runbook: dtr-phase2 runs: another bootstrapper is at work" >&2; exit 3; }
docker logs --tail 20 dtr-phase2 2>&1
exec docker rm dtr-phase2`

/** Takes containers and volumes of all replicas off this host, and the helper of a run that has ended. Nobody else's names begin so. */
export const sweepScript = `running=$(docker inspect --format '{{.State.Running}}' dtr-phase2 2>/dev/null)
[ "$running" != true ] || { echo "runbook: dtr-phase2 runs: a bootstrapper is at work" >&2; exit 3; }
docker ps --all --format '{{.Names}}' | grep -E '^dtr-([a-z-]+-[0-9a-f]{12}|phase2)$' | while read -r name; do docker rm --force "$name" >/dev/null || exit; done
docker volume ls --quiet | grep -E '^dtr-[a-z-]+-[0-9a-f]{12}$' | while read -r name; do docker volume rm "$name" >/dev/null || exit; done`

/** Words: ID. Starts the stopped containers of a replica that is a member, the database first. */
export const startScript = `set -u
names=$(docker ps --all --format '{{.Names}}') || exit 1
c=$(printf '%s\\n' "$names" | grep -E "^dtr-[a-z-]+-$1\\$" | sort)
[ -n "$c" ] || { echo "runbook: no container of replica $1 is on this host" >&2; exit 3; }
docker start "dtr-rethinkdb-$1" && docker start $c`

/**
 * Read-only. Words: ID. When the newest table of a replica's database on this host was last written, in seconds since 1970 by its own clock;
 * 'none' without a volume or a file of it. Its log and what it keeps of the cluster (metadata) say nothing of the data: a member that was away for a
 * week writes both as soon as it is started, and would be taken for the newest.
 */
export const dataScript = `v=$(docker volume ls --quiet --filter "name=dtr-rethink-$1") || exit
case $v in *"dtr-rethink-$1"*) ;; *) echo none=1; echo end=1; exit 0 ;; esac
folder=$(docker volume inspect --format '{{.Mountpoint}}' "dtr-rethink-$1") || exit
[ -r "$folder" ] && cd "$folder" || { echo "cannot look into $folder" >&2; exit 1; }
newest() { find . -type f "$@" -exec stat -c %Y {} + | sort -n | tail -n 1; }
at=$(newest ! -name log_file ! -name '*metadata' ! -path '*/tmp/*')
[ -n "$at" ] || at=$(newest)
[ -n "$at" ] && echo "written=$at" || echo none=1
echo end=1`

/**
 * Words: ID. Takes containers and volumes of one id off this host: those of a member that the registry has let go of, whose data is of a
 * registry that is no more.
 */
export const wipeScript = `names=$(docker ps --all --format '{{.Names}}') || exit
volumes=$(docker volume ls --quiet) || exit
c=$(printf '%s\\n' "$names" | grep -E "^dtr-[a-z-]+-$1\\$")
v=$(printf '%s\\n' "$volumes" | grep -E "^dtr-[a-z-]+-$1\\$")
[ -z "$c" ] || docker rm --force $c >/dev/null || exit
[ -z "$v" ] || docker volume rm --force $v >/dev/null`

/** Words: ID. Restarts the containers of a replica, so that each mounts its storage anew. */
export const restartScript = `names=$(docker ps --all --format '{{.Names}}') || exit
c=$(printf '%s\\n' "$names" | grep -E "^dtr-[a-z-]+-$1\\$" | sort)
[ -n "$c" ] || { echo "runbook: no container of replica $1 is on this host" >&2; exit 3; }
docker restart $c`
