import { chainSteps, afterLast } from '../../../plan/dependencies.ts'
import type { Check, HostName, Op, Step, StepId, Value, Command } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import {
  buildReloadAndEnableOps,
  buildBalancerConfigChecksForDtr,
  takeOutOfBalancers,
} from '../../../products/balancer/drain.ts'
import { steerDtrTraffic } from '../../../products/balancer/steering.ts'
import { listRouteOpenChecks } from '../../../products/balancer/ucpRoute.ts'
import { FATAL_LINE } from '../../../products/docker/api.ts'
import {
  buildCertificateFlags,
  buildReconfigureCommand,
  BOOTSTRAPPER_TIMEOUT_SECONDS,
  buildPortFlags,
} from '../../../products/dtr/commands.ts'
import { listLoginsBypassBalancerChecks } from '../../../products/dtr/loginAddress.ts'
import {
  dtrMemberQuery,
  dtrPingQuery,
  dtrSettingsQuery,
  buildClusterHealthyCheck,
  type DtrTopology,
} from '../../../products/dtr/queries.ts'
import { buildBackInLoadBalancerChecks, waitForPeers } from '../../upgrade/inService.ts'
import { externalHostName } from './changes.ts'
import { type DtrContext, buildReplicaUpChecksAllowingUpgrade, withTargetVersion } from './context.ts'
import { planStorageSwitch, planRemounts } from './migrate.ts'
import {
  buildPullInstallerImageOp,
  BOOTSTRAPPER_LANE,
  listInstallerPreconditions,
  DTR_SECTION,
} from './preconditions.ts'

const HEALTH_WAIT_SECONDS = 1200

/** Plans the changes of DTR's host name, certificate, storage and mount options. They run after any upgrade. */
export function planDtrReconfiguration(current: DtrContext, needs: readonly StepId[]): readonly Step[] {
  const context = withTargetVersion(current)
  const { changesHostName, changesCertificate, migrationOrder, changesMountOptions } = context.changes
  const steps: Step[] = []
  if (changesHostName || changesCertificate) steps.push(buildSetNameAndCertificateStep(context, needs))
  if (migrationOrder === 'last') steps.push(...planStorageSwitch(context, afterLast(steps, needs)))
  if (changesMountOptions) steps.push(...chainSteps(afterLast(steps, needs), planRemounts(context)))
  return steps
}

/** Changes DTR's external host name and its certificate in one run, because the two must match. */
function buildSetNameAndCertificateStep(context: DtrContext, needs: readonly StepId[]): Step {
  const { contactReplica, dtr } = context
  const { certificates } = dtr
  const name = externalHostName(dtr.externalUrl)
  const flags: readonly Value[] = ['--dtr-external-url', dtr.externalUrl, ...buildCertificateFlags(dtr)]
  const certificate =
    context.changes.changesCertificate && certificates ? certificates.cert.sha256 : undefined
  const goal: readonly Check[] = [
    {
      ...dtrSettingsQuery(context, contactReplica),
      is: { host: name, ...(certificate === undefined ? {} : { certificate }) },
    },
  ]
  const hosts = dtr.replicas.map(replica => replica.host)
  return {
    ...reconfigureStepDefaults(context, needs),
    id: `dtr.reconfigure@${contactReplica.host}:front`,
    title: `Set DTR's external URL to ${name}${certificate === undefined ? '' : ", with the playbook's certificate"}`,
    run: buildRollingReconfigureOps(
      context,
      buildReconfigureCommand(context.installer, contactReplica, flags, certificates?.key),
    ),
    goal,
    ...(context.changes.areSettingsUnreadable ? { mayFollow: { checks: goal, hosts } } : {}),
  }
}

