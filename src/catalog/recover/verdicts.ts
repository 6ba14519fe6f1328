import { answerTo } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import type { HostName } from '../../plan/step.ts'
import type { ReplicaSpec, Topology } from '../../playbook/topology.ts'
import { seenAs } from '../docker/nodeState.ts'
import { askEngine, haltedAs, neverLetIn, swarmSays } from '../docker/preflight.ts'
import { swarmVerdict } from '../docker/health.ts'
import { membersOf } from '../dtr/members.ts'
import { askReplica, wantedOf } from '../dtr/questions.ts'
import { find as findOfRegistry } from '../dtr/find.ts'
import { diagnose, type Diagnosis } from '../dtr/verdict.ts'
import type { ProductHealth } from '../product.ts'
import { type sectionOf, swarmIn } from '../swarm/swarmIn.ts'
import { nodesSeen } from '../ucp/leavers.ts'
import { find } from './pages.ts'
import type { RecipeName, Scene } from './recipe.ts'

/** Returns DTR's members and overall state; undefined if the playbook has no DTR. */
export function registry({ topology, facts }: Scene):
  | {
      readonly diagnosis: Diagnosis
      readonly census: ReturnType<typeof membersOf>
    }
  | undefined {
  const wanted = wantedOf(topology)
  if (!wanted) return undefined
  const membership = membersOf(wanted, facts)
  return { census: membership, diagnosis: diagnose(membership) }
}

/** Refuses joins during an interrupted upgrade. Only `runbook apply` can finish the upgrade. */
export function joinsHalfWay(context: Scene): readonly Finding[] {
  const { census } = registry(context) ?? {}
  if (census?.mixed !== true || census.database !== 'told') return []
  const stays = (id: string): boolean =>
    census.members.some(
      member => member.id === id && (member.state === 'healthy' || member.state === 'stopped'),
    )
  const joining = (context.topology.dtr?.replicas ?? []).filter(
    ({ id, host }) => !context.lost.includes(host) && !stays(id),
  )
  if (joining.length === 0) return []
  return [
    findOfRegistry(
      'RB0894',
      ['dtr', 'replicas'],
      `an upgrade stopped half way, and ${names(joining.map(({ host }) => host))} would join before it has ended`,
      `runbook apply FILE takes lost members out, ends the upgrade and joins them anew; one that runs and is not well is named there: 'absent: {replicas: ["${joining[0]?.id ?? ''}"]}'`,
    ),
  ]
}

export function managers({ topology, facts }: Scene): ProductHealth['state'] {
  return swarmIn(topology) ? swarmVerdict(topology, facts).state : 'absent'
}

/** Removes managers and replicas that have never joined from the topology, so that they do not count as lost. */
export function withoutNewcomers(context: Scene): Topology {
  const { topology, facts } = context
  const { ucp, swarm, dtr } = topology
  const spec = swarmIn(topology)
  const nodes = spec ? nodesSeen(spec, facts) : []
  const isNewManager = (host: HostName): boolean => {
    const node = nodes.find(node => node.hostname === host)
    return node === undefined
      ? nodes.length > 0 && (swarmSays(facts, host, 'state') === 'inactive' || neverLetIn(facts, host))
      : node.role === 'worker' && seenAs(node) === 'up'
  }
  const { census } = registry(context) ?? {}
  const isNewReplica = ({ id, host }: ReplicaSpec): boolean =>
    census?.database === 'told' &&
    !census.members.some(member => member.id === id) &&
    !census.carried.some(replica => replica.host === host) &&
    answerTo(askReplica({ host }), facts) !== undefined
  return {
    ...topology,
    ...(ucp && { ucp: { ...ucp, managers: ucp.managers.filter(host => !isNewManager(host)) } }),
    ...(swarm && { swarm: { ...swarm, managers: swarm.managers.filter(host => !isNewManager(host)) } }),
    ...(dtr && { dtr: { ...dtr, replicas: dtr.replicas.filter(replica => !isNewReplica(replica)) } }),
  }
}

/** Returns the managers that are declared lost, down or unlisted. Locked or failed managers do not count. */
export function lostManagers({ topology, facts, lost }: Scene): readonly HostName[] {
  const spec = swarmIn(topology)
  const nodes = spec ? nodesSeen(spec, facts) : []
  if (!spec || nodes.length === 0) return []
  return spec.managers.filter(
    host =>
      lost.includes(host) ||
      (haltedAs(facts, host) === undefined &&
        !nodes.some(node => node.hostname === host && node.role === 'manager' && seenAs(node) !== 'down')),
  )
}

/** Returns the given hosts that are declared lost, down or unlisted. Empty if the node list is unavailable. */
export function lostNodes({ topology, facts, lost }: Scene, hosts: readonly HostName[]): readonly HostName[] {
  const { ucp } = topology
  if (!ucp) return []
  const nodes = nodesSeen(ucp, facts)
  if (nodes.length === 0) return []
  return hosts.filter(
    host =>
      lost.includes(host) ||
      (haltedAs(facts, host) === undefined &&
        !nodes.some(node => node.hostname === host && seenAs(node) !== 'down')),
  )
}

/** True if Docker Engine is installed on the host but stopped; undefined if unknown. */
export function engineIsDown({ topology, facts }: Scene, host: HostName): boolean | undefined {
  const engine = answerTo(askEngine(topology, host), facts)
  return engine === undefined ? undefined : engine?.running === false
}

/** Returns the playbook's managers that are not lost and still have the manager role. */
export function standingManagers({ topology, facts, lost }: Scene): readonly HostName[] {
  return (swarmIn(topology)?.managers ?? []).filter(
    host => !lost.includes(host) && swarmSays(facts, host, 'manager') === true,
  )
}

/** Rejects a recipe for UCP if the playbook has a plain swarm, and vice versa. */
export function otherSection(
  { topology }: Scene,
  section: ReturnType<typeof sectionOf>,
  recipe: RecipeName,
): readonly Finding[] {
  const isOther = (topology.swarm ? 'swarm' : 'ucp') !== section
  return isOther ? [notThis(recipe, `the playbook has no '${section}'`, [section])] : []
}

/** Creates the finding that a recipe does not match the hosts' state. */
export function notThis(recipe: RecipeName, reason: string, path: Finding['path'] = []): Finding {
  return find(
    'RB0862',
    path,
    `${recipe} is not what the hosts show: ${reason}`,
    'runbook recover FILE lists the recipes and marks the one that fits',
  )
}

export function names(hosts: readonly string[]): string {
  return hosts.length === 0 ? 'none' : hosts.join(', ')
}
