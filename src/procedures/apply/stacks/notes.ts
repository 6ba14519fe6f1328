import { withDigest } from '../../../products/stacks/comparable.ts'
import { describeRestart } from '../../../products/stacks/compose/compareServices.ts'
import { hasHealthCheck, isJob, mayRunOutOfPlaces, startsFirst } from '../../../products/stacks/judge.ts'
import type { Release } from '../../../products/stacks/releases.ts'
import type { ServiceObservation, StackObservation } from './observation.ts'

export function describeDeployment(stack: StackObservation, isPruning: boolean): readonly string[] {
  const { live, services, declared, spec } = stack
  if (live === undefined) return ['its services could not be read, so any of them may change']
  const receipt = `secret ${declared.receipt?.name ?? ''}`
  const hasLogins = Object.keys(spec.logins).length > 0
  const objects = live?.missing.filter(object => object !== receipt) ?? [
    ...declared.secrets.map(({ name }) => `secret ${name}`),
    ...declared.configs.map(({ name }) => `config ${name}`),
  ]
  const lines = [...describeServices(services)]
  if (isPruning && live) lines.push(...live.extra.map(describeRemoval))
  if (objects.length > 0) lines.push(`creates ${objects.join(', ')}`)
  if (live?.missing.includes(receipt) && (hasLogins || lines.length === 0))
    lines.push(
      hasLogins
        ? "stores the playbook's registry logins in the swarm"
        : 'records that this playbook deploys the stack',
    )
  const jobs = services.filter(({ wanted, difference }) => difference && isJob(wanted.spec))
  return lines.length === 0 ? [] : [...lines, ...jobs.map(({ name }) => `${name}: the job runs again`)]
}

export function describeServices(services: readonly ServiceObservation[]): readonly string[] {
  const toRevert = services.filter(({ progress }) => progress?.needsRevert)
  return [
    ...toRevert.map(({ name }) => `${name}: first returns to the release that last ran`),
    ...services.flatMap(describeRunningUpdate),
    ...services.flatMap(describeService),
  ]
}

const MAY_DIP = '  fewer tasks may be healthy meanwhile'

function describeRunningUpdate({ name, progress }: ServiceObservation): readonly string[] {
  return progress?.isMoving ? [`${name}: the swarm has not finished its last update`, MAY_DIP] : []
}

export const describeRemoval = (name: string): string => `${name}: is removed; its volumes stay`

/**
 * Describes how far the number of healthy tasks may drop during a service update. The drop can be twice the batch size, because
 * Swarm may stop a second batch of tasks before it notices that the first batch has failed.
 */
function describeDropInHealthyTasks(service: ServiceObservation): readonly string[] {
  const { wanted, difference, progress, isEvicting } = service
  const { spec } = wanted
  if (!difference || difference.restarts === false || difference.away || isJob(spec)) return []
  if (isEvicting) return ['  all tasks on nodes that no longer match may stop at once']
  const { atOnce } = difference
  if (!startsFirst(spec))
    return [`  healthy tasks drop by ${atOnce} meanwhile, and by ${2 * atOnce} or more if the new tasks fail`]
  if (!hasHealthCheck(spec)) return ['  has no health check, so old tasks stop even if the new tasks fail']
  return progress?.ready === false && mayRunOutOfPlaces(spec)
    ? ["  fewer tasks are healthy if the last update's tasks use up the free slots"]
    : []
}

export function describeRiskOfRepeatedFailure(service: ServiceObservation): string {
  const { name, wanted, difference, progress } = service
  if (!difference?.restarts || !progress || startsFirst(wanted.spec)) return ''
  const { running: updatedTasks, older: tasksOfOldRelease = 0 } = progress
  const healthy = updatedTasks + tasksOfOldRelease
  const batchSize = difference.atOnce || Infinity
  const countLeftAfter = (failedBatches: number) => Math.max(0, healthy - failedBatches * batchSize)
  const countsLeft = new Set([countLeftAfter(1), countLeftAfter(2)])
  return `; if it fails again, ${name} drops from ${healthy} healthy tasks to ${[...countsLeft].join(' or ')}`
}

export function describeService(service: ServiceObservation): readonly string[] {
  const { name, wanted, difference, progress, isUntold } = service
  const { Mode: mode, TaskTemplate: task, EndpointSpec: endpoint } = withDigest(wanted)
  if (difference === undefined) {
    const count = mode.Replicated?.Replicas ?? mode.ReplicatedJob?.TotalCompletions
    const tasks = count === undefined ? 'a task on each node' : `${count} ${count === 1 ? 'task' : 'tasks'}`
    const ports = (endpoint?.Ports ?? []).flatMap(({ PublishedPort }) => PublishedPort ?? [])
    const published = ports.length > 0 ? `, publishes ${[...new Set(ports)].join(', ')}` : ''
    return [`${name}: new, ${tasks} of ${task.ContainerSpec.Image}${published}`]
  }
  if (difference.changes.length > 0)
    return [
      `${name}: ${describeRestart(difference)}`,
      ...difference.changes.map(change => `  ${change.name}: ${shortenOldDigest(change.text)}`),
      ...describeDropInHealthyTasks(service),
    ]
  if (isUntold) return [`${name}: could not tell whether its tag points to a new image`]
  if (progress?.ready !== false || progress.isMoving) return []
  if (progress.older)
    return [`${name}: its unfinished update continues, and replaces its older tasks`, MAY_DIP]
  const problem = progress.isAbandoned
    ? 'its stopped tasks are started again'
    : 'some of its tasks are not running'
  return [`${name}: unchanged, but ${problem}`]
}

/**
 * Returns the notes that the printed plan shows if an earlier run has deployed the stack, and this run just waits for its tasks.
 */
export function describeUnfinishedRelease(services: readonly ServiceObservation[]): readonly string[] {
  const stalled = services.filter(({ progress }) => progress?.isStalled)
  return [
    ...stalled.map(
      ({ name }) => `${name}: its new tasks are not healthy, and the previous release still serves clients`,
    ),
    ...services.flatMap(describeRunningUpdate),
    'an earlier run has deployed these specs, so this step deploys nothing and stops no task',
  ]
}

/** Returns the notes that describe what a rollback changes in a service. */
export function describeUndo({ name, undoDifference }: ServiceObservation): readonly string[] {
  if (!undoDifference) return [describeRemoval(name)]
  return undoDifference.changes.map(change => `${name}: ${change.name}: ${shortenOldDigest(change.text)}`)
}

export function describeLastGoodImages(
  services: readonly ServiceObservation[],
  releases: readonly Release[],
) {
  return services.flatMap(({ name }) => {
    const release = releases.find(({ outcome, images }) => outcome === 'done' && name in images)
    return release ? `${name}: returns to ${release.images[name] ?? ''} of release ${release.number}` : []
  })
}

const shortenOldDigest = (text: string): string => text.replace(/(@\w+:[\da-f]{12})[\da-f]+ /, '$1 ')
