import type { Context } from '../../../compile/product.ts'
import { findBalancersToStart } from '../../../diagnosis/balancer.ts'
import { scriptCommand } from '../../../os/scriptCall.ts'
import { lookUpAnswer } from '../../../plan/fact.ts'
import type { Check, Command, FactRef, Op, Step, StepId, Value } from '../../../plan/step.ts'
import type { ReplicaSpec } from '../../../playbook/topology.ts'
import { planBalancerStart } from '../../../products/balancer/managed.ts'
import { getUcpBalancerAddress, routeQuery } from '../../../products/balancer/ucpRoute.ts'
import {
  buildReconfigureCommand,
  buildRemoveCommand,
  BOOTSTRAPPER_TIMEOUT_SECONDS,
} from '../../../products/dtr/commands.ts'
import { willManagersDifferInCa, isUcpBalancerMissingFromDns } from '../../../products/dtr/loginAddress.ts'
import { loginWorksQuery } from '../../../products/dtr/lossFacts.ts'
import { dtrClusterQuery, dtrPingQuery, getReplicaRunState } from '../../../products/dtr/queries.ts'
import {
  ignoreFailureScript,
  preferBalancedUrlScript,
  unlessLoginWorksScript,
} from '../../../products/dtr/scripts.ts'
import { type DtrContext, hasId } from './context.ts'
import {
  buildPullInstallerImageOp,
  listInstallerPreconditions,
  wrapCommandInScriptWithAdminLogin,
} from './preconditions.ts'
import { reconfigureStepDefaults, buildReconfigureOp } from './reconfigure.ts'
import { willChangeCertificate } from './weakPoint.ts'

/** Time for DTR's logins to work after its replicas or their manager were restarted. */
const LOGIN_SECONDS = 120
/** Time for a balancer to notice a manager that earlier steps have made healthy. */
const BALANCER_NOTICES_MANAGER_SECONDS = 15

/** Plans the repair of failing logins. A stopped load balancer is started first, which usually avoids a restart of DTR. */
export function planLoginRepair({ topology, facts, after }: Context, dtr: DtrContext): readonly Step[] {
  const balancerStarts = planBalancerStart({ topology, facts, after }, findBalancersToStart(topology, facts))
  const lastStart = balancerStarts.at(-1)
  // Test the login directly, instead of reading the database's status.
  // A failing login may hang, and the status then cannot be read at all.
  const loginWorks = { ...loginWorksQuery(dtr, dtr.contactReplica), is: { works: true } }
  const fixLogins = buildFixLoginsStep(dtr, lastStart ? [lastStart.id] : after, loginWorks)
  // The step first waits to see whether logins recover by themselves.
  // That wait can be short, because earlier steps have already waited for every manager and load balancer that the plan starts.
  return [...balancerStarts, withShortWaitForSelfRecovery(fixLogins, BALANCER_NOTICES_MANAGER_SECONDS)]
}

/**
 * Shortens the time that a repair step waits for the problem to go away by itself. By default, one timeout applies both to that
 * wait and to the wait for success after the repair. The second wait keeps its full length.
 */
export function withShortWaitForSelfRecovery(step: Step, secondsBeforeRepair: number): Step {
  const fullWaitAfterRepair = { await: step.goal, withinSeconds: step.withinSeconds }
  return { ...step, run: [...step.run, fullWaitAfterRepair], withinSeconds: secondsBeforeRepair }
}

/** Builds the step that repairs logins. It points DTR at UCP's load balancer if that works, or else at a healthy manager. */
export function buildFixLoginsStep(
  context: DtrContext,
  needs: readonly StepId[],
  loginCheck: Check = { ...dtrClusterQuery(context, context.contactReplica), is: { writable: true } },
): Step {
  const { contactReplica, installer, ucp, topology, facts } = context
  // Do not wait for a replica that DTR has removed from its cluster. It may still run, but its database never recovers.
  const { leftovers, database, failingManagers } = context.changes.membership
  const mayBeDropped = (replica: ReplicaSpec): boolean =>
    database === 'no-login'
      ? lookUpAnswer(dtrPingQuery(withCurrentPort(context, replica)), facts)?.database !== true
      : hasId(leftovers, replica.id)
  const runningReplicas = installer.dtr.replicas.filter(
    replica => getReplicaRunState(replica, facts) === 'running' && !mayBeDropped(replica),
  )
  const goal: readonly Check[] = [
    loginCheck,
    ...runningReplicas.map(replica => ({
      ...dtrPingQuery(withCurrentPort(context, replica)),
      is: { database: true },
    })),
  ]
  const mayManagersReturn = failingManagers.length > 0 || willChangeCertificate(context.requested, facts)
  const hostsThatMayReturn = [
    ...(mayManagersReturn ? ucp.managers : []),
    ...findBalancersToStart(topology, facts),
  ]
  const address = findUcpBalancerAddressSafeForLogins(context)
  const target = `${address === undefined ? '' : `at ${address}, or else `}on ${installer.manager}`
  const { leaves: _, ...defaults } = reconfigureStepDefaults(context, needs)
  const deadIds = listAbsentReplicaIdsNotRunning(context)
  const removal =
    deadIds.length === 0 ? '' : `Remove the dead replica (${deadIds.join(', ')}) for good, then point`
  return {
    ...defaults,
    id: `dtr.login@${contactReplica.host}`,
    kind: 'dtr.login',
    title: `${removal || 'Point'} DTR's logins at UCP ${target}`,
    requires: [
      ...listInstallerPreconditions(context),
      { ...dtrPingQuery(contactReplica), is: { database: true } },
    ],
    run: [
      buildPullInstallerImageOp(context),
      ...buildBestEffortRemoveOps(context, deadIds),
      buildReconfigureIfLoginFailsOp(context, contactReplica),
    ],
    goal,
    withinSeconds: LOGIN_SECONDS,
    ...(deadIds.length > 0 && { risk: 'irreversible' }),
    ...(deadIds.length === 0 &&
      hostsThatMayReturn.length > 0 && { mayFollow: { checks: goal, hosts: hostsThatMayReturn } }),
  }
}

