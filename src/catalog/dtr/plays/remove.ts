import { factQuery } from '../../../plan/fact.ts'
import type { Check, Step, StepId } from '../../../plan/step.ts'
import { FATAL_LINE } from '../../docker/api.ts'
import { waitForPeers } from '../../docker/inService.ts'
import { takeOutOfBalancers } from '../../loadBalancer/drain.ts'
import { isEngineStopped, type ObservedMember, type StrayReplica } from '../members.ts'
import { buildDestroyCommand, buildRemoveCommand, BOOTSTRAPPER_TIMEOUT_SECONDS } from '../commands.ts'
import { incompleteReplicaFact, curlLoginConfig } from '../facts.ts'
import { askMember, askReplica, buildHealthyOrAbsentCheck } from '../questions.ts'
import { assertNotMemberScript } from '../scripts.ts'
import type { DtrContext } from './converge.ts'
import {
  buildPullInstallerImageOp,
  BOOTSTRAPPER_LANE,
  listInstallerPreconditions,
  DTR_SECTION,
} from './preconditions.ts'

/** Builds the step that drains a member and removes it. Removing a healthy member requires all others to be healthy. */
export function buildRemoveReplicaStep(
  context: DtrContext,
  member: ObservedMember,
  staying: readonly string[],
  needs: readonly StepId[],
  /** True if the same replica id joins again later in the plan. */
  willRejoin = false,
): Step {
  const { donor, installer, topology, facts } = context
  const where = member.host === undefined ? '' : ` on ${member.host}`
  const isHealthy = member.state === 'healthy'
  const gone: Check = { ...askMember(context, donor, member.id), is: null }
  const healthyCheck = (id: string): Check => ({
    ...askMember(context, donor, id),
    is: { ok: true, fresh: true, present: true },
  })
  return {
    id: `dtr.remove@${donor.host}:${member.id}`,
    kind: 'dtr.remove',
    title: `Remove ${isHealthy ? '' : `${member.state} `}replica ${member.id}${where} for good`,
    section: DTR_SECTION,
    host: donor.host,
    needs,
    requires: [
      ...listInstallerPreconditions(context),
      ...(isHealthy ? staying : [donor.id]).map(healthyCheck),
    ],
    during: [],
    run: [
      ...(isHealthy && member.host !== undefined ? waitForPeers(topology, facts, member.host, ['dtr']) : []),
      ...(member.host === undefined ? [] : takeOutOfBalancers(topology, facts, member.host)),
      buildPullInstallerImageOp(context),
      {
        exec: buildRemoveCommand(installer, donor, member.id),
        timeoutSeconds: BOOTSTRAPPER_TIMEOUT_SECONDS,
        failsOn: FATAL_LINE,
      },
      { await: [gone, ...(isHealthy ? staying : [donor.id]).map(healthyCheck)], withinSeconds: 600 },
    ],
    // The step's success checks are repeated at the end of the run, so they must also pass once this replica id
    // has rejoined.
    goal: willRejoin
      ? [buildHealthyOrAbsentCheck(context, donor, member.id), ...buildNoPartialReplicaChecks(member)]
      : [gone, ...buildReplicaRemovedChecks(context, member)],
    withinSeconds: 120,
    risk: 'irreversible',
    // Safe to repeat: the step first checks whether the member is already gone.
    inDoubt: 'repeat',
    lane: BOOTSTRAPPER_LANE,
    takes: { p50Seconds: 75, p90Seconds: 600 },
  }
}

/**
 * Builds the step that deletes a replica that is not a database member.
 * Membership is checked again first, because `destroy` on a member would leave a dead entry in the database.
 */
export function buildDestroyStrayStep(
  context: DtrContext,
  stray: StrayReplica,
  needs: readonly StepId[],
): Step {
  const { donor, installer, ucp } = context
  return {
    id: `dtr.destroy@${stray.host}:${stray.id}`,
    kind: 'dtr.destroy',
    title: `Destroy what is left of replica ${stray.id} on ${stray.host}, which the registry does not know`,
    section: DTR_SECTION,
    host: stray.host,
    needs,
    requires: [
      ...listInstallerPreconditions(context),
      { ...askMember(context, donor, stray.id), is: null },
      { ...askMember(context, donor, donor.id), is: { ok: true, fresh: true, present: true } },
    ],
    during: [],
    run: [
      {
        exec: {
          argv: ['sh', '-c', assertNotMemberScript, 'runbook-dtr-unknown', String(donor.httpsPort), stray.id],
          stdin: curlLoginConfig(ucp.adminUsername, ucp.adminPassword),
        },
        on: donor.host,
        timeoutSeconds: 60,
      },
      buildPullInstallerImageOp(context),
      { exec: buildDestroyCommand(installer, stray.id), timeoutSeconds: 600, failsOn: FATAL_LINE },
    ],
    goal: buildReplicaRemovedChecks(context, stray),
    withinSeconds: 60,
    risk: 'irreversible',
    inDoubt: 'repeat',
    lane: BOOTSTRAPPER_LANE,
    takes: { p50Seconds: 25, p90Seconds: 120 },
  }
}

/** Returns a check that the host no longer has an incomplete set of the replica's containers. */
function buildNoPartialReplicaChecks({ id, host, state }: ObservedMember): readonly Check[] {
  return host === undefined || state !== 'half'
    ? []
    : [{ ...factQuery(incompleteReplicaFact, host, { id }), is: { half: false } }]
}

/** Returns a check that the host has no replica left, unless it is unreachable or also holds another replica. */
function buildReplicaRemovedChecks(
  { topology, changes, facts }: DtrContext,
  { id, host }: { readonly id: string; readonly host: string | undefined },
): readonly Check[] {
  if (host === undefined || topology.hosts[host] === undefined) return []
  // A host without a role in the playbook keeps its Docker Engine stopped, so it cannot be checked.
  if (!topology.docker.hosts.includes(host) && isEngineStopped(topology, facts, host)) return []
  const hasOtherReplica = changes.membership.installed.some(
    replica => replica.host === host && replica.id !== id,
  )
  return hasOtherReplica ? [] : [{ ...askReplica({ host }), is: null }]
}
