// Builds the steps that update a stack's services, either to the playbook's Compose files or to a stored release in a rollback.
import { digest } from '../../../plan/canonical.ts'
import { getOwn, joinFirstNames, mapValues } from '../../../plan/collections.ts'
import { type Facts, isFact } from '../../../plan/fact.ts'
import type { Change, Check, HostName, Op, Step, Value } from '../../../plan/step.ts'
import type { StackSpec } from '../../../playbook/stacks.ts'
import { hasMessage } from '../../../products/dockerMessages.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { buildStackUpdateOp } from '../../../products/stacks/changes.ts'
import { type ComparableService, getImageWithDigest } from '../../../products/stacks/comparable.ts'
import { getTasksPerNode } from '../../../products/stacks/compose/placement.ts'
import { startsFirst } from '../../../products/stacks/judge.ts'
import { buildRecordNewReleaseOp, type ReleaseContent } from '../../../products/stacks/releases.ts'
import { finishScript, noteScript, reviveScript, sendScript } from '../../../products/stacks/scripts.ts'
import { buildReleaseCheck, tasksQuery } from '../../../products/stacks/tasks.ts'
import { buildCleanUpAfterUndoOp, buildRestoreSavedSpecsOp } from '../../../products/stacks/undoOps.ts'
import {
  buildReleaseWaitOps,
  buildFinishStuckUpdatesOps,
  buildWaitStep,
  stackStepDefaults,
} from '../../../products/stacks/wait.ts'
import { readConstraintsAndMounts } from '../../../products/volumes/facts.ts'
import { nameUndoRecord, undoableFact } from '../../../steps/kinds/undoRecord.ts'
import type { BeforeRelease } from './beforeRelease.ts'
import { describeLastGoodImages, describeUndo, describeUnfinishedRelease } from './notes.ts'
import { observeStacks, type ServiceObservation, type StackObservation } from './observation.ts'

export interface Rollout {
  readonly spec: StackSpec
  readonly manager: HostName
  readonly tasksQuery: StackObservation['queries']['tasks']
  readonly tasks: StackObservation['tasks']
  readonly releases: StackObservation['releases']
  /** The stack's services as they are deployed before this rollout. */
  readonly before: { readonly [name: string]: ComparableService }
  readonly services: readonly ServiceObservation[]
  readonly removed: readonly string[]
  /** The start of the step's title. The names of the changed services are appended to it. */
  readonly title: string
  /** The services for the title. */
  readonly changed: readonly string[]
  readonly notes: readonly string[]
  readonly requires: readonly Check[]
  /** Checks that pass once the services have the new specs. */
  readonly goal: readonly Check[]
  readonly isGoalMet: boolean
  readonly beforeRelease?: BeforeRelease | undefined
  /**
   * The release's `beforeRelease` commands, each as `SERVICE: COMMAND`.
   * For a rollback, these are the commands of the releases that are being rolled back.
   */
  readonly commands: readonly string[]
  readonly ops: readonly Op[]
  readonly values: Omit<ReleaseContent, 'images' | 'fingerprint'>
}

const MAX_NAMES_IN_TITLE = 3

export function identifySpecs(services: readonly ServiceObservation[]) {
  return Object.fromEntries(
    services.map(({ name, wanted }) => [
      name,
      { fingerprint: wanted.fingerprint, ...(wanted.digest && { digest: wanted.digest }) },
    ]),
  )
}

export const fingerprintSpecs = (services: readonly ServiceObservation[]): string =>
  digest(identifySpecs(services)).slice(0, 12)

/**
 * True if the update may move a service away from its volume, by adding a placement constraint.
 * This can happen even without an edit, because a restore changes a service's constraints but creates no new release.
 */
export function wouldMoveAwayFromItsVolume({ before, wanted }: ServiceObservation): boolean {
  if (!before) return false
  const [earlier, next] = [readConstraintsAndMounts(before.spec), readConstraintsAndMounts(wanted.spec)]
  const hasVolume = Object.keys(earlier.mounts).length > 0
  return hasVolume && next.constraints.some(one => !earlier.constraints.includes(one))
}

/** Lists the stacks that `runbook apply` would deploy again, because their files or variables were edited. */
export function listStacksNeedingNewRelease(topology: Topology, facts: Facts): readonly StackObservation[] {
  return observeStacks(topology, facts).filter(({ releases, present: currentRelease, live, services }) => {
    const hasDeployedServices = Object.keys(live?.services ?? {}).length > 0
    // After a failed release, the services also differ from the Compose files. That needs a rollback, not a new release.
    const hasLastReleaseFailed = releases?.[0]?.outcome === 'failed'
    if (!currentRelease || !hasDeployedServices || hasLastReleaseFailed) return false
    // A restored release can never start if its image no longer exists.
    // The playbook's version is then the only one that can run, so deploying it does not count as a new release.
    const hasEverComeUp = releases?.some(({ outcome }) => outcome === 'done')
    if (!hasEverComeUp && services.some(({ progress }) => hasMessage('noImage', progress?.error ?? '')))
      return false
    const areFilesAsReleased = currentRelease.fingerprint === fingerprintSpecs(services)
    if (areFilesAsReleased) return services.some(wouldMoveAwayFromItsVolume)
    return services.some(service => differsFromWhatWasDeployed(service, releases))
  })
}

