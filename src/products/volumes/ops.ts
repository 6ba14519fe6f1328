// Steps that backup and restore have in common: saving which node has a volume, and temporarily stopping the
// services that use it.
import { scriptCommand } from '../../os/scriptCall.ts'
import { NO_UNDO, stepDefaults } from '../../os/steps.ts'
import { factQuery } from '../../plan/fact.ts'
import type { Check, Command, HostName, Op, Step, Value } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { Texts } from '../stacks/compose/spec.ts'
import { mayFinish } from '../stacks/judge.ts'
import { withRetryOnVersionConflict } from '../stacks/scripts.ts'
import { tasksFact, tasksQuery } from '../stacks/tasks.ts'
import { computeServiceUpdatesAtRunTime, type ServiceChange } from './changes.ts'
import type { Volume, VolumeUser } from './declared.ts'
import { heldQuery } from './facts.ts'
import { changeScript, RESTART_LABEL, recordScript, rehomeScript, reportStartScript } from './scripts.ts'

export function volumeScriptOp(
  on: HostName,
  script: string,
  name: string,
  args: readonly Value[],
  { timeoutSeconds = 300, ...input }: Omit<Command, 'argv'> & { readonly timeoutSeconds?: number } = {},
): Op {
  return { exec: { ...scriptCommand(script, `runbook-volume-${name}`, args), ...input }, on, timeoutSeconds }
}

/** True if the op replaces a volume's data with restored data. A restore step that keeps a newer copy has no such op. */
export const isSwapOp = (op: Op): boolean => 'exec' in op && op.exec.argv.includes('runbook-volume-swap')

export function buildRecordOp(manager: HostName, lines: Value): Op {
  return volumeScriptOp(manager, recordScript, 'record', [], { stdin: lines })
}

/** A service to stop, and the host on which it will be restarted. */
export type ServiceToStop = VolumeUser & { readonly host: HostName }

/** Lists the services to stop because they use these volumes. Jobs are skipped, since restarting a job would run it again. */
export function listServicesToStop(
  volumes: readonly { readonly volume: Volume; readonly host: HostName }[],
): readonly ServiceToStop[] {
  const services = volumes.flatMap(({ volume, host }) => volume.users.map(user => ({ ...user, host })))
  const longRunning = services.filter(({ spec }) => !mayFinish(spec))
  const uniqueByName = new Map(longRunning.map(service => [service.spec.Name, service]))
  return [...uniqueByName.values()]
}

/**
 * Returns the label that marks a service as stopped by runbook. It is used for services that a restore creates with 0 replicas.
 */
export function buildHeldLabel({ spec, host }: ServiceToStop): Texts {
  return { [RESTART_LABEL]: `${spec.Mode.Replicated?.Replicas ?? 1} ${host}` }
}

export function buildServiceChangeOp(
  manager: HostName,
  changes: readonly ServiceChange[],
  { script, name, ...options }: Pick<Command, 'env'> & { readonly script: string; readonly name: string },
): Op {
  const serviceNames = changes.map(({ service }) => service)
  const stdin = computeServiceUpdatesAtRunTime(manager, changes)
  const sendUpdates = volumeScriptOp(manager, script, name, serviceNames, { stdin, ...options })
  return withRetryOnVersionConflict(sendUpdates)
}

const toStopChange = ({ stack, spec, host }: ServiceToStop) =>
  ({ change: 'hold', stack: stack.name, service: spec.Name, host }) as const

export function buildStopServicesOp(manager: HostName, services: readonly ServiceToStop[]): Op {
  return buildServiceChangeOp(manager, services.map(toStopChange), { script: changeScript, name: 'hold' })
}

/**
 * Saves that a volume has moved to another host, and makes its stopped services restart on that host. The services' placement
 * constraints are reset to those in the Compose files.
 */
export function buildRetargetServicesOp(
  manager: HostName,
  servicesWithNewHost: readonly ServiceToStop[],
  volumeHostRecord: Value,
): Op {
  const restartOnNewHost = servicesWithNewHost.map(service => {
    const constraintsInComposeFiles = service.spec.TaskTemplate.Placement?.Constraints ?? []
    return { ...toStopChange(service), constraints: constraintsInComposeFiles }
  })
  const saveRecordInSwarm = { script: rehomeScript, name: 'rehome', env: { RECORD: volumeHostRecord } }
  return buildServiceChangeOp(manager, restartOnNewHost, saveRecordInSwarm)
}

export function listReadyChecks(manager: HostName, services: readonly VolumeUser[]): readonly Check[] {
  return [...Map.groupBy(services, ({ stack }) => stack.name)].map(([stack, own]) => {
    const keys = own.map(({ key }) => key)
    return { ...tasksQuery(stack, manager, keys), is: { ready: true } }
  })
}

