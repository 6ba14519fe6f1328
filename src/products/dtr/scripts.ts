/**
 * Shell scripts for DTR. They need only POSIX sh, curl, docker and coreutils. Credentials arrive on stdin as a curl
 * config and are sent only to loopback. Read-only scripts must be fast: all queries to a host share one timeout.
 */

/** Lists DTR's containers and volumes on this host. For old DTR releases, the version is read from the Compose project label. */
export const listReplicasScript = `{ docker volume ls --quiet --filter name=dtr- && echo end; } | {
  docker ps --all --no-trunc --filter name=dtr- --format '{{.Names}}|{{or (.Label "com.docker.dtr.version") (.Label "com.docker.compose.project")}}|{{.Status}}|{{.CreatedAt}}|{{.Ports}}' || exit
  echo volumes
  cat
}`

/** Prints the host's time (to compute the age of health reports) and DTR's cluster status. Argument: PORT. */
export const clusterStatusScript = `date -u +%s
exec curl -sS -k --max-time 8 --config - -w '\\n%{http_code}\\n' "https://127.0.0.1:$1/api/v0/meta/cluster_status"`

/** Runs a command unless the DTR replica on this host accepts the login on stdin. Arguments: PORT COMMAND... */
export const unlessLoginWorksScript = `port=$1; shift
code=$(curl -s -k --max-time 20 --config - -o /dev/null -w '%{http_code}' "https://127.0.0.1:$port/api/v0/meta/cluster_status")
[ "$code" = 200 ] || exec "$@"`

/**
 * Runs DTR's installer through UCP's balanced URL if the route from every replica is open. If not, or if that fails, runs the
 * command as it is. Arguments: URL ROUTES COMMAND..., where ROUTES has a word for each replica.
 * The first run's fatal line is printed as an error, so that it does not fail the step.
 */
export const preferBalancedUrlScript = `url=$1 routes=$2; shift 2
for route in $routes; do [ "$route" = open ] || exec "$@"; done
said=$(
  last=
  for word; do shift; if [ "$last" = --ucp-url ]; then set -- "$@" "$url"; else set -- "$@" "$word"; fi; last=$word; done
  "$@" 2>&1
)
code=$?
printf '%s\\n' "$said" | sed 's/fatal/error/g; s/FATA/ERRO/g'
case $code$said in *level=fatal*|*FATA*|*'"fatal"'*) ;; 0*) exit 0 ;; esac
exec "$@"`

export const ignoreFailureScript = '"$@" || true'

/** Prints the name, image and published ports of each DTR nginx container on this host. */
export const portsScript = `docker ps --all --no-trunc --filter name=dtr-nginx- --format '{{.Names}}|{{.Image}}|{{.Ports}}' || exit
echo end`

/** Prints DTR's settings, its storage settings and one repository, each with the HTTP status. Argument: PORT. */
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

/** Shell code that reports a failed storage request. It prints only DTR's error codes, as the response may contain secrets. */
const FAIL_WITHOUT_RESPONSE = `{
  reasons=$(printf '%s' "$answer" | grep -oE '"code": *"[A-Z_]+"|InvalidAccessKeyId|SignatureDoesNotMatch|NoSuchBucket|AccessDenied' | sed 's/^"code": *//' | tr -d '"')
  echo "runbook: DTR answered the request for its storage settings with HTTP $code" $reasons "(the rest is not shown, because it can contain keys)" >&2
  exit 22
}`

/** Sends a request to DTR's API and fails unless the HTTP status is in CODES. Arguments: METHOD PORT PATH CODES. */
export const apiScript = `set -u
answer=$(curl -sS -k --max-time 60 --config - -X "$1" -H 'Content-Type: application/json' -w '\\n%{http_code}' "https://127.0.0.1:$2$3") || exit
code=\${answer##*
}
case " $4 " in *" $code "*) exit 0 ;; esac
case $3 in */settings/registry*) ${FAIL_WITHOUT_RESPONSE} ;; esac
printf '%s\\n' "$answer" >&2
exit 22`