function differsFromWhatWasDeployed(
  service: StackObservation['services'][number],
  releases: Rollout['releases'],
): boolean {
  const { name, image: wantedImage, difference: differenceFromRunningService } = service
  if (differenceFromRunningService) return differenceFromRunningService.changes.length > 0
  // A release made with `--only` stores just the images of the selected services, so search the earlier releases too.
  const lastDeployedImage = releases?.map(({ images }) => getOwn(images, name)).find(Boolean)
  return !lastDeployedImage?.startsWith(wantedImage)
}

export const nameDeployStep = ({ name }: StackSpec, manager: HostName): string =>
  `stack.deploy@${manager}:${name}`

export function listAutoscaledServices({ name, keep }: StackSpec): readonly string[] {
  return (keep?.replicas ?? []).map(service => `${name}_${service}`)
}

/**
 * Builds a step that deploys the services, and a step that waits for their tasks. The deploy step normally does the waiting
 * itself. The wait step is for services that an earlier run has deployed, since deploying again would resume a paused update.
 */
export function buildRolloutSteps(rollout: Rollout): readonly Step[] {
  const { spec, manager, tasksQuery: query, tasks, services, removed, notes, beforeRelease } = rollout
  const before = mapValues(rollout.before, service => service.fingerprint + service.digest)
  const undoRecord = nameUndoRecord('stack', spec.name, [before, identifySpecs(services)])
  const isDeploying = !rollout.isGoalMet || tasks?.mayRetry === true
  const lastDeployed = Object.keys(rollout.releases?.[0]?.images ?? {})
  const isUnfinished =
    tasks?.isUnfinished === true && lastDeployed.every(name => spec.selected?.includes(name) !== false)
  const followsBrokenRelease = isUnfinished || services.some(one => one.progress?.isStalled)
  const away = [...services.filter(({ difference }) => difference?.away).map(({ name }) => name), ...removed]
  const awayInUndo = [
    ...services
      .filter(({ undoDifference }) => !undoDifference || undoDifference.away)
      .map(({ name }) => name),
    ...(followsBrokenRelease ? ["the unfinished release's new or single-task services"] : []),
  ]
  const restartsInUndo =
    followsBrokenRelease || services.some(({ difference }) => difference && difference.restarts !== false)
  // If the previous release never started successfully, undoing this step goes back to the last good release instead.
  const skipsRelease = followsBrokenRelease && (!isDeploying || tasks?.ready === false)
  const undoNotes = [
    ...(skipsRelease
      ? describeLastGoodImages(services, rollout.releases ?? [])
      : services.flatMap(describeUndo)),
    ...(restartsInUndo ? ["fewer tasks are healthy while the release's tasks are replaced"] : []),
    ...services
      .filter(wouldMoveAwayFromItsVolume)
      .map(({ name }) => `${name}: gets its earlier placement, and may start on a node without its volume`),
  ]
  const images = Object.fromEntries(services.map(({ name, wanted }) => [name, getImageWithDigest(wanted)]))
  const args = [undoRecord, spec.name, { run: 'id' }] as const
  const note = { change: 'note', ...(beforeRelease && { removed: beforeRelease.startedFirst }) } as const
  const buildSaveUndoRecordOp = (UNREADY: Value) =>
    buildStackUpdateOp(query, note, { script: noteScript, args, env: { UNREADY } })
  // Look at all of the stack's services, because the previous release may have failed in a service that this release no longer
  // has.
  const releasedTasks = spec.selected ? query : tasksQuery(spec.name, manager)
  const saveUndoRecordOp = buildSaveUndoRecordOp({ fact: releasedTasks, pick: 'unready' })
  const fingerprint = fingerprintSpecs(services)
  const beginOp = buildRecordNewReleaseOp(spec.name, { images, fingerprint, ...rollout.values })
  const finishOps = [
    ...buildReleaseWaitOps(spec, query),
    buildStackUpdateOp(query, { change: 'finish' }, { script: finishScript, args }),
  ]
  const restoreUpdateConfigOp = buildStackUpdateOp(query, { change: 'own-config' }, { script: sendScript })
  const mayJam = services.some(({ wanted }) => startsFirst(wanted.spec) || getTasksPerNode(wanted.spec))
  const unjamOps = mayJam ? [...buildFinishStuckUpdatesOps(spec, query), restoreUpdateConfigOp] : []
  const finished = buildReleaseCheck(query, { ready: true, isUnfinished: false })
  const common = {
    requires: [{ ...query, is: {} }],
    undo: buildUndoOfRelease(rollout, undoRecord),
    ...(undoNotes.length > 0 && { undoNotes }),
    ...(Object.keys(before).length > 0 && { undoAdvised: true as const }),
    ...(awayInUndo.length > 0 && { undoInterrupts: [awayInUndo.join(', ')] }),
  }
  const notUndone = rollout.commands.map(command => `the command of ${spec.name}_${command}`)
  const amidOutage = rollout.goal
    .filter(({ fact }) => isFact(fact, 'stack.services'))
    .map(check => ({ ...check, is: { isAmidOutage: true } }))
  const saveEarlyOps = beforeRelease?.changedFirst.length ? [saveUndoRecordOp] : []
  const deployStep: Step = {
    ...stackStepDefaults,
    ...common,
    id: nameDeployStep(spec, manager),
    kind: 'stack.deploy',
    title: `${rollout.title}${listInTitle([...rollout.changed, ...removed])}`,
    ...(notes.length > 0 && { notes }),
    ...(notUndone.length > 0 && { notUndone }),
    host: manager,
    requires: [...common.requires, ...rollout.requires],
    run: [
      // Save the new rollback data after the `beforeRelease` commands, because the previous release runs until they succeed.
      // It is saved earlier only if a database service has to be updated first.
      ...(beforeRelease
        ? [...beforeRelease.questions, beginOp, ...saveEarlyOps, ...beforeRelease.ops, saveUndoRecordOp]
        : [saveUndoRecordOp, beginOp]),
      buildStackUpdateOp(query, { change: 'revert' }, { script: sendScript }),
      restoreUpdateConfigOp,
      ...rollout.ops,
      buildStackUpdateOp(query, { change: 'revive' }, { script: reviveScript }),
      ...(spec.stopped ? [] : [...unjamOps, ...finishOps]),
    ],
    goal: [
      ...rollout.goal,
      // This check makes the step run if redeploying might fix a broken service. Use it only if we plan to deploy anyway.
      // Tasks that an earlier step has stopped must not trigger an unplanned deployment.
      ...(isDeploying ? [buildReleaseCheck(query, { mayRetry: false })] : []),
    ],
    // Skip this step while services have temporary constraints that keep them off a node.
    // A later step adds those constraints, and a resumed run must not remove them by deploying again.
    ...(!isDeploying && amidOutage.length > 0 && { onlyFor: amidOutage }),
    // A resumed run must not deploy the specs twice. It skips this step, and the next step waits for the services to start.
    afterwards: [buildReleaseCheck(query, { isUnfinished: true })],
    ...(away.length > 0 && { risk: 'interrupts', interrupts: [away.join(', ')] }),
    takes: { p50Seconds: 15, p90Seconds: 180 },
  }
  const waitStep = buildWaitStep(spec, query)
  if (!isDeploying && !followsBrokenRelease) return [deployStep, waitStep]
  // A restore deploys some services stopped, which leaves the release unfinished.
  // Only the wait step can finish the release, so that step should start its work at once.
  const isLeftToThisStep = spec.stopped && { atOnce: true as const }
  const finishStep: Step = {
    ...waitStep,
    ...common,
    title: `Wait for stack ${spec.name} to finish deploying`,
    ...(isDeploying
      ? { mayFollow: { checks: [finished], hosts: [manager], ...isLeftToThisStep }, withinSeconds: 5 }
      : { notes: describeUnfinishedRelease(services) }),
    run: [buildSaveUndoRecordOp('yes'), ...finishOps],
    goal: [finished],
  }
  return [deployStep, finishStep]
}

function listInTitle(names: readonly string[]): string {
  return names.length === 0 ? '' : `: ${joinFirstNames(names, MAX_NAMES_IN_TITLE)}`
}

function buildUndoOfRelease({ spec, manager, before }: Rollout, savedSpecsPath: string): Change {
  const selectedServicesThatExisted = spec.selected?.filter(name => Object.hasOwn(before, name))
  const query = tasksQuery(spec.name, manager, selectedServicesThatExisted)
  const savedSpecsExistQuery = { fact: undoableFact.name, host: manager, args: { note: savedSpecsPath } }
  const secondsToConfirmGoal = 5
  return {
    run: [
      buildRestoreSavedSpecsOp(query, savedSpecsPath, spec.name, listAutoscaledServices(spec)),
      ...buildFinishStuckUpdatesOps(spec, query),
      ...buildReleaseWaitOps(spec, query),
      buildCleanUpAfterUndoOp(query, savedSpecsPath),
    ],
    goal: [{ ...savedSpecsExistQuery, is: false }],
    withinSeconds: secondsToConfirmGoal,
  }
}
