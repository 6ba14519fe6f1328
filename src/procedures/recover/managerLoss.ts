import { reportsNoSwarm } from '../../diagnosis/hosts.ts'
import { listRemovedManagers, getSwarmHealth } from '../../diagnosis/lostMembers.ts'
import { checkSwarmOutages } from '../apply/swarm/nodeFindings.ts'
import { reuseApplySteps, hostSetupKinds } from './applySteps.ts'
import { defineRecoveryRecipe } from './defineRecipe.ts'
import { buildDtrLoginRecovery } from './loginLoss.ts'
import type { Recipe, ClusterSection } from './recipe.ts'
import { formatHostList, refuseRecovery, onlyForClusterKind } from './refusals.ts'
import type { GroupMember } from '../../diagnosis/nextMove.ts'
import { readManagers } from '../../diagnosis/nodeGroups.ts'
import { getClusterSpec } from '../../compile/clusterSpec.ts'
import { isInKeepNodes, listSwarmManagersNotInPlaybook } from '../../diagnosis/nodesToRemove.ts'
import type { Facts } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'

/** Lists the lost hosts that still count toward the managers' quorum, although the playbook no longer lists them as nodes. */
function listLostUnlistedManagers(
  topology: Topology,
  facts: Facts,
  lost: readonly HostName[],
): readonly HostName[] {
  const spec = getClusterSpec(topology)
  if (!spec) return []
  return listSwarmManagersNotInPlaybook(topology, facts)
    .map(({ name }) => name)
    .filter(host => lost.includes(host) && !spec.workers.includes(host) && !isInKeepNodes(spec, host))
}

function withUnlistedManagersAbsent(topology: Topology, facts: Facts, lost: readonly HostName[]): Topology {
  const { nodes = [], replicas = [] } = topology.absent ?? {}
  const managers = listLostUnlistedManagers(topology, facts, lost).filter(host => !nodes.includes(host))
  return managers.length === 0
    ? topology
    : { ...topology, absent: { nodes: [...nodes, ...managers], replicas } }
}

function managerLossRecipe(section: ClusterSection): Recipe {
  const name = `${section}-manager-loss` as const
  const path = [section, 'managers']
  const stepKinds = [`${section}.demote`, `${section}.strike`, `${section}.joinManager`] as const
  const isUcp = section === 'ucp'
  return defineRecoveryRecipe({
    name,
    title: `A manager${isUcp ? '' : ' of a swarm without UCP'} is lost, but the remaining managers still have a quorum`,
    when: "The managers have a leader, but one of the playbook's managers is unreachable or is not a manager of the swarm.",
    outline: [
      'if the host is reachable and Docker is stopped: start Docker, and the manager resumes its role',
      'if the manager is lost (`--give-up HOST`): demote it, then remove it from the node list',
      `if a new machine has the same name: remove the old node, install Docker Engine, join as a manager, and wait until ${isUcp ? 'its UCP controller answers with HTTP 200' : 'the other managers reach it'}`,
      `if there is no leader any more: use ${section}-quorum-loss`,
    ],
    source: `docker/docs engine/swarm/admin_guide.md${isUcp ? ', ee/ucp/admin/configure/scale-your-cluster.md' : ''}`,
    applies: onlyForClusterKind(section, name, context => {
      const state = getSwarmHealth(context)
      if (state === 'lost')
        return refuseRecovery(name, `no manager sees a leader: use ${section}-quorum-loss`, path)
      if (state === 'absent') return refuseRecovery(name, 'there is no swarm', path)
      if (state === 'unknown') return refuseRecovery(name, 'no manager reports its state', path)
      const removed = listRemovedManagers(context).filter(host => !reportsNoSwarm(context.facts, host))
      if (removed.length > 0) {
        const reason = `${formatHostList(removed)} ${removed.length === 1 ? 'was' : 'were'} removed from the swarm's node list: use site-rejoin`
        return refuseRecovery(name, reason, path)
      }
      const isLost = ({ isWanted, isListed, state }: GroupMember): boolean =>
        isWanted
          ? state !== 'locked' && state !== 'unknown' && !(isListed && state === 'up')
          : state === 'empty'
      if (readManagers(context).members.some(isLost)) return []
      if (listLostUnlistedManagers(context.topology, context.facts, context.lost).length > 0) return []
      const outages = checkSwarmOutages(context.topology, context.facts)
      return outages.length > 0
        ? outages
        : refuseRecovery(name, 'every manager is in the swarm and reachable', path)
    }),
    recoveryPerProduct: lostHosts => [
      ...reuseApplySteps({ ...hostSetupKinds, [section]: stepKinds }, lostHosts, (topology, facts) =>
        withUnlistedManagersAbsent(topology, facts, lostHosts),
      ),
      ...(isUcp ? [buildDtrLoginRecovery(lostHosts)] : []),
    ],
  })
}

export const managerLoss = managerLossRecipe('ucp')
export const swarmManagerLoss = managerLossRecipe('swarm')
