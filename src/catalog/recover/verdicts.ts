import { lookUpAnswer } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import type { HostName } from '../../plan/step.ts'
import type { ReplicaSpec, Topology } from '../../playbook/topology.ts'
import { classifyNodeState } from '../docker/nodeState.ts'
import { askEngine, getSwarmOutage, hasStuckJoin, getSwarmField } from '../docker/preflight.ts'
import { assessSwarm } from '../docker/health.ts'
import { observeMembership } from '../dtr/members.ts'
import { askReplica, asDtrTopology } from '../dtr/questions.ts'
import { createDtrFinding } from '../dtr/find.ts'
import { diagnoseRegistry, type Diagnosis } from '../dtr/verdict.ts'
import type { ProductHealth } from '../product.ts'
import { type getClusterSectionName, getClusterSpec } from '../swarm/clusterSpec.ts'
import { listSwarmNodes } from '../ucp/leavers.ts'
import { recoveryFinding } from './pages.ts'
import type { RecipeName, RecoveryContext } from './recipe.ts'

/** Returns DTR's members and overall state; undefined if the playbook has no DTR. */
export function assessRegistry({ topology, facts }: RecoveryContext):
  | {
      readonly diagnosis: Diagnosis
      readonly census: ReturnType<typeof observeMembership>
    }
  | undefined {
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology) return undefined
  const membership = observeMembership(dtrTopology, facts)
  return { census: membership, diagnosis: diagnoseRegistry(membership) }
}

/** Refuses joins during an interrupted upgrade. Only `runbook apply` can finish the upgrade. */
export function checkJoinDuringUpgrade(context: RecoveryContext): readonly Finding[] {
  const { census } = assessRegistry(context) ?? {}
  if (census?.hasMixedVersions !== true || census.database !== 'listed') return []
  const stays = (id: string): boolean =>
    census.members.some(
      member => member.id === id && (member.state === 'healthy' || member.state === 'stopped'),
    )
  const joining = (context.topology.dtr?.replicas ?? []).filter(
    ({ id, host }) => !context.lost.includes(host) && !stays(id),
  )
  if (joining.length === 0) return []
  return [
    createDtrFinding(
      'RB0894',
      ['dtr', 'replicas'],
      `an upgrade stopped half way, and ${formatHostList(joining.map(({ host }) => host))} would join before it has ended`,
      `runbook apply FILE takes lost members out, ends the upgrade and joins them anew; one that runs and is not well is named there: 'absent: {replicas: ["${joining[0]?.id ?? ''}"]}'`,
    ),
  ]
}

export function managersHealthState({ topology, facts }: RecoveryContext): ProductHealth['state'] {
  return getClusterSpec(topology) ? assessSwarm(topology, facts).state : 'absent'
}

/** Removes managers and replicas that have never joined from the topology, so that they do not count as lost. */
export function withoutUnjoinedMembers(context: RecoveryContext): Topology {
  const { topology, facts } = context
  const { ucp, swarm, dtr } = topology
  const spec = getClusterSpec(topology)
  const nodes = spec ? listSwarmNodes(spec, facts) : []
  const isNewManager = (host: HostName): boolean => {
    const node = nodes.find(node => node.hostname === host)
    return node === undefined
      ? nodes.length > 0 && (getSwarmField(facts, host, 'state') === 'inactive' || hasStuckJoin(facts, host))
      : node.role === 'worker' && classifyNodeState(node) === 'up'
  }
  const { census } = assessRegistry(context) ?? {}
  const isNewReplica = ({ id, host }: ReplicaSpec): boolean =>
    census?.database === 'listed' &&
    !census.members.some(member => member.id === id) &&
    !census.installed.some(replica => replica.host === host) &&
    lookUpAnswer(askReplica({ host }), facts) !== undefined
  return {
    ...topology,
    ...(ucp && { ucp: { ...ucp, managers: ucp.managers.filter(host => !isNewManager(host)) } }),
    ...(swarm && { swarm: { ...swarm, managers: swarm.managers.filter(host => !isNewManager(host)) } }),
    ...(dtr && { dtr: { ...dtr, replicas: dtr.replicas.filter(replica => !isNewReplica(replica)) } }),
  }
}

/** Returns the managers that are declared lost, down or unlisted. Locked or failed managers do not count. */
export function findLostManagers({ topology, facts, lost }: RecoveryContext): readonly HostName[] {
  const spec = getClusterSpec(topology)
  const nodes = spec ? listSwarmNodes(spec, facts) : []
  if (!spec || nodes.length === 0) return []
  return spec.managers.filter(
    host =>
      lost.includes(host) ||
      (getSwarmOutage(facts, host) === undefined &&
        !nodes.some(
          node => node.hostname === host && node.role === 'manager' && classifyNodeState(node) !== 'down',
        )),
  )
}

/** Returns the given hosts that are declared lost, down or unlisted. Empty if the node list is unavailable. */
export function findLostNodes(
  { topology, facts, lost }: RecoveryContext,
  hosts: readonly HostName[],
): readonly HostName[] {
  const { ucp } = topology
  if (!ucp) return []
  const nodes = listSwarmNodes(ucp, facts)
  if (nodes.length === 0) return []
  return hosts.filter(
    host =>
      lost.includes(host) ||
      (getSwarmOutage(facts, host) === undefined &&
        !nodes.some(node => node.hostname === host && classifyNodeState(node) !== 'down')),
  )
}

/** True if Docker Engine is installed on the host but stopped; undefined if unknown. */
export function isEngineDown({ topology, facts }: RecoveryContext, host: HostName): boolean | undefined {
  const engine = lookUpAnswer(askEngine(topology, host), facts)
  return engine === undefined ? undefined : engine?.running === false
}

/** Returns the playbook's managers that are not lost and still have the manager role. */
export function findSurvivingManagers({ topology, facts, lost }: RecoveryContext): readonly HostName[] {
  return (getClusterSpec(topology)?.managers ?? []).filter(
    host => !lost.includes(host) && getSwarmField(facts, host, 'manager') === true,
  )
}

/** Rejects a recipe for UCP if the playbook has a plain swarm, and vice versa. */
export function checkRecipeMatchesSection(
  { topology }: RecoveryContext,
  section: ReturnType<typeof getClusterSectionName>,
  recipe: RecipeName,
): readonly Finding[] {
  const isSectionMissing = (topology.swarm ? 'swarm' : 'ucp') !== section
  return isSectionMissing ? [reportRecipeMismatch(recipe, `the playbook has no '${section}'`, [section])] : []
}

/** Creates the finding that a recipe does not match the hosts' state. */
export function reportRecipeMismatch(
  recipe: RecipeName,
  reason: string,
  path: Finding['path'] = [],
): Finding {
  return recoveryFinding(
    'RB0862',
    path,
    `${recipe} does not match the state of the hosts: ${reason}`,
    'runbook recover FILE lists the recipes and marks the one that fits',
  )
}

export function formatHostList(hosts: readonly string[]): string {
  return hosts.length === 0 ? 'none' : hosts.join(', ')
}
