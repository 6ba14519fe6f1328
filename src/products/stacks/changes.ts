// Changes that runbook makes to a stack's service specs without `docker stack deploy`, such as undoing a release.
// A plan stores only a description of the change. Just before the command runs, a query reads the current specs and applies the
// change to them. So a spec never appears in a plan, in a run's log or in a command line.
import { scriptCommand } from '../../os/scriptCall.ts'
import { type Fact, factQuery } from '../../plan/fact.ts'
import type { Command, FactRef, Op, Value } from '../../plan/step.ts'
import { changeReplicas } from './comparable.ts'
import { PIN, type ServiceSpec } from './compose/spec.ts'
import { stackScriptOp } from './deployOps.ts'
import type { Task } from './judge.ts'
import { withPinToSameNodeAs } from './pin.ts'
import { type ApiConfig, splitSavedSpecs, unzipConfigData } from './releases.ts'
import { COMMAND_SERVICE, END_OF_SAVED, specsScript, withRetryOnVersionConflict } from './scripts.ts'
import {
  applyPatch,
  formatSpec,
  increment,
  parseExactly,
  requestSpec,
  type StoredService,
  toLines,
} from './specPatch.ts'
import { tasksFact } from './tasks.ts'

export type StackChange = {
  readonly change: keyof typeof CHANGES
  /**
   * Where the specs to restore are saved: `note` is the path of an undo record, and `release` is the number
   * of an earlier release.
   */
  readonly note?: string
  readonly release?: string
  /** The services to change. Not needed for changes that select services by the state of their tasks. */
  readonly names?: readonly string[]
  readonly removed?: readonly string[]
  /** The services whose replica count is managed by an autoscaler, and must therefore stay as it is. */
  readonly scaled?: readonly string[]
}

interface CurrentStack {
  readonly services: ReadonlyMap<string, StoredService>
  /** Finds a healthy task from before a failed update. Returns undefined if the service does not need to be reverted. */
  readonly findHealthyTaskFromBeforeUpdate: (service: string) => Task | undefined
  readonly saved: readonly ServiceSpec[]
  readonly isReady: (name: string) => boolean
  /** Returns a list of services from the tasks query as a map. For example, `web=abc db` has the keys web and db. */
  readonly list: (member: 'reverts' | 'busy' | 'jams' | 'crowded' | 'revivals') => Map<string, string>
}

/**
 * Runbook sometimes overrides a service's `UpdateConfig` for a single update. This label remembers the original settings
 * (`start-first`, `rollback`), so that they can be restored afterwards.
 */
const SETTINGS_TO_RESTORE_LABEL = 'runbook.suspended'

function withOriginalUpdateConfig(spec: ServiceSpec): ServiceSpec {
  const suspendedSettings = spec.Labels?.[SETTINGS_TO_RESTORE_LABEL]?.split(' ')
  if (!suspendedSettings) return spec
  const UpdateConfig = {
    ...(suspendedSettings.includes('start-first') && { Order: 'start-first' }),
    ...(suspendedSettings.includes('rollback') && { FailureAction: 'rollback' }),
  }
  return applyPatch(spec, { UpdateConfig, Labels: { [SETTINGS_TO_RESTORE_LABEL]: null } })
}

/**
 * Temporarily overrides a service's `UpdateConfig` for an update that replaces a broken release:
 * - Automatic rollback is turned off, because a rollback would bring the broken release back.
 * - The order becomes stop-first, which needs no spare capacity and cannot leave an extra task running.
 */