/** Waits until the services are running or a service has failed. On failure, reports the task's error and its last log lines. */
function buildStartWaitOps(manager: HostName, services: readonly VolumeUser[]): readonly Op[] {
  const withinSeconds = Math.max(...services.map(({ stack }) => stack.timeoutSeconds))
  return [...Map.groupBy(services, ({ stack }) => stack.name)].flatMap(([stack, own]) => {
    const keys = own.map(({ key }) => key)
    const query = factQuery(tasksFact, manager, { stack, services: keys, isRestart: true })
    const stdin = { join: [{ fact: query, pick: 'failure' }, '\n'] }
    const failWithLogsOnError = volumeScriptOp(manager, reportStartScript, 'report', [], { stdin })
    return [{ await: [{ ...query, is: { settled: true } }], withinSeconds }, failWithLogsOnError]
  })
}

interface Pause {
  readonly manager: HostName
  readonly section: string
  /**
   * A name that goes into the ids of the stop and start steps, to keep the ids unique when a plan stops services more than once.
   */
  readonly name: string
  readonly services: readonly ServiceToStop[]
  readonly steps: readonly Step[]
  /** If set, the steps form a cleanup group with this name, so that the services are restarted even if a step fails. */
  readonly group: string | undefined
  /**
   * Returns the first step at which it is safe to restart the service, because its data is complete.
   * From that step on, a failure still restarts the service. Not used if `group` is set.
   */
  readonly findSafeStep?: (service: ServiceToStop, stop: Step) => Step | undefined
}

/** Wraps `pause.steps` in a step that stops the given services and a step that starts them again. */
export function pauseServices(topology: Topology, pause: Pause): readonly Step[] {
  const { manager, section, name, services, steps, group } = pause
  if (services.length === 0) return steps
  const names = services.map(({ spec }) => spec.Name)
  const query = heldQuery(topology, manager, names)
  const common = {
    ...stepDefaults,
    section,
    host: manager,
    needs: [],
    takes: { p50Seconds: 10, p90Seconds: 60 },
  }
  const afterwards = [{ ...query, is: { isReleased: false } }]
  const stopped = [{ ...query, is: { isStopped: true } }]
  const stop: Step = {
    ...common,
    id: `volume.stop@${manager}:${name}`,
    kind: 'volume.stop',
    title: `Stop ${names.join(', ')}`,
    run: [buildStopServicesOp(manager, services), { await: stopped, withinSeconds: 600 }],
    goal: stopped,
    afterwards,
    onlyFor: steps.flatMap(({ goal }) => goal),
    withinSeconds: 10,
    risk: 'interrupts',
    undo: NO_UNDO,
  }
  const buildOp = (change: 'start' | 'release', chosen = services): Op =>
    buildServiceChangeOp(
      manager,
      chosen.map(({ stack, spec }) => ({ change, stack: stack.name, service: spec.Name })),
      { script: changeScript, name: change },
    )
  const start: Step = {
    ...common,
    id: `volume.start@${manager}:${name}`,
    kind: 'volume.start',
    title: `Start ${names.join(', ')}`,
    run: [buildOp('start'), ...buildStartWaitOps(manager, services), buildOp('release')],
    goal: [{ ...query, is: { isReleased: true } }],
    withinSeconds: 10,
    ...(group === undefined ? { undo: NO_UNDO } : { cleanup: { group, part: 'always' } }),
  }
  // A service that is not deployed yet counts as stopped. A later step creates it in the stopped state.
  const body = steps.length === 0 ? [] : [stop, ...steps.map(step => ({ ...step, afterwards }))]
  if (group !== undefined) return [...body.map(step => ({ ...step, within: [group] })), start]
  // These steps restart individual services after a failure. They do not wait for a service to become healthy, because it may
  // depend on another service that stays stopped.
  const rescues: Step[] = []
  const grouped = body.map(step => {
    const free = services.filter(service => pause.findSafeStep?.(service, stop)?.id === step.id)
    if (free.length === 0) return step
    const freeNames = free.map(({ spec }) => spec.Name)
    const rescueGroup = `${name} ${freeNames.join(', ')}`
    rescues.push({
      ...common,
      id: `${start.id}:${freeNames[0]}`,
      kind: 'volume.start',
      title: `Start ${freeNames.join(', ')} without the other services`,
      run: [buildOp('start', free), buildOp('release', free)],
      goal: [{ ...heldQuery(topology, manager, freeNames), is: { isReleased: true } }],
      withinSeconds: 10,
      cleanup: { group: rescueGroup, part: 'rescue' },
    })
    return { ...step, within: [rescueGroup] }
  })
  return [...grouped, ...rescues, start]
}
