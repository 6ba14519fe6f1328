import { embedScript } from '../../embed/script.ts'
import type { Fact } from '../../plan/fact.ts'
import type { Check, Command, HostName, Value } from '../../plan/step.ts'
import { LEAVE_STALE_SWARM_SCRIPT } from '../docker/forceNewCluster.ts'
import { hasMessage } from '../dockerMessages.ts'
import { CLEANUP_SCRIPT } from './scripts.ts'

/** The vendor commands that repair UCP's databases after a loss of quorum, with their sources. */
export const repairCommands = [
  {
    name: 'etcd health',
    form: 'docker exec ucp-kv etcdctl --endpoint https://127.0.0.1:2379 --ca-file --cert-file --key-file cluster-health; from etcd 3.4 on: endpoint health, with ETCDCTL_ENDPOINTS, ETCDCTL_CACERT, ETCDCTL_CERT and ETCDCTL_KEY',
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

/** Patterns of known transient errors. The scripts that repair UCP's databases retry when they see one of these errors. */
export const retryableErrors = {
  /** After this error the etcd repair restarts Docker once and tries again. */
  etcd: 'OCI runtime create failed',
  /** After these errors, the repair restarts UCP's user database and tries again. */
  authStore: 'unable to connect to database cluster|connection reset by peer',
} as const

export const REBUILD_ETCD_SCRIPT = embedScript('products/ucp/rebuildEtcd.sh')
export const REPAIR_AUTH_STORE_SCRIPT = embedScript('products/ucp/repairAuthStore.sh')

/** Makes a former manager leave its stale swarm, then removes UCP's containers and volumes. */
export const CLEAR_MANAGER_SCRIPT = `${LEAVE_STALE_SWARM_SCRIPT}
${CLEANUP_SCRIPT}`

const ETCD_HEALTH = embedScript('products/ucp/etcdHealth.sh')

export const etcdHealthFact: Fact = {
  name: 'ucp.etcd',
  about:
    "The health of UCP's etcd on a manager, according to etcdctl: null if its container is not running, else {healthy}.",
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

export function buildEtcdHealthCheck(host: HostName, healthy = true): Check {
  return { fact: etcdHealthFact.name, host, is: { healthy } }
}

/**
 * Name of the marker that exists on a host while the rebuild of UCP's databases is unfinished. The marker is needed because there
 * is no known way to ask UCP's auth store whether it has lost its quorum.
 */
export const DATABASES_MARKER = 'ucp-databases'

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
    deletes: "a host's swarm state and UCP volumes",
  }
}

/** Returns a placeholder for the address that the host advertises in the swarm, which is read when the step runs. */
export function buildNodeAddressRef(host: HostName): Value {
  return { fact: { fact: 'docker.swarm', host }, pick: 'nodeAddr' }
}