function withSafeUpdateConfig(spec: ServiceSpec, mustStopFirst = true): ServiceSpec {
  const original = withOriginalUpdateConfig(spec)
  const suspendsStartFirst = mustStopFirst && original.UpdateConfig?.Order === 'start-first'
  const suspendsRollback = original.UpdateConfig?.FailureAction === 'rollback'
  if (!suspendsStartFirst && !suspendsRollback) return original
  const suspended = [suspendsStartFirst && 'start-first', suspendsRollback && 'rollback'].filter(Boolean)
  const UpdateConfig = {
    ...(suspendsStartFirst && { Order: 'stop-first' }),
    ...(suspendsRollback && { FailureAction: 'pause' }),
  }
  return applyPatch(original, { UpdateConfig, Labels: { [SETTINGS_TO_RESTORE_LABEL]: suspended.join(' ') } })
}

/** Returns the spec to which a failed update is reverted, taken from a healthy task. Undefined if no revert is needed. */
function findLastHealthySpec({ Spec, PreviousSpec = Spec }: StoredService, stack: CurrentStack) {
  const healthyTask = stack.findHealthyTaskFromBeforeUpdate(Spec.Name)
  if (!healthyTask) return undefined
  const specThatTaskStillRuns = { ...PreviousSpec, TaskTemplate: healthyTask.Spec }
  return withPinToSameNodeAs(Spec, specThatTaskStillRuns)
}

function withLivePinAndScale(live: StoredService, saved: ServiceSpec, change: StackChange): ServiceSpec {
  const isAutoscaled = change.scaled?.includes(live.Spec.Name)
  const replicas = isAutoscaled ? live.Spec.Mode.Replicated?.Replicas : undefined
  return withPinToSameNodeAs(live.Spec, changeReplicas(saved, replicas))
}

/**
 * Returns the script lines that wait for the updated services. An earlier, aborted attempt may have updated some services
 * already. Those are recognized by their overridden `UpdateConfig`, and are awaited too.
 */
function requestWaitForUpdates({ services }: CurrentStack, updated: readonly string[]): readonly string[] {
  if (updated.length === 0) return []
  const mayStillBeUpdating = ({ Spec }: StoredService) => Spec.Labels?.[SETTINGS_TO_RESTORE_LABEL]
  const toScriptInstruction = (serviceName: string): string => `await ${serviceName}`
  return [...services]
    .filter(([name, service]) => updated.includes(name) || mayStillBeUpdating(service))
    .map(([name]) => toScriptInstruction(name))
}

const formatWithoutUpdateConfig = (spec: ServiceSpec): string =>
  formatSpec(applyPatch(withOriginalUpdateConfig(spec), { UpdateConfig: null }))

const mapServices = (
  { services }: CurrentStack,
  toLine: (live: StoredService) => string | readonly string[],
) => [...services.values()].flatMap(toLine)

/**
 * True for the temporary service that runs a `beforeRelease` command. Its spec must not be saved, because restoring that spec
 * would run the command again.
 */
const isCommandService = ({ Spec }: StoredService): boolean => Spec.Name.endsWith(`_${COMMAND_SERVICE}`)

