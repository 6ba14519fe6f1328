import type { Check, HostName, Op, Step, StepId, Value } from '../../../plan/step.ts'
import type { ReplicaSpec, Topology } from '../../../playbook/topology.ts'
import { FATAL_LINE } from '../../docker/api.ts'
import { isBackInService, waitForPeers } from '../../docker/inService.ts'
import { steer } from '../../loadBalancer/steer.ts'
import { renew, renewed, takeOut } from '../../loadBalancer/bracket.ts'
import { certificateFlags, reconfigureCommand, RUN_LIMIT_SECONDS } from '../commands.ts'
import { clientName, mayMigrate } from '../changes.ts'
import { askMember, askPing, askSettings, clusterIsWhole } from '../questions.ts'
import { type Making, replicaGoal, upgraded } from './converge.ts'
import { migrate, remount } from './migrate.ts'
import { haveImage, lane, readyForBootstrapper, section } from './ready.ts'

type Make = (needs: readonly StepId[]) => Step

/** Plans the changes of host name, certificate, storage and mount options. These steps run after any upgrade. */
export function reconfigure(context: Making): readonly Make[] {
  const { intent } = context
  const upgradedContext = upgraded(context)
  return [
    ...(intent.changesHostName || intent.changesCertificate ? [front(upgradedContext)] : []),
    ...(intent.migrationOrder === 'last' ? [migrate(upgradedContext)] : []),
    ...(intent.changesMountOptions &&
    mayMigrate(upgradedContext.dtr.version, upgradedContext.topology.storage)
      ? remount(upgradedContext)
      : []),
  ]
}

/** Changes the external host name and the certificate in one run, because the two must match. */
function front(context: Making): Make {
  const { donor, dtr } = context
  const { certificates } = dtr
  const name = clientName(dtr.externalUrl)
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
    ...common(context, needs),
    id: `dtr.reconfigure@${donor.host}:front`,
    title: `Make the registry known to clients as ${name}${certificate === undefined ? '' : ", with the playbook's certificate"}`,
    run: inTurn(context, reconfigureCommand(context.run, donor, flags, certificates?.key)),
    goal,
    ...(context.intent.areSettingsUnreadable ? { mayFollow: { checks: goal, hosts } } : {}),
  })
}

/** Plans port changes one replica at a time: drain in the load balancer, reconfigure, enable again. */
export function ports(context: Making): readonly Make[] {
  const { topology, facts, intent, dtr } = context
  return intent.moved.map(({ id }, i): Make => {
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
      ...common(context, needs),
      id: `dtr.reconfigure@${replica.host}:ports`,
      title: `Move replica ${id} on ${replica.host} to ports ${replica.httpPort} and ${replica.httpsPort}`,
      host: through.host,
      during: [{ ...askMember(context, through, id), is: { ok: false } }],
      run: [
        ...waitForPeers(topology, facts, replica.host, ['dtr']),
        ...takeOut(topology, facts, replica.host),
        ...before(context),
        exec(context, reconfigureCommand(context.run, replica, flags)),
        { await: [{ ...askPing(replica), is: { code: 200 } }], withinSeconds: 600 },
        ...renew(mixed, facts, replica.host),
      ],
      // Only the last step can promise the load balancer's final configuration.
      goal: [
        ...replicaGoal(context, replica),
        ...isBackInService(topology, facts, replica.host, ['dtr']),
        ...(later.size === 0 ? renewed(mixed, facts) : []),
      ],
    })
  })
}

/** Returns the fields that all `reconfigure` steps share. */
export function common(
  context: Making,
  needs: readonly StepId[],
): Omit<Step, 'id' | 'title' | 'run' | 'goal'> {
  return {
    kind: 'dtr.reconfigure',
    section,
    host: context.donor.host,
    needs,
    requires: readyForBootstrapper(context),
    // Replicas restart one at a time, so no downtime is expected if there are several.
    during: [],
    withinSeconds: 600,
    risk: 'interrupts',
    inDoubt: 'repeat',
    lane,
    takes: { p50Seconds: 90, p90Seconds: 900 },
  }
}

/** Waits until all members are healthy, then pulls the installer image. */
export function before(context: Making): readonly Op[] {
  return [{ await: [clusterIsWhole(context, context.donor)], withinSeconds: 600 }, haveImage(context)]
}

/** Runs a command that restarts each replica in turn, while the load balancer routes clients to the others. */
export function inTurn(context: Making, command: ReturnType<typeof reconfigureCommand>): readonly Op[] {
  const { topology, facts, dtr } = context
  const op = exec(context, command)
  const steering = steer(topology, facts, lastToCome(context), limitSeconds(dtr.replicas.length) + 1200)
  return [...before(context), ...steering.begin, op, after(context), ...steering.end]
}

/** Guesses the host that restarts last. The order is undocumented, but the donor probably goes first. */
export function lastToCome({ dtr, donor }: Pick<Making, 'dtr' | 'donor'>): HostName {
  return dtr.replicas.findLast(replica => replica.id !== donor.id)?.host ?? donor.host
}

const limitSeconds = (replicas: number): number => RUN_LIMIT_SECONDS + 600 * replicas

function exec(context: Making, command: ReturnType<typeof reconfigureCommand>): Op {
  return {
    exec: command,
    timeoutSeconds: limitSeconds(context.dtr.replicas.length),
    failsOn: FATAL_LINE,
  }
}

/** Waits until every replica responds and the cluster is healthy. */
export function after(context: Making): Op {
  const { dtr, donor } = context
  const answers = (candidate: ReplicaSpec) => ({ ...askPing(candidate), is: { code: 200, healthy: true } })
  return { await: [...dtr.replicas.map(answers), clusterIsWhole(context, donor)], withinSeconds: 1200 }
}
