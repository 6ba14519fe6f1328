import type { Fact } from '../../plan/fact.ts'
import type { Command, HostName, Value } from '../../plan/step.ts'
import { LEAVE_STALE_SWARM_SCRIPT } from '../docker/forceNewCluster.ts'
import { hasMessage } from '../dockerMessages.ts'
import { UNLOCK_FUNCTION } from '../docker/unlock.ts'
import { CLEANUP_SCRIPT } from './scripts.ts'

/** The vendor commands that repair UCP's databases after a loss of quorum, with their sources. */
export const repairCommands = [
  {
    name: 'etcd health',
    form: 'docker exec ucp-kv etcdctl --endpoint https://127.0.0.1:2379 --ca-file --cert-file --key-file cluster-health; from etcd 3.4 on: --endpoints --cacert --cert --key endpoint health',
    source: 'docker/docs ee/ucp/admin/monitor-and-troubleshoot/troubleshoot-configurations.md',
    versions: '3.x',
  },
  {
    name: 'etcd alone',
    form: 'label com.docker.ucp.agent-pause=true on the node, docker stop ucp-kv, datav3/extra.args away, /bin/etcd --data-dir /data/datav3 --force-new-cluster in a container of REPOSITORY/ucp-etcd:VERSION on ucp-kv and ucp-kv-certs until it is ready, docker start ucp-kv, label off',
    source:
      'dockerpac/dr, 6; the label: docker/docs ee/ucp/release-notes.md. The manual restores a backup instead',
    versions: 'seen with UCP 3.2.4',
  },
  {
    name: 'auth store alone',
    form: 'docker container run --rm -v ucp-auth-store-certs:/tls REPOSITORY/ucp-auth:VERSION --db-addr=ADDRESS:12383 --debug reconfigure-db --num-replicas 1 --emergency-repair',
    source:
      'docker/docs ee/ucp/admin/monitor-and-troubleshoot/troubleshoot-configurations.md, dockerpac/dr, 6',
    versions: '3.x',
  },
] as const

/** Patterns of known transient errors, after which the scripts that repair UCP's databases try again. */
export const retryableErrors = {
  /** After this error the etcd repair restarts Docker once and tries again. */
  etcd: 'OCI runtime create failed',
  /** After these errors the repair restarts the container of UCP's auth store and tries again. */
  authStore: 'unable to connect to database cluster|connection reset by peer',
} as const

/**
 * Rebuilds UCP's etcd as a single-member cluster.
 * etcd and UCP's agent are stopped during the rebuild. Both are started again even if the rebuild fails.
 * A member without a leader waits in vain for its open requests when it is stopped, so Docker may kill it after 2 s.
 * Arguments: IMAGE, then a pattern that matches the errors worth a retry.
 * Stdin: the swarm's unlock key, or an empty line.
 */
export const REBUILD_ETCD_SCRIPT = `set -u
IFS= read -r key
${UNLOCK_FUNCTION}
node=$(docker info --format '{{.Swarm.NodeID}}') || exit
docker node update --label-add com.docker.ucp.agent-pause=true "$node" >/dev/null || exit
leave() {
  docker rm --force runbook-etcd >/dev/null 2>&1
  docker start ucp-kv >/dev/null
  docker node update --label-rm com.docker.ucp.agent-pause "$node" >/dev/null
}
trap leave EXIT
docker rm --force runbook-etcd >/dev/null 2>&1
docker stop -t 2 ucp-kv >/dev/null || exit
folder=$(docker volume inspect --format '{{.Mountpoint}}' ucp-kv) || exit
args=$folder/datav3/extra.args
[ ! -f "$args" ] || mv "$args" "$folder/extra.args.before-recovery" || exit
alone() {
  docker run --detach --name runbook-etcd --entrypoint /bin/etcd --volume ucp-kv:/data --volume ucp-kv-certs:/etc/docker/ssl "$1" --data-dir /data/datav3 --force-new-cluster
}
said=$(alone "$1" 2>&1) || {
  printf '%s\\n' "$said" | grep -qE "$2" || { printf '%s\\n' "$said" >&2; exit 1; }
  echo 'known to happen here: the engine is restarted once'
  docker rm --force runbook-etcd >/dev/null 2>&1
  systemctl restart docker || exit
  unlock || exit
  i=0
  until docker info >/dev/null 2>&1; do i=$((i+1)); [ "$i" -lt 60 ] || exit 1; sleep 1; done
  docker stop ucp-kv >/dev/null || exit
  alone "$1" >/dev/null || exit
}
i=0
until docker logs runbook-etcd 2>&1 | grep -qE 'ready to serv(e|ice) client requests'; do
  i=$((i+1))
  [ "$i" -lt 180 ] || { docker logs --tail 20 runbook-etcd >&2; echo 'etcd was not ready after three minutes' >&2; exit 1; }
  sleep 1
done
docker stop runbook-etcd >/dev/null`