const CHANGES = {
  /**
   * Returns the specs of the last working release, which are saved so that the new release can be undone.
   * Services that the new release has created (`removed`) are left out.
   */
  note: (now: CurrentStack, { removed = [] }: StackChange) =>
    mapServices(now, live => {
      if (isCommandService(live) || removed.includes(live.Spec.Name)) return []
      const spec = withOriginalUpdateConfig(findLastHealthySpec(live, now) ?? live.Spec)
      return `${spec.Name} ${formatSpec(spec)}`
    }),

  finish: (now: CurrentStack) =>
    mapServices(now, live => (isCommandService(live) ? [] : formatSpec(withOriginalUpdateConfig(live.Spec)))),

  /**
   * Reverts a half-finished, failed update before the next deployment.
   * A swarm updates tasks in any order, so a second broken release could take down the tasks that are still healthy.
   * The deployment continues even if the reverted service stays unhealthy, because the new release may be the fix.
   */
  revert: (now: CurrentStack) => [
    ...mapServices(now, live => {
      const spec = findLastHealthySpec(live, now)
      if (!spec) return []
      return [
        requestSpec(live, withSafeUpdateConfig(spec)),
        `say Returning ${spec.Name} to the release that last ran`,
      ]
    }),
    ...[...now.list('busy').keys()].map(name => `say Waiting for the swarm to finish its update of ${name}`),
    ...requestWaitForUpdates(now, [...now.list('reverts').keys(), ...now.list('busy').keys()]),
  ],

  /**
   * Finishes a stuck update by updating the service again, which makes the swarm stop the extra tasks.
   * If a task is pending, `ForceUpdate` replaces all tasks.
   * The swarm would never schedule the pending task once its service has changed (see swarmkit's `noSuitableNode`).
   */
  unjam: (now: CurrentStack) => [
    ...mapServices(now, live => {
      const { Name, TaskTemplate } = live.Spec
      const jam = now.list('jams').get(Name)
      if (jam === undefined) return []
      const patch =
        jam === 'pending' ? { TaskTemplate: { ForceUpdate: increment(TaskTemplate.ForceUpdate) } } : {}
      return [
        requestSpec(live, withSafeUpdateConfig(applyPatch(live.Spec, patch))),
        `say Finishing the update of ${Name} with stop-first, because the update is stuck`,
      ]
    }),
    ...requestWaitForUpdates(now, [...now.list('jams').keys()]),
  ],

  /**
   * Restores the `UpdateConfig` that runbook has overridden. It skips two kinds of service:
   * - An unhealthy service whose update is paused. Any change would resume the update and stop another task.
   * - A service that the swarm has rolled back. Any change would erase the rollback status.
   */
  'own-config': (now: CurrentStack) =>
    mapServices(now, live => {
      const [own, state = ''] = [withOriginalUpdateConfig(live.Spec), live.UpdateStatus?.State]
      const mustStay = state.startsWith('rollback') || (state === 'paused' && !now.isReady(own.Name))
      return own === live.Spec || mustStay ? [] : requestSpec(live, own)
    }),

  revive: (now: CurrentStack, { names = [...now.list('revivals').keys()] }: StackChange) =>
    mapServices(now, live => (names.includes(live.Spec.Name) ? requestSpec(live, live.Spec) : [])),

  /**
   * Returns the stack to an earlier release. Services are removed first, which frees their ports. Each service keeps its current
   * `ForceUpdate` counter, because a different value would restart the tasks even if nothing else has changed.
   */
  return: ({ services, saved }: CurrentStack, change: StackChange) => [
    ...(change.removed ?? []).flatMap(name => (services.has(name) ? `remove ${name}` : [])),
    ...saved
      .filter(({ Name }) => change.names?.includes(Name))
      .map(spec => {
        const live = services.get(spec.Name)
        if (!live) return requestSpec(live, spec)
        const TaskTemplate = { ForceUpdate: live.Spec.TaskTemplate.ForceUpdate ?? null }
        return requestSpec(live, applyPatch(withLivePinAndScale(live, spec, change), { TaskTemplate }))
      }),
  ],

  /**
   * Restores the specs that were saved before a release. If none were saved, `undoScript` removes the whole stack.
   * A paused update to the saved spec is left alone, because resuming it would stop another task.
   */
  undo: ({ services, saved, list }: CurrentStack, change: StackChange) => [
    ...[...services.keys()].flatMap(name =>
      saved.length === 0 || saved.some(({ Name }) => Name === name) ? [] : `remove ${name}`,
    ),
    ...saved.flatMap(earlier => {
      const live = services.get(earlier.Name)
      const spec = live ? withLivePinAndScale(live, earlier, change) : earlier
      const isPaused = live?.UpdateStatus?.State === 'paused'
      if (isPaused && formatWithoutUpdateConfig(live.Spec) === formatWithoutUpdateConfig(spec)) return []
      return requestSpec(live, withSafeUpdateConfig(spec, list('crowded').has(spec.Name)))
    }),
  ],
}