/** Awk program that prints DTR's JSON settings without `storage` and `keep_metadata`. It fails if `storage` is missing. */
const OTHER_SETTINGS_AWK = `{ text = text $0 "\\n" }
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
 * Replaces DTR's storage settings and sets `keep_metadata`, which preserves the tags.
 * Argument: PORT; stdin: the login as a curl config line, then the new `storage` section.
 */
export const switchStorageScript = `set -u
IFS= read -r login || exit
storage=$(cat)
call() { curl -sS -k --max-time 60 --config - -w '\\n%{http_code}' "$@" "https://127.0.0.1:$port/api/v0/admin/settings/registry"; }
port=$1
answer=$(printf '%s\\n' "$login" | call) || exit
code=\${answer##*
}
[ "$code" = 200 ] || ${FAIL_WITHOUT_RESPONSE}
rest=$(printf '%s' "\${answer%
*}" | awk '${OTHER_SETTINGS_AWK}') || {
  echo "runbook: the registry's settings have no 'storage' where it was looked for: nothing was changed" >&2
  exit 3
}
data=$(printf '{"keep_metadata":true,"storage":%s%s}' "$storage" "$rest" | tr -d '\\n' | sed 's/[\\\\"]/\\\\&/g')
answer=$(printf '%s\\ndata = "%s"\\n' "$login" "$data" | call -X PUT -H 'Content-Type: application/json') || exit
code=\${answer##*
}
case $code in 200|201|202|204) exit 0 ;; esac
${FAIL_WITHOUT_RESPONSE}`

/**
 * Exits with 3 if DTR's database still lists the replica. This protects a cluster member's data from deletion.
 * Arguments: PORT REPLICA-ID.
 */
export const assertNotMemberScript = `set -u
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

