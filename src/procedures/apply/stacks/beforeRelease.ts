// Plans the commands that run before a release replaces any task, such as a database's migration.
import { getOwn } from '../../../plan/collections.ts'
import { quote } from '../../../plan/quote.ts'
import type { Op, Check } from '../../../plan/step.ts'
import type { StackSpec } from '../../../playbook/stacks.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { buildPreReleaseOps, type ReleaseCommand } from '../../../products/stacks/commandOps.ts'
import { getImageWithDigest } from '../../../products/stacks/comparable.ts'
import { readDeclaredStack } from '../../../products/stacks/declared.ts'
import { buildDeployOps, type Deployment } from '../../../products/stacks/deployOps.ts'
import {
  isInEffect,
  type Release,
  aheadOfDataFact,
  isAheadOfData,
  isSameImage,
} from '../../../products/stacks/releases.ts'
import { tasksQuery } from '../../../products/stacks/tasks.ts'
import { buildSettleOp } from '../../../products/stacks/wait.ts'
import type { StackObservation } from './observation.ts'
import { factQuery } from '../../../plan/fact.ts'
import { listDatabases } from '../../../products/volumes/declared.ts'
import { createFinding, type Finding } from '../../../findings/finding.ts'

export interface BeforeRelease {
  /**
   * Questions for the user, asked before anything else runs.
   * If an interrupted run may already have executed a command, the resumed run asks before it repeats that command.
   */
  readonly questions: readonly Op[]
  readonly ops: readonly Op[]
  readonly notes: readonly string[]
  /** Each command as `SERVICE: COMMAND`. */
  readonly commands: readonly string[]
  /** The new services, such as a database, that are started before the `beforeRelease` commands run. Named `STACK_SERVICE`. */
  readonly startedFirst: readonly string[]
  /** The existing database services that are updated before the `beforeRelease` commands run. */
  readonly changedFirst: readonly string[]
  /**
   * After a restore has brought back older data, a service's `beforeRelease` command must run again.
   * These checks pass once it has.
   */
  readonly goal: readonly Check[]
}

type Service = StackObservation['services'][number]

/**
 * Plans the `beforeRelease` commands of a stack, or returns undefined if none has to run.
 * A service's command has to run if the deployment replaces the service's tasks, or if a restore has brought back older data.
 */
export function planBeforeRelease(
  topology: Topology,
  { spec, manager, services, live, releases }: StackObservation,
  pins: Deployment['pins'],
): BeforeRelease | undefined {
  const ahead = listServicesAheadOfData(spec, releases)
  const due = Object.entries(spec.beforeRelease ?? {}).flatMap(([name, command]) => {
    const service = services.find(one => one.name === name)
    const text = formatCommandLine(command)
    if (!service || !(getsNewTasks(service) || ahead.includes(name))) return []
    const attempt = findLastAttemptOfCommand(releases ?? [], service, text)
    // Do not repeat a command that has already succeeded.
    // If the release failed afterwards, a new `runbook apply` does repeat the command, but a resumed run does not.
    const isDone = attempt?.hasSucceeded && (topology.isResumed || !attempt.hasReleaseFailedSince)
    if (isDone && !ahead.includes(name)) return []
    const doubt =
      attempt?.isOutcomeUnknown && `${name}: the command may have run in release ${attempt.release}`
    return { service, command, text, doubt }
  })
  if (due.length === 0) return undefined
  const doubts = due.flatMap(({ doubt }) => doubt || [])
  const dueServices = due.map(({ service }) => service)
  const startedFirst = services
    .filter(service => !hasCommand(spec, service) && mayPreReleaseCommandNeed(service, dueServices))
    .map(({ name }) => name)
  const databases = listDatabases(topology).map(({ service }) => service)
  const changedFirst = services
    .filter(
      ({ name, difference }) => databases.includes(`${spec.name}_${name}`) && difference?.changes.length,
    )
    .filter(({ image }) => !dueServices.some(one => one.image === image))
    .map(({ name }) => name)
  const first = [...startedFirst, ...changedFirst]
  const select = (selected: readonly string[]) => readDeclaredStack(topology, { ...spec, selected })
  const deployment = { pins, isPruning: false, unused: [], adoptedConfigs: live?.adoptedConfigs ?? {} }
  const startOps = (): readonly Op[] => [
    ...buildDeployOps(topology.name, spec, select(first), deployment),
    buildSettleOp(spec, tasksQuery(spec.name, manager, first)),
  ]
  const commandOps = due.flatMap(({ doubt: _, ...one }, index) =>
    buildPreReleaseOps(topology.name, spec, select([one.service.name]), deployment, { ...one, index }),
  )
  return {
    questions: topology.isResumed
      ? doubts.map(doubt => ({ ask: `${doubt}. Start it again?`, answer: { enum: ['yes'] } }))
      : [],
    ops: [...(first.length > 0 ? startOps() : []), ...commandOps],
    notes: [
      ...(startedFirst.length > 0 ? [`first starts ${startedFirst.join(', ')}`] : []),
      ...(changedFirst.length > 0 ? [`first updates ${changedFirst.join(', ')}`] : []),
      ...due.map(
        ({ service, text }) =>
          `${service.name}: before the release, a container of ${service.image} runs: ${text}`,
      ),
      ...doubts,
    ],
    commands: due.map(({ service, text }) => `${service.name}: ${text}`),
    changedFirst,
    goal: dueServices
      .filter(({ name }) => ahead.includes(name))
      .map(({ name }) => ({
        ...factQuery(aheadOfDataFact, manager, { stack: spec.name, service: name }),
        is: false,
      })),
    startedFirst: startedFirst.map(name => `${spec.name}_${name}`),
  }
}

