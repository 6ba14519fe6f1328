import type { Check, HostName, Op, Step, StepId, Value } from '../../../plan/step.ts'
import type { ReplicaSpec, Topology } from '../../../playbook/topology.ts'
import { FATAL_LINE } from '../../docker/api.ts'
import { buildBackInBalancerChecks, waitForPeers } from '../../docker/inService.ts'
import { steerDtrTraffic } from '../../loadBalancer/steering.ts'
import {
  buildReloadAndEnableOps,
  buildBalancerReloadedChecks,
  takeOutOfBalancers,
} from '../../loadBalancer/drain.ts'
import { buildCertificateFlags, buildReconfigureCommand, BOOTSTRAPPER_TIMEOUT_SECONDS } from '../commands.ts'
import { externalHostName, canMigrateStorage } from '../changes.ts'
import { askMember, askPing, askSettings, buildClusterHealthyCheck } from '../questions.ts'
import { type DtrContext, buildReplicaGoalChecks, withTargetVersion } from './converge.ts'
import { buildMigrateStorageStep, planRemounts } from './migrate.ts'
import {
  buildPullInstallerImageOp,
  BOOTSTRAPPER_LANE,
  listInstallerPreconditions,
  DTR_SECTION,
} from './preconditions.ts'

type StepFactory = (needs: readonly StepId[]) => Step

/** Plans the changes of host name, certificate, storage and mount options. These steps run after any upgrade. */
export function planReconfiguration(context: DtrContext): readonly StepFactory[] {
  const { changes } = context
  const upgradedContext = withTargetVersion(context)
  return [
    ...(changes.changesHostName || changes.changesCertificate
      ? [buildSetNameAndCertificateStep(upgradedContext)]
      : []),
    ...(changes.migrationOrder === 'last' ? [buildMigrateStorageStep(upgradedContext)] : []),
    ...(changes.changesMountOptions &&
    canMigrateStorage(upgradedContext.dtr.version, upgradedContext.topology.storage)
      ? planRemounts(upgradedContext)
      : []),
  ]
}

/** Changes the external host name and the certificate in one run, because the two must match. */
function buildSetNameAndCertificateStep(context: DtrContext): StepFactory {
  const { donor, dtr } = context
  const { certificates } = dtr
  const name = externalHostName(dtr.externalUrl)
  const flags: readonly Value[] = ['--dtr-external-url', dtr.externalUrl, ...buildCertificateFlags(dtr)]
  const certificate =
    context.changes.changesCertificate && certificates ? certificates.cert.sha256 : undefined
  const goal: readonly Check[] = [
    {
      ...askSettings(context, donor),
      is: { host: name, ...(certificate === undefined ? {} : { certificate }) },
    },
  ]
  const hosts = dtr.replicas.map(replica => replica.host)
  return needs => ({
    ...reconfigureStepDefaults(context, needs),
    id: `dtr.reconfigure@${donor.host}:front`,
    title: `Make the registry known to clients as ${name}${certificate === undefined ? '' : ", with the playbook's certificate"}`,
    run: buildRollingReconfigureOps(
      context,
      buildReconfigureCommand(context.installer, donor, flags, certificates?.key),
    ),
    goal,
    ...(context.changes.areSettingsUnreadable ? { mayFollow: { checks: goal, hosts } } : {}),
  })
}

