import type { Check, HostName, Step, StepId } from '../../../plan/step.ts'
import type { UcpSpec } from '../../../playbook/topology.ts'
import { engineRuns } from '../../docker/engine.ts'
import { keyFrom, unlocked } from '../../docker/unlock.ts'
import { plain } from '../../os/steps.ts'
import { type Alone, ALONE, leads } from '../../swarm/plays/refound.ts'
import { databasesRun, isHealthy } from '../cluster.ts'
import { addressOf, authAlone, etcdAlone } from '../repair.ts'

/** The surviving manager on which UCP's databases are repaired. */
export interface Databases extends Alone {
  readonly ucp: UcpSpec
  /** Repository prefix of the running UCP images, e.g. 'docker'. */
  readonly repository: string
  readonly version: string
}

const etcdIsHealthy = (host: HostName): Check => ({ fact: 'ucp.etcd', host, is: { healthy: true } })

/** Rebuilds UCP's etcd as a single-member cluster after quorum loss. */
export function etcd({ host, repository, version }: Databases, needs: readonly StepId[]): Step {
  return {
    ...plain,
    id: `ucp.etcd@${host}`,
    kind: 'ucp.etcd',
    title: `Make UCP's etcd on ${host} a cluster of one`,
    section: ALONE,
    host,
    needs,
    requires: [leads(host), { fact: 'docker.container', host, args: { name: 'ucp-kv' }, is: {} }],
    run: [{ exec: etcdAlone(`${repository}/ucp-etcd:${version}`, keyFrom(host)), timeoutSeconds: 900 }],
    goal: [etcdIsHealthy(host)],
    withinSeconds: 300,
    risk: 'irreversible',
    takes: { p50Seconds: 60, p90Seconds: 300 },
  }
}

/** Reduces UCP's auth store to one replica, then restarts Docker so that all UCP containers reconnect. */
export function authStore(alone: Databases, needs: readonly StepId[]): Step {
  const { topology, ucp, host, repository, version } = alone
  return {
    ...plain,
    id: `ucp.authStore@${host}`,
    kind: 'ucp.authStore',
    title: `Make UCP's auth store on ${host} the only replica, and restart the engine`,
    section: ALONE,
    host,
    needs,
    requires: [leads(host), etcdIsHealthy(host)],
    run: [
      { exec: authAlone(`${repository}/ucp-auth:${version}`, addressOf(host)), timeoutSeconds: 600 },
      // Always try to unlock: without a leader, the autolock setting was unknown at planning time.
      {
        exec: unlocked({ argv: ['systemctl', 'restart', 'docker'] }, keyFrom(host)),
        timeoutSeconds: 420,
      },
      { await: [engineRuns(topology.docker, host), leads(host)], withinSeconds: 300 },
    ],
    goal: [isHealthy(ucp, host), databasesRun(host), etcdIsHealthy(host)],
    withinSeconds: 900,
    risk: 'irreversible',
    takes: { p50Seconds: 120, p90Seconds: 600 },
  }
}
