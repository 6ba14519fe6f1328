import type { ObservedMember, LeftoverReplica } from '../../../diagnosis/dtrMembers.ts'
import { isEngineStopped } from '../../../diagnosis/hosts.ts'
import { findNodesToRemove } from '../../../diagnosis/nodesToRemove.ts'
import { factQuery } from '../../../plan/fact.ts'
import type { Check, Command, Step, StepId } from '../../../plan/step.ts'
import { takeOutOfBalancers } from '../../../products/balancer/drain.ts'
import { curlLoginConfig } from '../../../products/curlLogin.ts'
import { FATAL_LINE } from '../../../products/docker/api.ts'
import {
  buildDestroyCommand,
  buildRemoveCommand,
  installerOpDefaults,
} from '../../../products/dtr/commands.ts'
import { incompleteReplicaFact } from '../../../products/dtr/facts.ts'
import {
  dtrMemberQuery,
  dtrReplicaQuery,
  buildReplicaHealthyOrAbsentCheck,
  buildMemberHealthyCheck,
} from '../../../products/dtr/queries.ts'
import { assertNotMemberScript, removeListedScript } from '../../../products/dtr/scripts.ts'
import { waitForPeers } from '../../upgrade/inService.ts'
import { listRemoveGuardOps } from '../storage/guard.ts'
import { type DtrContext, hasId } from './context.ts'
import {
  buildPullInstallerImageOp,
  BOOTSTRAPPER_LANE,
  listInstallerPreconditions,
  DTR_SECTION,
  wrapCommandInScriptWithAdminLogin,
} from './preconditions.ts'

/** Drains a healthy replica and removes it, while all the remaining ones are healthy. */
export function buildRemoveHealthyReplicaStep(
  context: DtrContext,
  member: ObservedMember,
  remainingIds: readonly string[],
  needs: readonly StepId[],
): Step {
  const { topology, facts } = context
  const step = buildRemoveReplicasStep(context, [member], remainingIds, needs)
  const waitOps = member.host === undefined ? [] : waitForPeers(topology, facts, member.host, ['dtr'])
  return { ...step, run: [...waitOps, ...step.run] }
}

/**
 * Takes replicas out of the balancers, and removes them in one call of DTR's installer. The call must name every dead
 * replica, because DTR demands that all others are healthy.
 * @param healthyIds the replicas that must be healthy before and after the call
 */
export function buildRemoveReplicasStep(
  context: DtrContext,
  members: readonly ObservedMember[],
  healthyIds: readonly string[],
  needs: readonly StepId[],
): Step {
  const { contactReplica, topology, facts } = context
  const ids = members.map(({ id }) => id)
  const hosts = members.map(({ host }) => host).filter(host => host !== undefined)
  const notMemberChecks = ids.map(id => buildNotMemberCheck(context, id))
  const healthyChecks = healthyIds.map(id => buildMemberHealthyCheck(context, contactReplica, id))
  const goal = members.flatMap(member => buildRemovalGoal(context, member))
  const contacted = [...goal, ...findNodesToRemove(topology, facts).filter(({ alive }) => alive)]
  const reachableHosts = hosts.filter(host => contacted.some(one => one.host === host))
  return {
    id: `dtr.remove@${contactReplica.host}:${ids.join(',')}`,
    kind: 'dtr.remove',
    title: describeRemoval(members),
    section: DTR_SECTION,
    host: contactReplica.host,
    needs,
    requires: [...listInstallerPreconditions(context), ...healthyChecks],
    during: [],
    run: [
      ...hosts.flatMap(host => takeOutOfBalancers(topology, facts, host)),
      buildPullInstallerImageOp(context),
      // Once the replica is gone, no later plan would look at its host. So the mount check must go first.
      ...listRemoveGuardOps(topology, facts, reachableHosts),
      { exec: buildRepeatableRemoveCommand(context, ids), ...installerOpDefaults },
      { await: [...notMemberChecks, ...healthyChecks], withinSeconds: 600 },
    ],
    goal,
    withinSeconds: 120,
    risk: 'irreversible',
    // Repeating the removal is safe, because the step first checks whether the replicas are already gone.
    inDoubt: 'repeat',
    lane: BOOTSTRAPPER_LANE,
    takes: { p50Seconds: 75, p90Seconds: 600 },
  }
}

const MEMBER_NOUNS = {
  healthy: 'the DTR replica',
  stopped: 'the stopped replica',
  failed: 'the failed replica',
  half: 'the leftovers of a failed join',
  ghost: 'the dead replica',
} as const