/** Plans port changes one replica at a time: drain in the load balancer, reconfigure, enable again. */
export function planPortChanges(context: DtrContext): readonly StepFactory[] {
  const { topology, facts, changes, dtr } = context
  return changes.moved.map(({ id }, i): StepFactory => {
    const replica = dtr.replicas.find(replica => replica.id === id)
    if (!replica) throw new Error(`replica ${id} is not planned`)
    const viaReplica =
      dtr.replicas.find(replica => !changes.moved.some(moved => moved.id === replica.id)) ?? context.donor
    // The load balancer keeps the old ports for replicas that have not moved yet.
    const later = new Map(changes.moved.slice(i + 1).map(replica => [replica.id, replica]))
    const mixed: Topology = {
      ...topology,
      dtr: { ...dtr, replicas: dtr.replicas.map(replica => ({ ...replica, ...later.get(replica.id) })) },
    }
    const flags = [
      '--replica-http-port',
      String(replica.httpPort),
      '--replica-https-port',
      String(replica.httpsPort),
    ]
    return needs => ({
      ...reconfigureStepDefaults(context, needs),
      id: `dtr.reconfigure@${replica.host}:ports`,
      title: `Move replica ${id} on ${replica.host} to ports ${replica.httpPort} and ${replica.httpsPort}`,
      host: viaReplica.host,
      during: [{ ...askMember(context, viaReplica, id), is: { ok: false } }],
      run: [
        ...waitForPeers(topology, facts, replica.host, ['dtr']),
        ...takeOutOfBalancers(topology, facts, replica.host),
        ...buildOpsBeforeReconfigure(context),
        buildReconfigureOp(context, buildReconfigureCommand(context.installer, replica, flags)),
        { await: [{ ...askPing(replica), is: { code: 200 } }], withinSeconds: 600 },
        ...buildReloadAndEnableOps(mixed, facts, replica.host),
      ],
      // Only the last port change checks the load balancer's final configuration, since earlier ones leave it
      // half updated.
      goal: [
        ...buildReplicaGoalChecks(context, replica),
        ...buildBackInBalancerChecks(topology, facts, replica.host, ['dtr']),
        ...(later.size === 0 ? buildBalancerReloadedChecks(mixed, facts) : []),
      ],
    })
  })
}

/** Returns the fields that all `reconfigure` steps share. */
export function reconfigureStepDefaults(
  context: DtrContext,
  needs: readonly StepId[],
): Omit<Step, 'id' | 'title' | 'run' | 'goal'> {
  return {
    kind: 'dtr.reconfigure',
    section: DTR_SECTION,
    host: context.donor.host,
    needs,
    requires: listInstallerPreconditions(context),
    // Replicas restart one at a time, so no downtime is expected if there are several.
    during: [],
    withinSeconds: 600,
    risk: 'interrupts',
    inDoubt: 'repeat',
    lane: BOOTSTRAPPER_LANE,
    takes: { p50Seconds: 90, p90Seconds: 900 },
  }
}

/** Waits until all members are healthy, then pulls the installer image. */
export function buildOpsBeforeReconfigure(context: DtrContext): readonly Op[] {
  return [
    { await: [buildClusterHealthyCheck(context, context.donor)], withinSeconds: 600 },
    buildPullInstallerImageOp(context),
  ]
}

/** Runs a command that restarts each replica in turn, while the load balancer routes clients to the others. */
export function buildRollingReconfigureOps(
  context: DtrContext,
  command: ReturnType<typeof buildReconfigureCommand>,
): readonly Op[] {
  const { topology, facts, dtr } = context
  const op = buildReconfigureOp(context, command)
  const steering = steerDtrTraffic(
    topology,
    facts,
    hostRestartedLast(context),
    reconfigureTimeoutSeconds(dtr.replicas.length) + 1200,
  )
  return [
    ...buildOpsBeforeReconfigure(context),
    ...steering.begin,
    op,
    buildWaitForHealthyReplicasOp(context),
    ...steering.end,
  ]
}

/**
 * Guesses the host that restarts last.
 * The order is undocumented, but the replica that the installer connects to probably goes first.
 */
export function hostRestartedLast({ dtr, donor }: Pick<DtrContext, 'dtr' | 'donor'>): HostName {
  return dtr.replicas.findLast(replica => replica.id !== donor.id)?.host ?? donor.host
}

const reconfigureTimeoutSeconds = (replicas: number): number => BOOTSTRAPPER_TIMEOUT_SECONDS + 600 * replicas

function buildReconfigureOp(context: DtrContext, command: ReturnType<typeof buildReconfigureCommand>): Op {
  return {
    exec: command,
    timeoutSeconds: reconfigureTimeoutSeconds(context.dtr.replicas.length),
    failsOn: FATAL_LINE,
  }
}

/** Waits until every replica responds and the cluster is healthy. */
export function buildWaitForHealthyReplicasOp(context: DtrContext): Op {
  const { dtr, donor } = context
  const buildPingCheck = (candidate: ReplicaSpec) => ({
    ...askPing(candidate),
    is: { code: 200, healthy: true },
  })
  return {
    await: [...dtr.replicas.map(buildPingCheck), buildClusterHealthyCheck(context, donor)],
    withinSeconds: 1200,
  }
}
