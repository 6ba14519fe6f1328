import type { StepPlanner } from '../../compile/product.ts'
import { listLockedManagers } from '../../diagnosis/nodeGroups.ts'
import { findSwarmUnlockKey, getOperatorsUnlockKey } from '../../diagnosis/unlockKey.ts'
import { stepDefaults } from '../../os/steps.ts'
import type { HostName, Step, Value } from '../../plan/step.ts'
import { withSwarmUnlock } from '../../products/docker/unlock.ts'
import { reuseApplySteps } from './applySteps.ts'
import { defineRecoveryRecipe } from './defineRecipe.ts'
import { buildWaitStep } from './powerCut.ts'
import type { Recipe, ClusterSection } from './recipe.ts'
import { refuseRecovery, onlyForClusterKind } from './refusals.ts'

/** Time for an unlocked manager to find the others. */
const RETURN_SECONDS = 60

/**
 * Plans unlocking all swarm managers in parallel. An unlocked manager waits for a quorum.
 * If they were unlocked one at a time, the first would wait in vain, because the others would still be locked.
 */
function planUnlockManagers(lost: readonly HostName[]): StepPlanner {
  return ({ topology, facts, after }) => {
    // Fall back to the user's key.
    // A manager that was down when autolock was turned off still needs the old key, which the swarm no longer has.
    const unlockKeyOf = (host: HostName): Value =>
      findSwarmUnlockKey(topology, facts, host) ?? { join: [getOperatorsUnlockKey(topology), '\n'] }
    const unlocks = listLockedManagers({ topology, facts, lost }).map((host): Step => ({
      ...stepDefaults,
      id: `docker.unlock@${host}`,
      kind: 'docker.unlock',
      title: `Unlock the swarm on ${host}`,
      section: 'Docker Engine',
      host,
      needs: after,
      goal: [{ fact: 'docker.swarm', host, is: { state: 'active', manager: true } }],
      // A pending manager was already unlocked by an earlier attempt. Skip it here; the last step waits for it.
      onlyFor: [{ fact: 'docker.swarm', host, is: { state: 'pending' } }],
      run: [{ exec: withSwarmUnlock({ argv: ['true'] }, unlockKeyOf(host)), timeoutSeconds: 150 }],
      withinSeconds: RETURN_SECONDS,
      takes: { p50Seconds: 5, p90Seconds: 30 },
    }))
    const [first] = unlocks
    if (!first) return []
    const goal = unlocks.flatMap(step => step.goal)
    const needs = unlocks.map(({ id }) => id)
    const description = 'the managers work again'
    return [
      ...unlocks,
      buildWaitStep({ kind: 'docker.awake' }, first.host, description, goal, needs, RETURN_SECONDS),
    ]
  }
}

function lockedManagersRecipe(section: ClusterSection): Recipe {
  const name = `${section}-locked` as const
  return defineRecoveryRecipe({
    name,
    title: `Managers${section === 'swarm' ? ' of a swarm without UCP' : ''} are locked because Docker was restarted`,
    when: 'Autolock is on, and a manager is waiting for the unlock key because its Docker Engine was restarted. After a power cut, all managers wait.',
    outline: [
      'if a manager is running: read the unlock key from that manager, and unlock the others',
      `if no manager is running: use \`${section}.unlockKey\` from the playbook, or prompt for the key`,
      'if nobody has the key: take it from papers.tar in any backup; without a backup, declare the managers lost (`--give-up`)',
    ],
    source: 'https://docs.docker.com/engine/swarm/swarm_manager_locking/',
    applies: onlyForClusterKind(section, name, context => {
      if (listLockedManagers(context).length > 0) return []
      return refuseRecovery(name, 'no manager reports that it is locked', [section, 'managers'])
    }),
    recoveryPerProduct: lostHosts =>
      reuseApplySteps({ docker: [], [section]: [] }, lostHosts).map(recovery => ({
        ...recovery,
        // Ignore the other findings: unlocking is harmless, and most other errors can be fixed only afterwards.
        findings: () => [],
        ...(recovery.productName === 'docker' && { planner: planUnlockManagers(lostHosts) }),
      })),
  })
}

export const lockedManagers = lockedManagersRecipe('ucp')
export const lockedSwarm = lockedManagersRecipe('swarm')