/** Sets the replica count of UCP's auth store. Arguments: IMAGE, ADDRESS, COUNT, retryable error pattern. */
export const REPAIR_AUTH_STORE_SCRIPT = `set -u
i=0
while :; do
  said=$(docker container run --rm --volume ucp-auth-store-certs:/tls "$1" "--db-addr=$2:12383" --debug reconfigure-db --num-replicas "$3" --emergency-repair 2>&1) && exit 0
  i=$((i+1))
  printf '%s\\n' "$said" | grep -qE "$4" && [ "$i" -lt 6 ] || { printf '%s\\n' "$said" | tail -n 20 >&2; exit 1; }
  echo 'known to happen here: the store is restarted'
  docker restart ucp-auth-store >/dev/null || exit
  sleep 10
done`

/** Makes a former manager leave its stale swarm, then removes UCP's containers and volumes. */
export const CLEAR_MANAGER_SCRIPT = `${LEAVE_STALE_SWARM_SCRIPT}
${CLEANUP_SCRIPT}`

/**
 * Checks the health of UCP's etcd with the etcdctl v2 syntax, then with v3, which is the default from etcd 3.4.
 * Without a leader, both fail only after their timeouts, so the member's own status is asked first.
 */
const ETCD_HEALTH = `at=https://127.0.0.1:2379 tls=/etc/docker/ssl
ask() { docker exec --env ETCDCTL_API=3 ucp-kv etcdctl --endpoints $at --cacert $tls/ca.pem --cert $tls/cert.pem --key $tls/key.pem endpoint "$@" 2>&1; }
case $(ask status --write-out fields --dial-timeout 1s --command-timeout 1s) in
*'"Leader" : 0'*) echo "$at is unhealthy: no leader"; exit 1 ;;
esac
said=$(docker exec ucp-kv etcdctl --endpoint $at --ca-file $tls/ca.pem --cert-file $tls/cert.pem --key-file $tls/key.pem cluster-health 2>&1)
code=$?
case $said in
*'unknown flag'* | *'unknown command'* | *'flag provided but not defined'*) ask health; exit ;;
esac
printf '%s\\n' "$said"
exit $code`

export const etcdHealthFact: Fact = {
  name: 'ucp.etcd',
  about:
    "UCP's etcd as its own tool on a manager reports it: null without a running container, else {healthy}.",
  scope: 'cluster',
  probe: () => ({ argv: ['sh', '-c', ETCD_HEALTH, 'runbook-ucp-etcd-health'] }),
  parse({ code, stdout, stderr }) {
    const output = `${stdout}\n${stderr}`
    if (hasMessage('noContainer', output) || hasMessage('containerStopped', output) || code === 127)
      return null
    if (code === 0 && /^cluster is healthy\s*$|^\S+ is healthy: /m.test(output)) return { healthy: true }
    return /^cluster is (unhealthy|unavailable|degraded)|^\S+ is unhealthy: /m.test(output) ||
      /cluster may be unhealthy|etcd cluster is unavailable|deadline exceeded/.test(output)
      ? { healthy: false }
      : undefined
  },
}

export function buildRebuildEtcdCommand(image: string, swarmUnlockKey: Value): Command {
  return {
    argv: ['sh', '-c', REBUILD_ETCD_SCRIPT, 'runbook-ucp-etcd-alone', image, retryableErrors.etcd],
    stdin: swarmUnlockKey,
  }
}

export function buildRepairAuthStoreCommand(image: string, managerAddress: Value): Command {
  const replicaCount = '1'
  const args = [image, managerAddress, replicaCount, retryableErrors.authStore]
  return { argv: ['sh', '-c', REPAIR_AUTH_STORE_SCRIPT, 'runbook-ucp-auth-alone', ...args] }
}

export function buildClearManagerCommand(): Command {
  return {
    argv: ['sh', '-c', CLEAR_MANAGER_SCRIPT, 'runbook-ucp-clear'],
    deletes: "a host's swarm state and UCP's volumes there",
  }
}

/** Returns a placeholder for the address that the host advertises in the swarm, which is read when the step runs. */
export function buildNodeAddressRef(host: HostName): Value {
  return { fact: { fact: 'docker.swarm', host }, pick: 'nodeAddr' }
}
