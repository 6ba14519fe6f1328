// Restores a cluster whose old host names or addresses are gone, so that the backed-up Raft log cannot be used.
// A new swarm is created from the playbook instead, and the data is then restored into it from the backup.
import type { StepReplacer } from './replaceInstalls.ts'
import { type BackupSet, getSwarmOrigin } from '../../products/backupSets/backupSet.ts'
import type { Facts } from '../../plan/fact.ts'
import { ORIGIN_LABEL } from '../../products/docker/swarmFacts.ts'
import { type RestoreSource, buildLoginStep, buildRecordRestoreOp, buildRestoreUcpStep } from './steps.ts'
import type { Step } from '../../plan/step.ts'
import type { Topology, UcpSpec } from '../../playbook/topology.ts'
import { buildInitSwarmStep } from '../apply/swarm/converge.ts'
import { buildLeaveLostSwarmStep, listNodesThatMustLeaveLostSwarm } from './leaveLostSwarm.ts'
import { buildReissueCertificateStep } from '../apply/ucp/settings.ts'
import { buildReplaceCertificateStep } from '../apply/ucp/recertify.ts'
import { buildUploadLicenseCommand } from '../../products/ucp/commands.ts'
import { needsNewSwarm } from '../../diagnosis/backupOwner.ts'
import { DETACH_REPLICA } from '../../products/backupSets/scripts.ts'
import { execOp, stepDefaults } from '../../os/steps.ts'
import { hasDtrSurvived } from './scope.ts'
import { scriptOp } from '../../os/scriptCall.ts'
import type { Context } from '../../compile/product.ts'
import { buildStartContainersStep } from '../apply/dtr/start.ts'
import { dtrReplicaQuery } from '../../products/dtr/queries.ts'
import { buildCreateDefinitionsStep, listSavedDefinitions } from './undeclared.ts'
import { findDtrMembership } from '../../diagnosis/dtrMembers.ts'

/**
 * Tells the stacks which networks and configs the restore will create, so that the stacks can use them as external objects.
 * Older backups list their networks differently. Those are added to the playbook's own networks, which are created first.
 */
export function withObjectsOfBackup(topology: Topology, facts: Facts, backupSet: BackupSet): Topology {
  const { swarm } = topology
  const { networks } = backupSet.swarm
  if (!needsNewSwarm(topology, facts, backupSet)) return topology
  if (swarm && networks)
    return { ...topology, swarm: { ...swarm, networks: { ...networks, ...swarm.networks } } }
  const restoredObjects = listSavedDefinitions(backupSet)
  return restoredObjects.length > 0 ? { ...topology, restoredObjects } : topology
}