/** Runs the removal command only if DTR's database lists the replica. Arguments: PORT ID COMMAND... */
export const removeIfMemberScript = `known() (
${assertNotMemberScript}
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
 * Removes a replica from DTR's database after its join was interrupted. Does nothing if DTR does not list the replica.
 * Arguments: STARTED-BY PORT ID REMOVE-COMMAND...
 * STARTED-BY is 'ours' if runbook itself started the join. With any other value the script fails instead of removing the replica.
 */
export const removeFailedJoinScript = `known() (
${assertNotMemberScript}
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

/** Removes the stopped helper container of DTR's installer, then pulls the installer image $1 if it is missing. */
export const pullImageScript = `if [ "$(docker inspect --format '{{.State.Running}}' dtr-phase2 2>/dev/null)" = false ]; then
  docker logs --tail 20 dtr-phase2 2>&1
  docker rm dtr-phase2 >/dev/null || exit
fi
docker image inspect "$1" >/dev/null 2>&1 || exec docker pull "$1"`

/**
 * Runs a DTR install or join so that it is safe to repeat. Arguments: REPLICA-ID COMMAND...
 * The script creates a file in /run to record that an attempt has begun. The file counts for one day.
 * If the replica already has containers or volumes and that file exists, they come from an interrupted attempt and are deleted.
 * One exception: a first replica that becomes healthy within two minutes is kept, since clients may have pushed to it.
 * Without the file their origin is unknown, so the script fails.
 * SIGTERM does not reach the installer's two containers, so the script removes them itself. The main container goes first, so
 * that it cannot restart the helper container.
 * The helper does the work, and goes on if the main container loses its connection to UCP. Then the helper's exit code counts.
 * The file stays in that case: a fatal line of the main container still fails the step, and a resume may have to repeat it.
 */
export const guardedRunScript = `set -u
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
  case "$0 $c" in runbook-dtr-join*) ;; *dtr-nginx-*)
    docker start "dtr-rethinkdb-$id" $c >/dev/null
    for try in $(seq 24); do
      port=$(docker port "dtr-nginx-$id" 443 2>/dev/null | sed -n '1s/.*://p')
      if [ -n "$port" ] && curl -sfk -o /dev/null --max-time 5 "https://127.0.0.1:$port/_ping"; then
        echo "runbook: replica $id of an interrupted run is healthy, and is kept"
        exit 0
      fi
      sleep 5
    done
  esac
  echo "runbook: clearing what an interrupted run left of replica $id"
  [ -z "$c" ] || docker rm --force $c >/dev/null || exit 1
  [ -z "$v" ] || docker volume rm --force $v >/dev/null || exit 1
fi
helper_ran=$(docker inspect --format '{{.State.Running}}' dtr-phase2 2>/dev/null)
[ "$helper_ran" != false ] || docker rm dtr-phase2 >/dev/null || exit 1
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
if [ "$code" -ne 0 ] && [ -z "$stopped" ] && [ "$helper_ran" != true ]; then
  docker wait dtr-phase2 2>/dev/null | grep -qx 0 &
  if wait "$!" && docker ps --format '{{.Names}}' | grep -qE "^dtr-[a-z-]+-$id\\$"; then
    echo "runbook: the installer exited with $code, but its helper dtr-phase2 went on and ended well" >&2
    exec docker rm dtr-phase2 >/dev/null
  fi
fi
if [ -n "$stopped" ]; then
  echo 'runbook: ended before its time, and its containers with it' >&2
  docker rm --force $(cat "$first" 2>/dev/null) dtr-phase2 >/dev/null 2>&1
  exit 143
fi
[ "$code" -ne 0 ] || rm -f "$mark"
exit "$code"`

/** Runs a command that finishes the installation of a replica, then deletes that replica's marker file. Arguments: REPLICA-ID COMMAND... */
export const finishInstallScript = `id=$1; shift
"$@" && rm -f "/run/runbook-dtr-$id"`

/**
 * Tells whether runbook left an install or join of DTR replica $1 unfinished within the last day.
 * Prints 'ours' if it did, and 'none' otherwise.
 */
export const readMarkerScript = `[ -n "$(find "/run/runbook-dtr-$1" -mmin -1440 2>/dev/null)" ] && echo ours || echo none`

/**
 * Waits until a DTR replica has been healthy for 30 s or unhealthy for 60 s. Argument: PORT.
 * A single check is not enough, because DTR reports a storage failure only after three failed attempts, ten seconds apart.
 * Source: https://distribution.github.io/distribution/about/configuration/#storagedriver
 */
export const awaitStableHealthScript = `good=0 bad=0
while [ "$good" -lt 7 ] && [ "$bad" -lt 12 ]; do
  if curl -sfk -o /dev/null --max-time 5 "https://127.0.0.1:$1/_ping"; then good=$((good + 1)) bad=0; else good=0 bad=$((bad + 1)); fi
  sleep 5
done`

/** Prints the last log lines of the DTR installer's helper container and removes it. Fails if it still runs. */
export const removeHelperScript = `set -u
running=$(docker inspect --format '{{.State.Running}}' dtr-phase2 2>/dev/null) || exit 0
[ "$running" = false ] || { echo "runbook: dtr-phase2 runs: another bootstrapper is at work" >&2; exit 3; }
docker logs --tail 20 dtr-phase2 2>&1
exec docker rm dtr-phase2`

/** Deletes all DTR containers and volumes on this host. Fails while DTR's installer is running. */
export const sweepScript = `running=$(docker inspect --format '{{.State.Running}}' dtr-phase2 2>/dev/null)
[ "$running" != true ] || { echo "runbook: dtr-phase2 runs: a bootstrapper is at work" >&2; exit 3; }
names=$(docker ps --all --format '{{.Names}}') || exit
for name in $(printf '%s\\n' "$names" | grep -E '^dtr-([a-z-]+-[0-9a-f]{12}|phase2)$'); do docker rm --force "$name" >/dev/null || exit; done
names=$(docker volume ls --quiet) || exit
for name in $(printf '%s\\n' "$names" | grep -E '^dtr-[a-z-]+-[0-9a-f]{12}$'); do docker volume rm "$name" >/dev/null || exit; done`

/** Starts the containers of DTR replica $1, the database first. */
export const startScript = `set -u
names=$(docker ps --all --format '{{.Names}}') || exit 1
c=$(printf '%s\\n' "$names" | grep -E "^dtr-[a-z-]+-$1\\$" | sort)
[ -n "$c" ] || { echo "runbook: no container of replica $1 is on this host" >&2; exit 3; }
docker start "dtr-rethinkdb-$1" && docker start $c`

/**
 * Prints when DTR replica $1 last wrote to its database tables, in Unix time.
 * The database's log and metadata files are ignored: every start rewrites them, which would make old data look recent.
 */
export const lastWriteScript = `v=$(docker volume ls --quiet --filter "name=dtr-rethink-$1") || exit
case $v in *"dtr-rethink-$1"*) ;; *) echo none=1; echo end=1; exit 0 ;; esac
folder=$(docker volume inspect --format '{{.Mountpoint}}' "dtr-rethink-$1") || exit
[ -r "$folder" ] && cd "$folder" || { echo "cannot look into $folder" >&2; exit 1; }
newest() { times=$(find . -type f "$@" -exec stat -c %Y {} +) && printf '%s\\n' "$times" | sort -n | tail -n 1; }
at=$(newest ! -name log_file ! -name '*metadata' ! -path '*/tmp/*') || exit
[ -n "$at" ] || at=$(newest) || exit
[ -n "$at" ] && echo "written=$at" || echo none=1
echo end=1`

/** Deletes the containers and volumes of DTR replica $1, which must have left the cluster. */
export const wipeScript = `names=$(docker ps --all --format '{{.Names}}') || exit
volumes=$(docker volume ls --quiet) || exit
c=$(printf '%s\\n' "$names" | grep -E "^dtr-[a-z-]+-$1\\$")
v=$(printf '%s\\n' "$volumes" | grep -E "^dtr-[a-z-]+-$1\\$")
[ -z "$c" ] || docker rm --force $c >/dev/null || exit
[ -z "$v" ] || docker volume rm --force $v >/dev/null`

/** Restarts the containers of DTR replica $1 so that they remount their storage. */
export const restartScript = `names=$(docker ps --all --format '{{.Names}}') || exit
c=$(printf '%s\\n' "$names" | grep -E "^dtr-[a-z-]+-$1\\$" | sort)
[ -n "$c" ] || { echo "runbook: no container of replica $1 is on this host" >&2; exit 3; }
docker restart $c`

export const READ_ARGUMENTS = `set -u
registry=$1 port=$2 repository=$3 ref=$4
config=$(cat)
name=\${registry%:*}
own=https://$registry url=https://$name:$port`

/**
 * Shell functions that take responses apart without starting a process, because these scripts run on every replica in every plan.
 * - `header PATTERN` sets `$value` to the value of the matching line in `$head`.
 * - `parameter NAME` sets `$value` to the quoted parameter in `$challenge`.
 */
const READ_HEADERS = `set -f
header() {
  value= IFS='
'
  for line in $head; do case $line in $1) value=\${line#*:}; value=\${value# }; value=\${value%[[:cntrl:]]} ;; esac; done
  unset IFS
}
parameter() { case $challenge in *"$1"=\\"*) value=\${challenge##*"$1"=\\"}; value=\${value%%\\"*} ;; *) value= ;; esac; }`

/**
 * Returns shell code that gets a registry token for the given actions, such as 'pull'.
 * The script that includes this code must first define:
 * - `get`: a shell function that runs curl
 * - `$head`: the registry's response headers, which say where to request the token
 */
export const logIn = (actions: string): string => `${READ_HEADERS}
denied='status 404'
header '[Ww][Ww][Ww]-[Aa]*:*[Bb]earer*'; challenge=$value
case $challenge in
  ?*)
    parameter realm; realm=$value
    parameter service; service=$value
    case $realm in "$own"/*) ;; *) echo "runbook: tokens come from $realm, which is not $own" >&2; exit 4 ;; esac
    said=$(printf '%s\\n' "$config" | get --config - -G --data-urlencode "service=$service" --data-urlencode "scope=repository:$repository:${actions}" "$url\${realm#"$own"}") || exit
    token=$(printf '%s' "$said" | tr -d '\\n' | sed -n 's/.*"\\(access_\\)\\{0,1\\}token" *: *"\\([^"]*\\)".*/\\2/p')
    [ -n "$token" ] || { printf '%s\\n' "$said" | cut -c 1-300 >&2; exit 22; }
    # With a good login, "no access" is what is said of a repository that does not exist.
    denied='status 40[134]'
    config="header = \\"Authorization: Bearer $token\\"" ;;
esac
as() { printf '%s\\n' "$config" | get --config - "$@"; }
accept='Accept: application/vnd.docker.distribution.manifest.v2+json, application/vnd.oci.image.manifest.v1+json, application/vnd.docker.distribution.manifest.list.v2+json, application/vnd.oci.image.index.v1+json'
# Prints the digest of the first image in a manifest list. Prints nothing for a single image.
first_of() { tr -d '\\n' | sed -n 's/.*"manifests" *: *\\[//p' | grep -o 'sha256:[0-9a-f]\\{64\\}' | head -n 1; }`

/**
 * Returns shell code that logs in to the DTR replica on this host. It defines the shell function `as`, which runs curl with that login.
 * It also sets `$url` (the replica's address) and `$accept` (the Accept header for image manifests).
 * Arguments: REGISTRY PORT REPOSITORY. Stdin: a curl configuration with the credentials.
 */
export const logInToLocalReplica = (actions: string): string => `${READ_ARGUMENTS}
get() { curl -sS -k --max-time 10 --resolve "$name:$port:127.0.0.1" -H "Host: $registry" "$@"; }
head=$(get -o /dev/null -D - "$url/v2/") || {
  code=$?
  # Nobody listens: no replica is here (70), or one that is down (7), of which nothing can be told.
  [ "$code" != 7 ] || { command -v docker >/dev/null && [ -n "$(docker ps -aq --filter name=dtr-nginx- 2>&1)" ]; } || code=70
  exit "$code"
}
${logIn(actions)}`

export const LOG_IN_TO_LOCAL_REPLICA = logInToLocalReplica('pull')