/** Returns the replica with the HTTPS port on which it listens now, which may differ from the playbook's. */
export function withCurrentPort({ changes }: DtrContext, replica: ReplicaSpec): ReplicaSpec {
  const { httpsPort = replica.httpsPort } =
    changes.membership.installed.find(({ id }) => id === replica.id) ?? {}
  return { ...replica, httpsPort }
}

/**
 * Returns the address of UCP's load balancer, or undefined if DTR should not use it for logins.
 * For example, DTR might distrust the certificates of some managers behind that address, which a single test request could miss.
 */
function findUcpBalancerAddressSafeForLogins({ requested, facts }: DtrContext): string | undefined {
  const address = getUcpBalancerAddress(requested.topology)
  if (address === undefined) return undefined
  const mayDtrDistrustSomeManagers =
    willChangeCertificate(requested, facts) || willManagersDifferInCa(requested, facts)
  return mayDtrDistrustSomeManagers || isUcpBalancerMissingFromDns(requested, facts) ? undefined : address
}

/**
 * Wraps a command of DTR's installer, so that it uses UCP's load balancer if all DTR replicas can reach that load balancer.
 * The choice is made when the command runs, because earlier steps may repair UCP.
 */
function wrapInstallerToTryUcpBalancerFirst(context: DtrContext, installerCommand: Command): Command {
  const address = findUcpBalancerAddressSafeForLogins(context)
  if (address === undefined) return installerCommand
  const routesToBalancer = context.dtr.replicas
    .map(replica => routeQuery(address, replica))
    .filter(query => lookUpAnswer(query, context.facts) !== undefined)
  if (routesToBalancer.length === 0) return installerCommand
  const ucpUrlIfAllRoutesAreOpen = `https://${address}`
  const args = [
    ucpUrlIfAllRoutesAreOpen,
    readRouteStatesAtRunTime(routesToBalancer),
    ...installerCommand.argv,
  ]
  return { ...installerCommand, ...scriptCommand(preferBalancedUrlScript, 'runbook-dtr-prefer', args) }
}

function readRouteStatesAtRunTime(routeQueries: readonly FactRef[]): Value {
  const statesWithSpaces = routeQueries.flatMap(query => [{ fact: query, pick: 'result' }, ' '])
  return { join: statesWithSpaces }
}

/** Gives DTR a working address of UCP, unless the replica already accepts the administrator's login. */
export function buildReconfigureIfLoginFailsOp(context: DtrContext, replica: ReplicaSpec): Op {
  const guard = [unlessLoginWorksScript, 'runbook-dtr-login', String(replica.httpsPort)]
  const reconfigure = buildReconfigureCommand(context.installer, replica, [])
  const command = wrapInstallerToTryUcpBalancerFirst(context, reconfigure)
  return buildReconfigureOp(context.installer, wrapCommandInScriptWithAdminLogin(context, guard, command))
}

/**
 * Returns the ids of the DTR replicas that are down and that the playbook wants removed.
 * DTR's `reconfigure` command fails while such a replica is still in the cluster.
 */
export function listAbsentReplicaIdsNotRunning({ topology, changes }: DtrContext): readonly string[] {
  const isRunning = (id: string): boolean =>
    changes.membership.installed.some(replica => replica.id === id && replica.running)
  return (topology.absent?.replicas ?? []).filter(id => !isRunning(id))
}

/**
 * Removes dead DTR replicas and ignores errors, because some may have been removed already.
 * We cannot check that first, since DTR's logins are failing at this point.
 * DTR may reject the whole command because of one unknown id, so we then try each id separately too.
 */
function buildBestEffortRemoveOps(
  { installer, contactReplica }: DtrContext,
  deadIds: readonly string[],
): readonly Op[] {
  const singleIds = deadIds.map(id => [id])
  const idsPerCall = deadIds.length > 1 ? [deadIds, ...singleIds] : singleIds
  return idsPerCall.map(ids => {
    const command = buildRemoveCommand(installer, contactReplica, ids)
    return {
      exec: { ...command, argv: ['sh', '-c', ignoreFailureScript, 'runbook-dtr-try', ...command.argv] },
      timeoutSeconds: BOOTSTRAPPER_TIMEOUT_SECONDS,
    }
  })
}