/** Changes the ports of one DTR replica at a time, while that replica is out of the load balancer. */
export function planPortChanges(context: DtrContext): readonly Step[] {
  const { topology, facts, changes, dtr } = context
  return changes.portChanges.map(({ id }, i): Step => {
    const replica = dtr.replicas.find(replica => replica.id === id)
    if (!replica) throw new Error(`internal error: replica ${id} is not in the plan`)
    const viaReplica =
      dtr.replicas.find(replica => !changes.portChanges.some(moved => moved.id === replica.id)) ??
      context.contactReplica
    // DTR replicas that come later in this loop still listen on their old ports, so the load balancer must keep those ports.
    const oldPortsById = new Map(changes.portChanges.slice(i + 1).map(replica => [replica.id, replica]))
    const interimTopology: Topology = {
      ...topology,
      dtr: {
        ...dtr,
        replicas: dtr.replicas.map(replica => ({ ...replica, ...oldPortsById.get(replica.id) })),
      },
    }
    const flags = buildPortFlags(replica)
    // This step rewrites the whole configuration of the load balancers.
    // Tell the planner about the effects, since the later load balancer steps may then have nothing left to do.
    const leaves = [...listLoginsBypassBalancerChecks(context.requested), ...listRouteOpenChecks(topology)]
    return {
      ...reconfigureStepDefaults(context, []),
      id: `dtr.reconfigure@${replica.host}:ports`,
      title: `Change the replica's ports to ${replica.httpPort} and ${replica.httpsPort} on ${replica.host}`,
      host: viaReplica.host,
      ...(leaves.length > 0 && { leaves }),
      during: [{ ...dtrMemberQuery(context, viaReplica, id), is: { ok: false } }],
      run: [
        ...waitForPeers(topology, facts, replica.host, ['dtr']),
        ...takeOutOfBalancers(topology, facts, replica.host),
        ...buildOpsBeforeReconfigure(context),
        buildReconfigureOp(context, buildReconfigureCommand(context.installer, replica, flags)),
        { await: [{ ...dtrPingQuery(replica), is: { code: 200 } }], withinSeconds: 600 },
        ...buildReloadAndEnableOps(interimTopology, facts, replica.host),
      ],
      // The load balancer's configuration is not final until the last replica has changed its ports, so the earlier steps do not
      // check that configuration.
      goal: [
        ...buildReplicaUpChecksAllowingUpgrade(context, replica),
        ...buildBackInLoadBalancerChecks(topology, facts, replica.host, ['dtr']),
        ...(oldPortsById.size === 0 ? buildBalancerConfigChecksForDtr(interimTopology, facts) : []),
      ],
    }
  })
}

export function reconfigureStepDefaults(
  context: DtrContext,
  needs: readonly StepId[],
): Omit<Step, 'id' | 'title' | 'run' | 'goal'> {
  const leaves = listLoginsBypassBalancerChecks(context.requested)
  return {
    kind: 'dtr.reconfigure',
    section: DTR_SECTION,
    host: context.contactReplica.host,
    needs,
    requires: listInstallerPreconditions(context),
    // No outage is expected during this step, because DTR restarts its replicas one at a time.
    during: [],
    withinSeconds: 600,
    risk: 'interrupts',
    inDoubt: 'repeat',
    lane: BOOTSTRAPPER_LANE,
    takes: { p50Seconds: 90, p90Seconds: 900 },
    ...(leaves.length > 0 && { leaves }),
  }
}

export function buildOpsBeforeReconfigure(context: DtrContext): readonly Op[] {
  return [
    { await: [buildClusterHealthyCheck(context, context.contactReplica)], withinSeconds: 600 },
    buildPullInstallerImageOp(context),
  ]
}

export function buildRollingReconfigureOps(context: DtrContext, command: Command): readonly Op[] {
  return [...buildOpsBeforeReconfigure(context), ...buildReconfigureWithFailoverOps(context, command)]
}

/** Runs DTR's `reconfigure`, which restarts each replica in turn, while the load balancer sends clients to the others. */
export function buildReconfigureWithFailoverOps(context: DtrContext, command: Command): readonly Op[] {
  const { topology, facts, dtr } = context
  const trafficShiftSeconds = reconfigureTimeoutSeconds(dtr.replicas.length) + HEALTH_WAIT_SECONDS
  const trafficShift = steerDtrTraffic(topology, facts, guessHostRestartedLast(context), trafficShiftSeconds)
  return [
    ...trafficShift.begin,
    buildReconfigureOp(context, command),
    buildWaitForHealthyReplicasOp(context),
    ...trafficShift.end,
  ]
}

/** Guesses which DTR host `reconfigure` restarts last, assuming that it begins with the replica that it connects to. */
export function guessHostRestartedLast({ dtr, contactReplica }: DtrContext): HostName {
  return dtr.replicas.findLast(replica => replica.id !== contactReplica.id)?.host ?? contactReplica.host
}

const reconfigureTimeoutSeconds = (replicas: number): number => BOOTSTRAPPER_TIMEOUT_SECONDS + 600 * replicas

export function buildReconfigureOp({ dtr }: DtrTopology, command: Command): Op {
  const timeoutSeconds = reconfigureTimeoutSeconds(dtr.replicas.length)
  return { exec: command, timeoutSeconds, failsOn: FATAL_LINE }
}

export function buildWaitForHealthyReplicasOp(context: DtrContext): Op {
  const { dtr, contactReplica } = context
  const healthy = { code: 200, healthy: true }
  const pingChecks = dtr.replicas.map(replica => ({ ...dtrPingQuery(replica), is: healthy }))
  const checks = [...pingChecks, buildClusterHealthyCheck(context, contactReplica)]
  return { await: checks, withinSeconds: HEALTH_WAIT_SECONDS }
}