/**
 * Earlier versions of runbook added a node constraint to a saved spec by appending a second `TaskTemplate` key to the JSON. They
 * relied on Go's JSON decoder, which merges duplicate keys.
 */
const PIN_APPENDED_BY_OLD_VERSIONS = new RegExp(
  `,("TaskTemplate":\\{"Placement":\\{"Constraints":\\["${PIN}[^"]*"\\]\\}\\})\\}$`,
)

function parseSavedSpec(line: string): ServiceSpec {
  const [, placementJson = ''] = PIN_APPENDED_BY_OLD_VERSIONS.exec(line) ?? []
  const lineWithoutPlacement = line.replace(PIN_APPENDED_BY_OLD_VERSIONS, '}')
  const spec = parseExactly(lineWithoutPlacement) as ServiceSpec
  const placementPatch = JSON.parse(`{${placementJson}}`) as object
  return applyPatch(spec, placementPatch)
}

export const stackRequestsFact: Fact<{ readonly lines: string }> = {
  name: 'stack.requests',
  about:
    "The requests that a script sends to change a stack's services, built from their current specs. Takes the args of `stack.tasks` and {change, note, release, names, removed, scaled}. Returns null if the host is not a manager, or {lines}. The result is read just before the script runs, and never stored.",
  scope: 'cluster',
  volatile: true,
  probe(args) {
    const { note = '', release = '' } = args as StackChange
    const tasksArgs = tasksFact.probe(args).argv.slice(4)
    return scriptCommand(specsScript, 'runbook-stack-specs', [...tasksArgs, note, release])
  },
  parse(exit, args, _masked, report) {
    const change = args as StackChange & { readonly stack: string }
    const lines = exit.stdout.split('\n')
    const end = lines.indexOf(END_OF_SAVED)
    const verdict = tasksFact.parse({ ...exit, stdout: lines.slice(end + 1).join('\n') }, args)
    if (!verdict) return verdict
    const [services, tasks] = lines.slice(end + 1, end + 3).map(parseExactly) as [StoredService[], Task[]]
    const savedText = lines.slice(0, end).join('\n')
    const saved = change.release ? unzipConfigData(JSON.parse(savedText) as ApiConfig) : savedText
    const savedIn = change.release ? `release ${change.release}` : `the undo record ${change.note ?? ''}`
    const splitWord = (word: string) => [...word.split('='), ''].slice(0, 2) as [string, string]
    const now: CurrentStack = {
      services: new Map(services.map(service => [service.Spec.Name, service])),
      findHealthyTaskFromBeforeUpdate(service) {
        const taskId = now.list('reverts').get(service)
        return tasks.find(({ ID }) => ID === taskId)
      },
      saved: splitSavedSpecs(saved, savedIn, report).map(parseSavedSpec),
      isReady: name => verdict.services[name.replace(`${change.stack}_`, '')]?.ready === true,
      list: member => new Map(verdict[member]?.match(/\S+/g)?.map(splitWord)),
    }
    return toLines(CHANGES[change.change](now, change))
  },
}

interface ScriptCall extends Pick<Command, 'env'> {
  readonly script: string
  readonly name?: string
  readonly args?: readonly Value[]
}

/**
 * Builds the operation that runs a script, with the service updates for `request` on its standard input.
 * @param tasksQuery selects the services whose health is taken into account
 */
export function buildStackUpdateOp(tasksQuery: FactRef, request: StackChange, call: ScriptCall): Op {
  const { script, name = request.change, args = [], ...input } = call
  const queryArgs = { ...(tasksQuery.args as object), ...request }
  const requestsFromLiveSpecs = factQuery(stackRequestsFact, tasksQuery.host, queryArgs)
  const stdin = { fact: requestsFromLiveSpecs, pick: 'lines' }
  return withRetryOnVersionConflict(stackScriptOp(script, name, args, { ...input, stdin }))
}
