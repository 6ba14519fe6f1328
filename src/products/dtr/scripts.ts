/**
 * Shell scripts for DTR. They need only POSIX sh, curl, docker and coreutils. Credentials arrive on stdin as a curl
 * config and are sent only to loopback. Read-only scripts must be fast: all queries to a host share one timeout.
 */
import { embedScript } from '../../embed/script.ts'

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

export const preferBalancedUrlScript = embedScript('products/dtr/preferBalancedUrl.sh')

export const ignoreFailureScript = '"$@" || true'

/** Prints the name, image and published ports of each DTR nginx container on this host. */
export const portsScript = `docker ps --all --no-trunc --filter name=dtr-nginx- --format '{{.Names}}|{{.Image}}|{{.Ports}}' || exit
echo end`

export const settingsScript = embedScript('products/dtr/readSettings.sh')
const FAIL_WITHOUT_RESPONSE = embedScript('products/dtr/failWithoutResponse.sh')

/** Sends a request to DTR's API and fails unless the HTTP status is in CODES. Arguments: METHOD PORT PATH CODES. */
export const apiScript = `set -u
${FAIL_WITHOUT_RESPONSE}
answer=$(curl -sS -k --max-time 60 --config - -X "$1" -H 'Content-Type: application/json' -w '\\n%{http_code}' "https://127.0.0.1:$2$3") || exit
code=\${answer##*
}
case " $4 " in *" $code "*) exit 0 ;; esac
case $3 in */settings/registry*) fail_without_response ;; esac
printf '%s\\n' "$answer" >&2
exit 22`

export const switchStorageScript = embedScript('products/dtr/switchStorage.sh')
export const assertNotMemberScript = embedScript('products/dtr/assertNotMember.sh')
export const removeIfMemberScript = embedScript('products/dtr/removeIfMember.sh')
export const removeListedScript = embedScript('products/dtr/removeListed.sh')
export const removeFailedJoinScript = embedScript('products/dtr/removeFailedJoin.sh')

/** Removes the stopped helper container of DTR's installer, then pulls the installer image $1 if it is missing. */
export const pullImageScript = `if [ "$(docker inspect --format '{{.State.Running}}' dtr-phase2 2>/dev/null)" = false ]; then
  docker logs --tail 20 dtr-phase2 2>&1
  docker rm dtr-phase2 >/dev/null || exit
fi
docker image inspect "$1" >/dev/null 2>&1 || exec docker pull "$1"`

export const guardedRunScript = embedScript('products/dtr/guardedRun.sh')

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
[ "$running" = false ] || { echo "runbook: another DTR installer is running (container dtr-phase2)" >&2; exit 3; }
docker logs --tail 20 dtr-phase2 2>&1
exec docker rm dtr-phase2`

/** Deletes all DTR containers and volumes on this host. Fails while DTR's installer is running. */
export const sweepScript = `running=$(docker inspect --format '{{.State.Running}}' dtr-phase2 2>/dev/null)
[ "$running" != true ] || { echo "runbook: a DTR installer is running (container dtr-phase2)" >&2; exit 3; }
names=$(docker ps --all --format '{{.Names}}') || exit
for name in $(printf '%s\\n' "$names" | grep -E '^dtr-([a-z-]+-[0-9a-f]{12}|phase2)$'); do docker rm --force "$name" >/dev/null || exit; done
names=$(docker volume ls --quiet) || exit
for name in $(printf '%s\\n' "$names" | grep -E '^dtr-[a-z-]+-[0-9a-f]{12}$'); do docker volume rm "$name" >/dev/null || exit; done`

/**
 * Starts the containers of DTR replica $1, the database first.
 * It works around a problem seen with Engine 20.10. A container may fail to attach to the overlay network, as on a drained node.
 * Its next start then gets no IP address from the swarm, and either fails or takes another replica's address.
 * So the script uses up that bad start first, by starting and stopping each affected container.
 * Docker may still be removing the network after that, so the database's start is retried once.
 */
export const startScript = `set -u
names=$(docker ps --all --format '{{.Names}}') || exit 1
c=$(printf '%s\\n' "$names" | grep -E "^dtr-[a-z-]+-$1\\$" | sort)
[ -n "$c" ] || { echo "runbook: no container of replica $1 is on this host" >&2; exit 3; }
for name in $c; do
  case $(docker inspect --format '{{.State.Running}} {{.State.Error}}' "$name") in
  false*attach*network*) ! docker start "$name" >/dev/null 2>&1 || docker stop -t 1 "$name" >/dev/null || exit ;;
  esac
done
docker start "dtr-rethinkdb-$1" || { sleep 5; docker start "dtr-rethinkdb-$1"; } && docker start $c`

export const lastWriteScript = embedScript('products/dtr/lastWrite.sh')

/** Deletes the containers and volumes of DTR replica $1, which must have left the cluster. */
export const wipeScript = `names=$(docker ps --all --format '{{.Names}}') || exit
volumes=$(docker volume ls --quiet) || exit
c=$(printf '%s\\n' "$names" | grep -E "^dtr-[a-z-]+-$1\\$")
v=$(printf '%s\\n' "$volumes" | grep -E "^dtr-[a-z-]+-$1\\$")
[ -z "$c" ] || docker rm --force $c >/dev/null || exit
[ -z "$v" ] || docker volume rm --force $v >/dev/null`

/**
 * Restarts the containers of DTR replica $1 so that they remount their storage.
 * All containers are stopped before any is started, because Docker keeps a volume mounted while any container uses it.
 */
export const restartScript = `names=$(docker ps --all --format '{{.Names}}') || exit
c=$(printf '%s\\n' "$names" | grep -E "^dtr-[a-z-]+-$1\\$" | sort)
[ -n "$c" ] || { echo "runbook: no container of replica $1 is on this host" >&2; exit 3; }
docker stop $c && docker start $c`

export const LOCAL_LOG_IN = embedScript('products/dtr/logInToLocalReplica.sh')

export const LOG_IN_TO_LOCAL_REPLICA = `actions=pull\n${LOCAL_LOG_IN}`
