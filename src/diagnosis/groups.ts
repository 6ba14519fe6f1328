/**
 * Turns the hosts' query results into one uniform list of members and their states for each part of the cluster, such as the
 * managers or the DTR replicas. `runbook status`, `runbook repair` and the safety checks on plans all use these lists.
 */

import type { Group, GroupMember } from './nextMove.ts'
import type { RecoveryContext } from './recoveryContext.ts'
import { readManagers, readWorkers } from './nodeGroups.ts'
import { readReplicas } from './replicaGroup.ts'
import { readRegistryMembers } from './registry.ts'
import { readBalancers } from './balancer.ts'
import type { HostName } from '../plan/step.ts'
import { readEngines } from './engines.ts'
import { readUcpMembers } from './ucpGroup.ts'

export type GroupName = 'engines' | 'managers' | 'workers' | 'ucp' | 'replicas' | 'registry' | 'balancers'

/** There is an entry for every group. If the playbook does not use a group, such as DTR's replicas, its member list is empty. */
export type Groups = { readonly [name in GroupName]: Group }

export function readGroups(context: RecoveryContext): Groups {
  const managers = readManagers(context)
  const workers = readWorkers(context)
  const groups = {
    engines: readEngines(context.topology, context.facts),
    managers,
    workers,
    ucp: readUcpMembers(context, managers, workers),
    replicas: readReplicas(context),
    registry: readRegistryMembers(context),
  }
  // A server that has yet to join does not count as missing from a load balancer.
  const newcomers = [groups.managers, groups.replicas, groups.registry].flatMap(listNewcomers)
  return { ...groups, balancers: readBalancers(context, newcomers) }
}

/** Lists the reachable hosts that should be members of the group but have not joined it yet. */
export function listNewcomers({ members }: Pick<Group, 'members'>): readonly HostName[] {
  const isNew = ({ isListed, state }: GroupMember) => !isListed && state !== 'silent' && state !== 'outdated'
  return members.filter(isNew).map(({ host }) => host)
}

/** Lists the playbook's hosts on which some part of the cluster is known to be broken. */
export function listHostsOfBrokenMembers(groups: Groups): readonly HostName[] {
  const isBroken = ({ state, isOutOfService }: GroupMember) =>
    isOutOfService === true || state === 'stopped' || state === 'locked' || state === 'empty'
  const wanted = Object.values(groups).flatMap(({ members }) => members.filter(({ isWanted }) => isWanted))
  return wanted.filter(isBroken).map(({ host }) => host)
}
