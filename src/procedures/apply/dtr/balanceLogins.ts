import type { StepPlanner } from '../../../compile/product.ts'
import { usedHosts } from '../../../compile/usedHosts.ts'
import { listBackupRecordQueries } from '../../../diagnosis/backupFreshness.ts'
import { isEngineStopped } from '../../../diagnosis/hosts.ts'
import { type Facts, lookUpAnswer } from '../../../plan/fact.ts'
import type { Check, Json, Step } from '../../../plan/step.ts'
import type { ReplicaSpec } from '../../../playbook/topology.ts'
import { listServersInBalancers } from '../../../products/balancer/facts.ts'
import {
  listReplicasCutOffFromUcpBalancer,
  getUcpBalancerAddress,
  isUcpBalancerUnreachable,
  listRouteOpenChecks,
} from '../../../products/balancer/ucpRoute.ts'
import { buildReconfigureCommand } from '../../../products/dtr/commands.ts'
import {
  buildLoginsUseUcpBalancerCheck,
  loginAddressQuery,
  readUcpAddressUsedForDtrLogins,
  willManagersDifferInCa,
  isUcpBalancerMissingFromDns,
} from '../../../products/dtr/loginAddress.ts'
import {
  asDtrTopology,
  type DtrTopology,
  queryUcpManagerUsedForDtrLogins,
} from '../../../products/dtr/queries.ts'
import { storageMarkersQuery } from '../../../products/storage/facts.ts'
import { toDirectlyAccessibleStorage } from '../../../products/storage/target.ts'
import { withNodesActivated } from './activateNodes.ts'
import { removeHelperOp } from './clear.ts'
import { createDtrContext, withTargetVersion } from './context.ts'
import { buildPullInstallerImageOp } from './preconditions.ts'
import { buildReconfigureWithFailoverOps, reconfigureStepDefaults } from './reconfigure.ts'
import { leadsToOtherUcp, willChangeCertificate } from './weakPoint.ts'

/** Time for the replicas to reach UCP through a balancer that has just been set up. */
const ROUTE_WAIT_SECONDS = 60

/**
 * Plans the final `reconfigure`, which sends DTR's logins through UCP's load balancer, so that they survive the loss of a
 * manager. All other runs of the installer use a manager directly.
 */
export const planBalancedLogins: StepPlanner = ({ topology, facts, after }) => {
  const dtrTopology = asDtrTopology(topology)
  const address = getUcpBalancerAddress(topology)
  if (!dtrTopology || address === undefined) return []
  const current = readUcpAddressUsedForDtrLogins(dtrTopology, facts)
  const usesOtherBalancer = !!current && current.manager === undefined && current.at !== address
  if (dtrTopology.ucp.managers.length < 2 && !usesOtherBalancer) return []
  if (isUcpBalancerMissingFromDns(dtrTopology, facts)) return []
  if (current === null || leadsToOtherUcp(dtrTopology, address, facts)) return []
  if (willManagersDifferInCa(dtrTopology, facts)) return []
  const context = withTargetVersion(createDtrContext(dtrTopology, facts))
  const { contactReplica, installer, changes } = context
  const { leaves: _, ...defaults } = reconfigureStepDefaults(context, after)
  const query = loginAddressQuery(dtrTopology, contactReplica)
  const goal = [buildLoginsUseUcpBalancerCheck(dtrTopology, contactReplica)]
  // Unlike other `reconfigure` steps, this step does not first wait for a working login.
  // The load balancer may just have stopped serving the UCP address that DTR still uses for logins.
  const buildOps = (target: typeof installer) => [
    buildPullInstallerImageOp(context),
    ...buildReconfigureWithFailoverOps(context, buildReconfigureCommand(target, contactReplica, [])),
  ]
  const { caRotation } = changes
  const nextManager = caRotation && 'loginManager' in caRotation ? caRotation.nextLoginManager : undefined
  // We cannot ask DTR which UCP address it uses if DTR is stopped or its logins are failing.
  const isAddressHidden =
    lookUpAnswer(query, facts)?.works === false || isEngineStopped(facts, contactReplica.host)
  // This step restarts DTR, which disturbs nobody during a first installation.
  // If DTR is reinstalled after a reset or a loss, however, its old clients are back before this step runs.
  const isFirstInstall =
    changes.membership.installed.length === 0 && !hasTracesOfEarlierDtrInstall(dtrTopology, facts)
  const step: Step = {
    ...defaults,
    id: `dtr.balanceLogins@${contactReplica.host}`,
    kind: 'dtr.balanceLogins',
    title: `Point DTR's logins at UCP's load balancer (${address})`,
    section: 'Logins to the registry',
    onlyFor: listBalancerStaysUnusableChecks(dtrTopology, facts),
    requires: [
      ...defaults.requires,
      ...listRouteOpenChecks(topology).map(check => ({ ...check, withinSeconds: ROUTE_WAIT_SECONDS })),
    ],
    // If an earlier attempt lost its connection through the load balancer, DTR's installer has left its helper container behind.
    // Remove that container first, or its name would block this attempt.
    run: [removeHelperOp, ...buildOps({ ...installer, ucpAddress: address })],
    goal,
    undo: {
      goal: [{ ...queryUcpManagerUsedForDtrLogins(context, contactReplica), is: { direct: true } }],
      run: buildOps({ ...installer, manager: nextManager ?? installer.manager }),
      withinSeconds: defaults.withinSeconds,
    },
    ...(isFirstInstall && { risk: 'none' }),
    ...(isAddressHidden && { mayFollow: { checks: goal, hosts: usedHosts(topology).sort() } }),
  }
  return withNodesActivated([step], topology, facts)
}

