import type { ObservedMember, LeftoverReplica } from '../../../diagnosis/dtrMembers.ts'
import { isEngineStopped } from '../../../diagnosis/hosts.ts'
import { factQuery } from '../../../plan/fact.ts'
import type { Check, Step, StepId } from '../../../plan/step.ts'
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
import { assertNotMemberScript } from '../../../products/dtr/scripts.ts'
import { waitForPeers } from '../../upgrade/inService.ts'
import type { DtrContext } from './context.ts'
import {
  buildPullInstallerImageOp,
  BOOTSTRAPPER_LANE,
  listInstallerPreconditions,
  DTR_SECTION,
} from './preconditions.ts'

/** Drains a DTR replica and removes it. A healthy replica is removed only while all others are healthy. */
export function buildRemoveReplicaStep(
  context: DtrContext,
  member: ObservedMember,
  remainingIds: readonly string[],
  needs: readonly StepId[],
  willRejoin = false,
  healthyIds = member.state === 'healthy' ? remainingIds : [context.contactReplica.id],
): Step {
  const { contactReplica, installer, topology, facts } = context
  const onHost = member.host === undefined ? '' : ` on ${member.host}`
  const isHealthy = member.state === 'healthy'
  const notMemberCheck: Check = { ...dtrMemberQuery(context, contactReplica, member.id), is: null }
  const healthyChecks = healthyIds.map(id => buildMemberHealthyCheck(context, contactReplica, id))
  return {
    id: `dtr.remove@${contactReplica.host}:${member.id}`,
    kind: 'dtr.remove',
    title: `Remove ${isHealthy ? '' : `${member.state} `}replica ${member.id}${onHost} for good`,
    section: DTR_SECTION,
    host: contactReplica.host,
    needs,
    requires: [...listInstallerPreconditions(context), ...healthyChecks],
    during: [],
    run: [
      ...(isHealthy && member.host !== undefined ? waitForPeers(topology, facts, member.host, ['dtr']) : []),
      ...(member.host === undefined ? [] : takeOutOfBalancers(topology, facts, member.host)),
      buildPullInstallerImageOp(context),
      { exec: buildRemoveCommand(installer, contactReplica, member.id), ...installerOpDefaults },
      { await: [notMemberCheck, ...healthyChecks], withinSeconds: 600 },
    ],
    // If a later step adds this DTR replica again, accept the replica as either removed or healthy.
    // The reason: runbook repeats every step's checks at the end of the run, and by then the replica is back.
    goal: willRejoin
      ? [
          buildReplicaHealthyOrAbsentCheck(context, contactReplica, member.id),
          ...buildReplicaNoLongerIncompleteChecks(member),
        ]
      : [notMemberCheck, ...buildReplicaRemovedChecks(context, member)],
    withinSeconds: 120,
    risk: 'irreversible',
    // Repeating the removal is safe, because the step first checks whether the DTR replica is already gone.
    inDoubt: 'repeat',
    lane: BOOTSTRAPPER_LANE,
    takes: { p50Seconds: 75, p90Seconds: 600 },
  }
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
    title: `Destroy what is left of replica ${leftover.id} on ${leftover.host}, which the registry does not know`,
    section: DTR_SECTION,
    host: leftover.host,
    needs,
    requires: [
      ...listInstallerPreconditions(context),
      { ...dtrMemberQuery(context, contactReplica, leftover.id), is: null },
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

/**
 * Returns a check that no DTR replica is left on the host.
 * The check is omitted if the host cannot be queried, or if a different replica also runs there.
 */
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