export const restoreIntoNewSwarm: StepReplacer = ({ topology, facts }, source, step) => {
  const { ucp } = topology
  // The licence was stored in the Raft log, so upload it again.
  if (step.kind === 'ucp.license' && ucp?.license) {
    const { file, sha256 } = ucp.license
    return [
      { ...step, run: [{ exec: buildUploadLicenseCommand(ucp, { file, sha256 }), timeoutSeconds: 120 }] },
    ]
  }
  if (step.kind === 'ucp.joinManager' && ucp)
    return [step, buildRenewCertificateStep(topology, ucp, facts, step)]
  if (step.kind !== 'ucp.install' && step.kind !== 'swarm.init') return undefined
  const { host } = step
  const keepsDtr = hasDtrSurvived(topology, facts, source.set)
  const leaves = listNodesThatMustLeaveLostSwarm(topology, source.set, facts)
    .map(node => buildLeaveLostSwarmStep(topology, node, step.needs))
    .map(leave => (keepsDtr ? withReplicaDetached(topology, facts, leave) : leave))
  const needs = [...step.needs, ...leaves.map(({ id }) => id)]
  const init = buildInitSwarmStep(topology, host, needs, { [ORIGIN_LABEL]: getSwarmOrigin(source.set) })
  const { undeclared = [] } = source.set.swarm
  const missing = undeclared.length > 0 ? JSON.stringify(undeclared) : undefined
  const swarm: Step = {
    ...init,
    id: `restore.newSwarm@${host}`,
    kind: 'restore.newSwarm',
    title: `Create a new swarm on ${host}, ${topology.original ? 'for the copy' : 'replacing the lost swarm'}`,
    section: 'Restore',
    run: [buildRecordRestoreOp(source.set, [], missing), ...init.run],
  }
  if (!ucp) return [...leaves, swarm, ...buildCreateDefinitionsStep(topology, source, swarm)]
  const network = keepsDtr ? [buildDtrNetworkStep(swarm)] : []
  // Tell the planner that the new swarm has no DTR network yet.
  // A lost manager may still report the old network, and the step that creates the network would then be skipped.
  const lostNetworks = network.flatMap(({ goal }) => goal).map(check => ({ ...check, is: { names: [] } }))
  const restored = buildRestoreUcpStep(topology, ucp, source, network[0] ?? swarm, [], ucp.sans)
  const certificate = buildRenewCertificateStep(topology, ucp, facts, restored)
  const login = topology.dtr ? [buildLoginStep(ucp, certificate)] : []
  return [
    ...leaves,
    { ...swarm, ...(keepsDtr && { leaves: lostNetworks }) },
    ...network,
    restored,
    certificate,
    ...login,
    ...buildCreateDefinitionsStep(topology, source, login[0] ?? certificate),
  ]
}

/**
 * Builds the step that renews UCP's certificate after a restore. The restored certificate names the old addresses, so DTR would
 * reject it. The manager is not drained first, because no load balancer sends it clients yet.
 */
function buildRenewCertificateStep(
  { loadBalancer: _, ...topology }: Topology,
  ucp: UcpSpec,
  facts: Facts,
  { id, host, section }: Step,
): Step {
  const step = ucp.certificates
    ? buildReplaceCertificateStep(topology, { ...ucp, managers: [host] }, ucp.certificates, facts, host)
    : buildReissueCertificateStep(ucp, host, host)
  return {
    ...step,
    id: `${step.id}:restored`,
    section,
    needs: [id],
    mayFollow: { checks: step.goal, hosts: [host] },
  }
}

function withReplicaDetached(topology: Topology, facts: Facts, leave: Step): Step {
  const replicas =
    findDtrMembership(topology, facts)?.installed.filter(({ host }) => host === leave.host) ?? []
  return {
    ...leave,
    run: [scriptOp(DETACH_REPLICA, 'runbook-restore-detach', [], 600), ...leave.run],
    ...(replicas.length > 0 && {
      interrupts: ['DTR and its database, until the replicas have joined the new swarm'],
    }),
    afterwards: replicas.map(one => ({ ...dtrReplicaQuery(one), is: { [one.id]: { running: false } } })),
  }
}

function buildDtrNetworkStep({ id, host }: Step): Step {
  return {
    ...stepDefaults,
    id: `restore.network@${host}`,
    kind: 'restore.network',
    title: 'Create the network for the surviving DTR replicas',
    section: 'Restore',
    host,
    needs: [id],
    run: [execOp(['docker', 'network', 'create', '--driver=overlay', '--attachable', 'dtr-ol'], 60)],
    goal: [{ fact: 'docker.networks', host, args: { prefix: 'dtr-ol' }, is: { names: ['dtr-ol'] } }],
    withinSeconds: 30,
    takes: { p50Seconds: 1, p90Seconds: 10 },
  }
}

/** Starts the replicas that were stopped when their hosts left the old swarm. */
export function startSurvivingReplicas(
  { topology, facts, after }: Context,
  source: RestoreSource,
): readonly Step[] {
  if (!needsNewSwarm(topology, facts, source.set)) return []
  return (findDtrMembership(topology, facts)?.installed ?? []).map(replica =>
    buildStartContainersStep(replica, after),
  )
}
