import type { Check, HostName, Op, Step, StepId, Value } from '../../../plan/step.ts'
import type { ReplicaSpec, Topology } from '../../../playbook/topology.ts'
import { FATAL_LINE } from '../../docker/api.ts'
import { backInServiceChecks, waitForPeers } from '../../docker/inService.ts'
import { steerDtrTraffic } from '../../loadBalancer/steering.ts'
import { reloadAndEnableOps, reloadedChecks, takeOutOfBalancers } from '../../loadBalancer/drain.ts'
import { certificateFlags, reconfigureCommand, BOOTSTRAPPER_TIMEOUT_SECONDS } from '../commands.ts'
import { externalHostName, canMigrateStorage } from '../changes.ts'
import { askMember, askPing, askSettings, clusterHealthyCheck } from '../questions.ts'
import { type DtrContext, replicaGoal, withTargetVersion } from './converge.ts'
import { migrateStorageStep, planRemounts } from './migrate.ts'
import {
  pullImageIfMissing,
  BOOTSTRAPPER_LANE,
  bootstrapperPreconditions,
  DTR_SECTION,
} from './preconditions.ts'

type StepFactory = (needs: readonly StepId[]) => Step

/** Plans the changes of host name, certificate, storage and mount options. These steps run after any upgrade. */
export function planReconfiguration(context: DtrContext): readonly StepFactory[] {
  const { intent } = context
  const upgradedContext = withTargetVersion(context)
  return [
    ...(intent.changesHostName || intent.changesCertificate
      ? [setNameAndCertificateStep(upgradedContext)]
      : []),
    ...(intent.migrationOrder === 'last' ? [migrateStorageStep(upgradedContext)] : []),
    ...(intent.changesMountOptions &&
    canMigrateStorage(upgradedContext.dtr.version, upgradedContext.topology.storage)
      ? planRemounts(upgradedContext)
      : []),
  ]
}

/** Changes the external host name and the certificate in one run, because the two must match. */
function setNameAndCertificateStep(context: DtrContext): StepFactory {
  const { donor, dtr } = context
  const { certificates } = dtr
  const name = externalHostName(dtr.externalUrl)
  const flags: readonly Value[] = ['--dtr-external-url', dtr.externalUrl, ...certificateFlags(dtr)]
  const certificate = context.intent.changesCertificate && certificates ? certificates.cert.sha256 : undefined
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
    run: rollingReconfigureOps(context, reconfigureCommand(context.run, donor, flags, certificates?.key)),
    goal,
    ...(context.intent.areSettingsUnreadable ? { mayFollow: { checks: goal, hosts } } : {}),
  })
}

/** Plans port changes one replica at a time: drain in the load balancer, reconfigure, enable again. */
export function planPortChanges(context: DtrContext): readonly StepFactory[] {
  const { topology, facts, intent, dtr } = context
  return intent.moved.map(({ id }, i): StepFactory => {
    const replica = dtr.replicas.find(replica => replica.id === id)
    if (!replica) throw new Error(`replica ${id} is not planned`)
    const through =
      dtr.replicas.find(replica => !intent.moved.some(moved => moved.id === replica.id)) ?? context.donor
    // The load balancer keeps the old ports for replicas that have not moved yet.
    const later = new Map(intent.moved.slice(i + 1).map(replica => [replica.id, replica]))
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
      host: through.host,
      during: [{ ...askMember(context, through, id), is: { ok: false } }],
      run: [
        ...waitForPeers(topology, facts, replica.host, ['dtr']),
        ...takeOutOfBalancers(topology, facts, replica.host),
        ...prepareReconfigure(context),
        execReconfigure(context, reconfigureCommand(context.run, replica, flags)),
        { await: [{ ...askPing(replica), is: { code: 200 } }], withinSeconds: 600 },
        ...reloadAndEnableOps(mixed, facts, replica.host),
      ],
      // Only the last step can promise the load balancer's final configuration.
      goal: [
        ...replicaGoal(context, replica),
        ...backInServiceChecks(topology, facts, replica.host, ['dtr']),
        ...(later.size === 0 ? reloadedChecks(mixed, facts) : []),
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
    requires: bootstrapperPreconditions(context),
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
export function prepareReconfigure(context: DtrContext): readonly Op[] {
  return [
    { await: [clusterHealthyCheck(context, context.donor)], withinSeconds: 600 },
    pullImageIfMissing(context),
  ]
}

/** Runs a command that restarts each replica in turn, while the load balancer routes clients to the others. */
export function rollingReconfigureOps(
  context: DtrContext,
  command: ReturnType<typeof reconfigureCommand>,
): readonly Op[] {
  const { topology, facts, dtr } = context
  const op = execReconfigure(context, command)
  const steering = steerDtrTraffic(
    topology,
    facts,
    hostRestartedLast(context),
    reconfigureTimeoutSeconds(dtr.replicas.length) + 1200,
  )
  return [
    ...prepareReconfigure(context),
    ...steering.begin,
    op,
    awaitAllReplicasHealthy(context),
    ...steering.end,
  ]
}

/** Guesses the host that restarts last. The order is undocumented, but the donor probably goes first. */
export function hostRestartedLast({ dtr, donor }: Pick<DtrContext, 'dtr' | 'donor'>): HostName {
  return dtr.replicas.findLast(replica => replica.id !== donor.id)?.host ?? donor.host
}

const reconfigureTimeoutSeconds = (replicas: number): number => BOOTSTRAPPER_TIMEOUT_SECONDS + 600 * replicas

function execReconfigure(context: DtrContext, command: ReturnType<typeof reconfigureCommand>): Op {
  return {
    exec: command,
    timeoutSeconds: reconfigureTimeoutSeconds(context.dtr.replicas.length),
    failsOn: FATAL_LINE,
  }
}

/** Waits until every replica responds and the cluster is healthy. */
export function awaitAllReplicasHealthy(context: DtrContext): Op {
  const { dtr, donor } = context
  const answers = (candidate: ReplicaSpec) => ({ ...askPing(candidate), is: { code: 200, healthy: true } })
  return { await: [...dtr.replicas.map(answers), clusterHealthyCheck(context, donor)], withinSeconds: 1200 }
}