function describeRemoval(members: readonly ObservedMember[]): string {
  const names = members.map(({ id, host, state }) => {
    const place = host === undefined ? `(${id})` : `${state === 'ghost' ? 'of' : 'on'} ${host}`
    return `${MEMBER_NOUNS[state]} ${place}`
  })
  const areOnlyListed = members.every(({ state }) => state === 'ghost')
  return `Remove ${names.join(' and ')} ${areOnlyListed ? "from DTR's list" : 'for good'}`
}

function buildNotMemberCheck(context: DtrContext, id: string): Check {
  return { ...dtrMemberQuery(context, context.contactReplica, id), is: null }
}

/**
 * Builds a `dtr remove` command that is safe to retry. A failed attempt may have removed some of the replicas, and DTR may reject
 * their ids. So the command skips the replicas that are already gone.
 */
function buildRepeatableRemoveCommand(context: DtrContext, ids: readonly string[]): Command {
  const { installer, contactReplica } = context
  const command = buildRemoveCommand(installer, contactReplica, ids)
  if (ids.length === 1) return command
  const guard = [removeListedScript, 'runbook-dtr-remove', String(contactReplica.httpsPort), ids.join(',')]
  return wrapCommandInScriptWithAdminLogin(context, guard, command)
}

/**
 * Lists the checks that confirm a replica's removal. These checks are repeated at the end of the run, when the replica may have
 * joined again. So a replica that is still in the playbook also passes if it is healthy.
 */
function buildRemovalGoal(context: DtrContext, member: ObservedMember): readonly Check[] {
  const willRejoin = hasId(context.dtr.replicas, member.id)
  if (!willRejoin)
    return [buildNotMemberCheck(context, member.id), ...buildReplicaRemovedChecks(context, member)]
  return [
    buildReplicaHealthyOrAbsentCheck(context, context.contactReplica, member.id),
    ...buildReplicaNoLongerIncompleteChecks(member),
  ]
}

/**
 * Deletes a leftover replica after checking again that DTR's database does not list it. Destroying a listed replica
 * would leave a dead entry in the database.
 */
export function buildDestroyLeftoverReplicaStep(
  context: DtrContext,
  leftover: LeftoverReplica,
  needs: readonly StepId[],
): Step {
  const { contactReplica, installer, ucp } = context
  const port = String(contactReplica.httpsPort)
  const assertNotMember = {
    argv: ['sh', '-c', assertNotMemberScript, 'runbook-dtr-unknown', port, leftover.id],
    stdin: curlLoginConfig(ucp.adminUsername, ucp.adminPassword),
  }
  return {
    id: `dtr.destroy@${leftover.host}:${leftover.id}`,
    kind: 'dtr.destroy',
    title: `Delete the replica on ${leftover.host} that DTR does not list`,
    section: DTR_SECTION,
    host: leftover.host,
    needs,
    requires: [
      ...listInstallerPreconditions(context),
      buildNotMemberCheck(context, leftover.id),
      buildMemberHealthyCheck(context, contactReplica, contactReplica.id),
    ],
    during: [],
    run: [
      { exec: assertNotMember, on: contactReplica.host, timeoutSeconds: 60 },
      buildPullInstallerImageOp(context),
      { exec: buildDestroyCommand(installer, leftover.id), timeoutSeconds: 600, failsOn: FATAL_LINE },
    ],
    goal: buildReplicaRemovedChecks(context, leftover),
    withinSeconds: 60,
    risk: 'irreversible',
    inDoubt: 'repeat',
    lane: BOOTSTRAPPER_LANE,
    takes: { p50Seconds: 25, p90Seconds: 120 },
  }
}

function buildReplicaNoLongerIncompleteChecks({ id, host, state }: ObservedMember): readonly Check[] {
  const isIncomplete = state === 'half'
  if (host === undefined || !isIncomplete) return []
  return [{ ...factQuery(incompleteReplicaFact, host, { id }), is: { half: false } }]
}

/** Returns the check that the host has no DTR replica left. Omits it if the host cannot be queried or has a second replica. */
function buildReplicaRemovedChecks(
  { topology, changes, facts }: DtrContext,
  { id, host }: { readonly id: string; readonly host: string | undefined },
): readonly Check[] {
  if (host === undefined || topology.hosts[host] === undefined) return []
  // runbook does not start Docker on a host that has no role in the playbook.
  const willEngineStayStopped = !topology.docker.hosts.includes(host) && isEngineStopped(facts, host)
  if (willEngineStayStopped) return []
  const hasOtherReplica = changes.membership.installed.some(
    replica => replica.host === host && replica.id !== id,
  )
  return hasOtherReplica ? [] : [{ ...dtrReplicaQuery({ host }), is: null }]
}