/**
 * True if the balancers still list DTR's replicas, the storage has their marker files, or a manager has a record of a DTR backup.
 */
function hasTracesOfEarlierDtrInstall({ topology, dtr }: DtrTopology, facts: Facts): boolean {
  const storage = toDirectlyAccessibleStorage(topology.storage)
  const seesMarkers = ({ host }: ReplicaSpec): boolean => {
    const answer = storage && lookUpAnswer(storageMarkersQuery(topology, storage, host), facts)
    return !!answer && 'marks' in answer && Object.keys(answer.marks ?? {}).length > 0
  }
  const backups = listBackupRecordQueries(topology).flatMap(query => lookUpAnswer(query, facts) ?? [])
  return (
    listServersInBalancers(topology, facts, 'dtr_https').length > 0 ||
    dtr.replicas.some(seesMarkers) ||
    backups.some(({ parts }) => parts?.includes('dtr'))
  )
}

/**
 * Returns checks that pass while UCP's load balancer is still unreachable from the DTR replicas.
 * They are used to skip the step that would send DTR's logins through that load balancer.
 */
function listBalancerStaysUnusableChecks(dtrTopology: DtrTopology, facts: Facts): readonly Check[] {
  const cutOffHosts = listReplicasCutOffFromUcpBalancer(dtrTopology.topology, facts).map(({ host }) => host)
  const allRoutes = listRouteOpenChecks(dtrTopology.topology)
  const brokenRoutes = allRoutes.filter(({ host }) => cutOffHosts.includes(host))
  const routesMostLikelyToFail = brokenRoutes.length > 0 ? brokenRoutes : allRoutes
  const lastingFailure = describeLastingRouteFailure(dtrTopology, facts)
  return routesMostLikelyToFail.map(route => ({ ...route, is: lastingFailure }))
}

function describeLastingRouteFailure(dtrTopology: DtrTopology, facts: Facts): Json {
  const stillClosed = { open: false }
  // Ignore TLS errors if the plan replaces UCP's certificate. The new certificate may fix them, which the planner cannot predict.
  const willPlanFixTlsErrors = willChangeCertificate(dtrTopology, facts)
  if (!willPlanFixTlsErrors) return stillClosed
  const networkErrorOnly = { result: 'unreachable' }
  // The plan may start the load balancer, and the step must then run.
  // The planner predicts `open: true` after such a start, so expecting `open: false` here keeps the step in the plan.
  const mayPlanStartBalancer = isUcpBalancerUnreachable(dtrTopology.topology, facts)
  return mayPlanStartBalancer ? { ...networkErrorOnly, ...stillClosed } : networkErrorOnly
}
