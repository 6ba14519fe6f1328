import { stepDefaults } from '../../../os/steps.ts'
import {
  buildOpToClearPendingHandler,
  buildOpToMarkHandlersPending,
  markerAbsentCheck,
} from '../../../plan/markers.ts'
import type { Step } from '../../../plan/step.ts'
import type { UcpSpec } from '../../../playbook/topology.ts'
import { engineRunningCheck } from '../../../products/docker/engine.ts'
import { buildHasQuorumCheck } from '../../../products/docker/swarmChecks.ts'
import { buildUnlockKeyRef, withSwarmUnlock } from '../../../products/docker/unlock.ts'
import { buildDatabasesRunningCheck, buildUcpHealthyCheck } from '../../../products/ucp/cluster.ts'
import {
  buildEtcdHealthCheck,
  buildNodeAddressRef,
  buildRepairAuthStoreCommand,
  buildRebuildEtcdCommand,
  DATABASES_MARKER,
} from '../../../products/ucp/repair.ts'
import { type SurvivingManager, SURVIVOR_SECTION } from '../swarm/forceNewCluster.ts'

export interface DatabaseRepairContext extends SurvivingManager {
  readonly ucp: UcpSpec
  /** Repository prefix of the running UCP images, e.g. 'docker'. */
  readonly repository: string
  readonly version: string
}

export function buildRebuildEtcdStep({ host, repository, version }: DatabaseRepairContext): Step {
  return {
    ...stepDefaults,
    id: `ucp.etcd@${host}`,
    kind: 'ucp.etcd',
    title: `Reset UCP's settings database (etcd) to one member on ${host}`,
    section: SURVIVOR_SECTION,
    host,
    needs: [],
    requires: [
      buildHasQuorumCheck(host),
      { fact: 'docker.container', host, args: { name: 'ucp-kv' }, is: {} },
    ],
    run: [
      buildOpToMarkHandlersPending('etcd', [DATABASES_MARKER]),
      {
        exec: buildRebuildEtcdCommand(`${repository}/ucp-etcd:${version}`, buildUnlockKeyRef(host)),
        timeoutSeconds: 900,
      },
    ],
    goal: [buildEtcdHealthCheck(host)],
    withinSeconds: 300,
    risk: 'irreversible',
    takes: { p50Seconds: 60, p90Seconds: 300 },
  }
}

/** Reduces UCP's auth store to one replica, then restarts Docker so that all UCP containers reconnect. */
export function buildRepairAuthStoreStep(context: DatabaseRepairContext): Step {
  const { topology, ucp, host, repository, version } = context
  return {
    ...stepDefaults,
    id: `ucp.authStore@${host}`,
    kind: 'ucp.authStore',
    title: `Reset UCP's user database to one member on ${host}; restart Docker`,
    section: SURVIVOR_SECTION,
    host,
    needs: [],
    requires: [buildHasQuorumCheck(host), buildEtcdHealthCheck(host)],
    run: [
      {
        exec: buildRepairAuthStoreCommand(`${repository}/ucp-auth:${version}`, buildNodeAddressRef(host)),
        timeoutSeconds: 600,
      },
      // Restart Docker, then try to unlock the swarm in case autolock is on. That setting is unknown when this step is planned.
      {
        exec: withSwarmUnlock({ argv: ['systemctl', 'restart', 'docker'] }, buildUnlockKeyRef(host)),
        timeoutSeconds: 420,
      },
      { await: [engineRunningCheck(topology.docker, host), buildHasQuorumCheck(host)], withinSeconds: 300 },
      { await: [buildUcpHealthyCheck(ucp, host)], withinSeconds: 900 },
      buildOpToClearPendingHandler(host, DATABASES_MARKER),
    ],
    goal: [
      buildUcpHealthyCheck(ucp, host),
      buildDatabasesRunningCheck(host),
      buildEtcdHealthCheck(host),
      markerAbsentCheck(host, DATABASES_MARKER),
    ],
    withinSeconds: 900,
    risk: 'irreversible',
    takes: { p50Seconds: 120, p90Seconds: 600 },
  }
}
