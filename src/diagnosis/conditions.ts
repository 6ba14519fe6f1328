/** Predicates on the cluster's state, which `runbook status` uses to decide what advice to give. */
import type { Diagnosis } from './diagnosis.ts'
import type { GroupName } from './groups.ts'
import { type Group, type Move, nextMove, listWanted, listListed, type GroupMember } from './nextMove.ts'
import { isRegistryYetToBeInstalled } from './registry.ts'

/** Returns a predicate that is true if the next repair action for a group, such as the managers, is one of `moves`. */
export const onMove =
  (name: GroupName, ...moves: readonly Move[]) =>
  (d: Diagnosis): boolean =>
    moves.includes(nextMove(d.groups[name]))
const hasSilent = (d: Diagnosis, name: GroupName): boolean => listWanted(d.groups[name], 'silent').length > 0
export const lacksQuorum = (d: Diagnosis, name: GroupName): boolean => d.groups[name].quorum === 'lost'
export const mustRebuildSwarm = onMove('managers', 'rebuild')
export const hasSilentVoter = ({ groups }: Diagnosis): boolean =>
  [groups.managers, groups.replicas].flatMap(listListed).some(({ state }) => state === 'silent')
/** True if DTR logins fail and every load balancer is unreachable. */
export const isDtrCutOff = ({ dtr, groups: { balancers } }: Diagnosis): boolean =>
  dtr === 'no-login' &&
  balancers.members.length > 0 &&
  balancers.members.every(({ state }) => state === 'silent')

/**
 * True if a repair can safely start or set up the missing load balancers or registry hosts.
 * A repair is unsafe if it would also roll out a pending playbook edit to the running hosts.
 */
export function canPoolBeMended(d: Diagnosis, name: 'balancers' | 'registry'): boolean {
  const wouldSpreadEdit =
    d.isEditEntangled && listWanted(d.groups[name], 'up', 'faulty', 'outdated').length > 0
  return onMove(name, 'start', 'rejoin', 'join')(d) && !wouldSpreadEdit
}

export const getLostPart = ({ data }: Diagnosis) => (data.is === 'lost' ? data.part : undefined)
export const needsPerson = ({ data }: Diagnosis): boolean => data.is === 'lost' && 'explain' in data.wayBack
export const isVolumeUnseen = ({ data }: Diagnosis): boolean =>
  data.is === 'lost' && data.part === 'volume' && !!data.isUnseen
/**
 * True if a volume is gone for good, because its node is unreachable and was removed from the swarm.
 * A host that just refuses the SSH login is still alive, and so does not count as gone.
 */
export const isVolumeGivenUp = (d: Diagnosis): boolean =>
  isVolumeUnseen(d) && d.areSilentHomesUnlisted && d.loginHelp === undefined
export const isDtrGone = (d: Diagnosis): boolean => getLostPart(d) === 'dtr'
export const listProductStates = ({ swarm, dtr, groups }: Diagnosis): readonly string[] => [
  swarm,
  dtr,
  describeRegistry(groups.registry),
]

export function describeRegistry(registry: Group): string {
  if (registry.members.length === 0) return 'unused'
  if (isRegistryYetToBeInstalled(registry)) return 'absent'
  if (listWanted(registry, 'unknown').length > 0) return 'unknown'
  const isDown = ({ state }: GroupMember): boolean => state === 'empty' || state === 'stopped'
  return registry.isBlocked || listListed(registry).some(isDown) ? 'degraded' : 'healthy'
}

export const isMissing = (state: string): boolean => state === 'absent' || state === 'none'
export const isInstalled = (d: Diagnosis): boolean =>
  listProductStates(d).some(state => state !== 'unused' && !isMissing(state))
export const isAllHealthy = (d: Diagnosis): boolean =>
  listProductStates(d).every(state => state === 'unused' || state === 'healthy') &&
  d.silent.length === 0 &&
  d.data.is === 'intact'
/** Lists the unreachable hosts whose replica is no longer a member of the DTR cluster. */
export const listHostsDroppedByDtr = ({ groups }: Diagnosis) =>
  groups.replicas.members.flatMap(({ host, isListed, state }) =>
    !isListed && state === 'silent' ? host : [],
  )
/**
 * True if a new DTR replica must join while a removed replica's host is unreachable.
 * A normal repair would get stuck waiting for that host.
 */
export const mustJoinBesideDroppedReplica = (d: Diagnosis): boolean =>
  onMove('replicas', 'join')(d) && listHostsDroppedByDtr(d).length > 0
export const listHostsDroppedOnlyByDtr = (d: Diagnosis) =>
  listHostsDroppedByDtr(d).filter(host => !d.unlisted.includes(host))
export const listHostsToBringBack = (d: Diagnosis) =>
  d.silent.filter(host => ![...d.unlisted, ...listHostsDroppedByDtr(d)].includes(host))

/** True if the swarm or DTR may still exist on an unreachable host, even if it seems not to be installed. */
export const maySilentHostHaveCluster = (d: Diagnosis): boolean =>
  (d.groups.managers.quorum !== 'held' && hasSilent(d, 'managers')) ||
  (lacksQuorum(d, 'replicas') && listListed(d.groups.replicas).some(({ state }) => state === 'silent'))