export function listServicesAheadOfData(
  { beforeRelease = {} }: StackSpec,
  releases: StackObservation['releases'],
): readonly string[] {
  return Object.keys(beforeRelease).filter(service => isAheadOfData(releases ?? [], service))
}

/**
 * Reports an error if `--only` would deploy a new image without running its `beforeRelease` command.
 * This happens when two services share the image, and `--only` leaves out the service that has the command.
 */
export function checkSkippedCommands(
  topology: Topology,
  { spec, services, releases }: StackObservation,
): readonly Finding[] {
  const { selected, ...whole } = spec
  if (!selected || !spec.beforeRelease) return []
  const newImages = services.filter(getsNewTasks).map(({ image }) => image)
  return readDeclaredStack(topology, whole).services.flatMap(({ name, comparable }) => {
    const command = getOwn(spec.beforeRelease ?? {}, name)
    const { Image: image } = comparable.spec.TaskTemplate.ContainerSpec
    const hasRun = releases
      ?.filter(isInEffect)
      .some(({ images }) => isSameImage(getOwn(images, name) ?? '', image))
    if (!command || selected.includes(name) || !newImages.includes(image) || hasRun) return []
    const message = `${image} is released without \`${formatCommandLine(command)}\``
    return createFinding(
      'RB1336',
      ['stacks', spec.name, 'beforeRelease'],
      message,
      `add ${spec.name}_${name} to --only`,
    )
  })
}

const hasCommand = ({ beforeRelease = {} }: StackSpec, { name }: Service): boolean =>
  Boolean(getOwn(beforeRelease, name))

export const formatCommandLine = (command: ReleaseCommand['command']): string =>
  typeof command === 'string' ? command.trim() : command.map(quote).join(' ')

/**
 * True if the deployment creates the service, restarts its tasks, or changes its image.
 * A new image counts even if the service has zero replicas, because its `beforeRelease` command must still run.
 */
function getsNewTasks({ before, wanted, difference, image }: Service): boolean {
  if (!before || !difference) return true
  const isImageNew = before.spec.TaskTemplate.ContainerSpec.Image !== image || before.digest !== wanted.digest
  return isImageNew || difference.restarts === true
}

/** Matches the failure reason that `beforeRelease.sh` saves in a release when a command has definitely failed. */
const COMMAND_FAILED_REASON = /^the command of service \S+ (has failed|was stopped)/

/**
 * Finds the latest attempt to run this command with the service's new image.
 * The search goes back no further than the last release that succeeded or was rolled back.
 */
function findLastAttemptOfCommand(newestFirst: readonly Release[], service: Service, commandLine: string) {
  const newImage = getImageWithDigest(service.wanted)
  let hasReleaseFailedSince = false
  for (const { number: release, outcome, images, commands, reason = '' } of newestFirst) {
    const makesEarlierAttemptsObsolete = outcome === 'done' || outcome === 'undone'
    if (makesEarlierAttemptsObsolete) break
    hasReleaseFailedSince ||= outcome === 'failed'
    const attempt = commands?.find(({ text }) => text === `${service.name}: ${commandLine}`)
    if (!attempt || images[service.name] !== newImage) continue
    const isOutcomeUnknown = !attempt.hasSucceeded && !COMMAND_FAILED_REASON.test(reason)
    return { release, hasReleaseFailedSince, hasSucceeded: attempt.hasSucceeded, isOutcomeUnknown }
  }
  return undefined
}

/** True if a service is about to get a new image, and its `beforeRelease` command has not yet succeeded with that image. */
export function isPreReleaseCommandDue({ spec, services, releases }: StackObservation): boolean {
  const releasesInEffect = (releases ?? []).filter(isInEffect)
  const withoutDigest = (image: string | undefined) => image?.split('@')[0]
  const isImageReleased = ({ name, image }: Service): boolean =>
    releasesInEffect.some(({ images }) => withoutDigest(getOwn(images, name)) === image)
  return services.some(
    service => hasCommand(spec, service) && getsNewTasks(service) && !isImageReleased(service),
  )
}

/**
 * True if a new service must start before the `beforeRelease` commands, as a database must start before its migration.
 * A service with the same image as a command never starts first, because it may depend on that command.
 */
function mayPreReleaseCommandNeed(service: Service, servicesWithCommand: readonly Service[]): boolean {
  const isNew = ({ before: deployedVersion }: Service): boolean => deployedVersion === undefined
  const isSameApplication = servicesWithCommand.some(({ image }) => image === service.image)
  if (!isNew(service) || isSameApplication) return false
  const mayBeDatabaseToMigrate = (service.declaredSpec.TaskTemplate.ContainerSpec.Mounts ?? []).length > 0
  const isFirstDeployment = servicesWithCommand.some(isNew)
  return mayBeDatabaseToMigrate || isFirstDeployment
}
