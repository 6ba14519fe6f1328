// Changes that runbook makes to services with volumes, such as stopping them or pinning them to a node. As in stacks/changes.ts,
// each change is applied to the current spec just before it is sent to the swarm.
import { scriptCommand } from '../../os/scriptCall.ts'
import { type Fact, factQuery } from '../../plan/fact.ts'
import type { HostName, Value } from '../../plan/step.ts'
import { changeReplicas } from '../stacks/comparable.ts'
import type { ServiceSpec } from '../stacks/compose/spec.ts'
import type { Task } from '../stacks/judge.ts'
import { parseApiLines } from '../stacks/liveStack.ts'
import type { ApiNode } from '../stacks/nodes.ts'
import { findPin, withPin } from '../stacks/pin.ts'
import {
  applyPatch,
  formatSpec,
  parseExactly,
  requestSpec,
  type StoredService,
  toLines,
} from '../stacks/specPatch.ts'
import { countDockerApiLists, splitDockerApiLists } from './facts.ts'
import { listLoaderMounts, type LoaderVolumes } from './loaderMounts.ts'
import { RESTART_LABEL, userSpecsScript } from './scripts.ts'

/** A placeholder for a host name. It pins a service to whichever node its task is running on. */
export const NODE_OF_RUNNING_TASK = '.'

export type ServiceChange = { readonly stack: string; readonly service: string } & (
  | { readonly change: 'pin'; readonly host: HostName }
  /** Stops the service, and saves in a label that it must restart on `host`. An existing pin to a node takes precedence. */
  | { readonly change: 'hold'; readonly host: HostName; readonly constraints?: readonly string[] }
  | { readonly change: 'start' | 'release' }
  | ({
      readonly change: 'loader'
      readonly host: HostName
      readonly isIsolated: boolean
      readonly isKnownServer?: true
    } & LoaderVolumes)
)

type ChangeOfKind<Kind> = Extract<ServiceChange, { change: Kind }>
type StopRequest = ChangeOfKind<'hold'>

const placeOn = (constraints: readonly string[]) => ({
  Placement: { Constraints: constraints.length > 0 ? constraints : null },
})

function readRestartLabel({ Labels }: ServiceSpec) {
  const [savedReplicas, savedHost] = Labels?.[RESTART_LABEL]?.split(' ') ?? []
  return { savedReplicas, savedHost }
}

const withoutRestartLabel = (spec: ServiceSpec) => applyPatch(spec, { Labels: { [RESTART_LABEL]: null } })

/** Returns the changed spec, or undefined if there is nothing to change. */
function applyServiceChange(spec: ServiceSpec, request: ServiceChange, runsOn: string | undefined) {
  if (request.change === 'pin')
    return withPin(spec, request.host === NODE_OF_RUNNING_TASK ? runsOn : request.host)
  if (request.change === 'hold') return stopAndLabelForRestart(spec, request)
  const { savedReplicas, savedHost } = readRestartLabel(spec)
  const hasNoRestartPending = savedHost === undefined
  if (hasNoRestartPending) return undefined
  const pinned = withPin(spec, savedHost)
  if (request.change === 'start') return changeReplicas(pinned, Number(savedReplicas))
  // Removing a service label does not restart the service's tasks.
  return withoutRestartLabel(pinned)
}

/**
 * Stops the service by scaling it to 0. Its replica count and node are saved in a label, for the restart.
 * Its pin to a node is removed in the meantime, so that the swarm can schedule it afresh.
 */
function stopAndLabelForRestart(spec: ServiceSpec, request: StopRequest): ServiceSpec {
  const replicasAfterRestart = readRestartLabel(spec).savedReplicas ?? spec.Mode.Replicated?.Replicas ?? 1
  const Labels = { [RESTART_LABEL]: `${replicasAfterRestart} ${chooseHostToRestartOn(spec, request)}` }
  const newPlacement = request.constraints && { TaskTemplate: placeOn(request.constraints) }
  const stoppedAndUnpinned = withPin(changeReplicas(spec, 0), undefined)
  return applyPatch(stoppedAndUnpinned, { Labels, ...newPlacement })
}

function chooseHostToRestartOn(spec: ServiceSpec, request: StopRequest): HostName {
  const isMovingWithVolume = request.constraints !== undefined
  const wasUnpinnedByEarlierStop = readRestartLabel(spec).savedHost !== undefined
  if (isMovingWithVolume || wasUnpinnedByEarlierStop) return request.host
  // Trust the service's current pin over the plan. If a restore is resumed, the service may already have moved to another node.
  const currentHost = findPin(spec)
  return currentHost ?? request.host
}

const SECOND_NS = 1e9
const DEFAULT_HEALTH_INTERVAL_NS = 30 * SECOND_NS

/**
 * Speeds up the start of the temporary service that loads a dump. Its health check runs twice a second until
 * it first passes, instead of once per interval. Failures during that time do not count, and afterwards the
 * normal settings apply. Docker before 25 ignores this.
 */
function hastenFirstHealthCheck({ TaskTemplate: { ContainerSpec } }: ServiceSpec) {
  const { Test = [], Interval, StartPeriod } = ContainerSpec.Healthcheck ?? {}
  // If the health check comes from the image, leave it unchanged, because the image may set a longer start period.
  if (Test.length < 2) return {}
  return {
    Healthcheck: {
      StartInterval: SECOND_NS / 2,
      StartPeriod: StartPeriod || Interval || DEFAULT_HEALTH_INTERVAL_NS,
    },
  }
}

/**
 * Returns the spec of a temporary copy of the service, which loads a dump. No client can reach the copy.
 * With `isIsolated`, the copy gets a private network of its own.
 */
function copyServiceForLoadingDump(spec: ServiceSpec, request: ChangeOfKind<'loader'>, Name: string) {
  const Mounts = listLoaderMounts(spec.TaskTemplate.ContainerSpec.Mounts ?? [], request)
  const privateNetwork = { Target: Name }
  const TaskTemplate = {
    // An early health check could pass against the temporary server that an image starts to initialize its volume.
    // runbook can detect that server only for known databases, so only those get the faster health check.
    ContainerSpec: { Labels: null, Mounts, ...(request.isKnownServer && hastenFirstHealthCheck(spec)) },
    Networks: request.isIsolated ? [privateNetwork] : null,
    RestartPolicy: { Condition: 'none' },
    ...placeOn([`node.hostname==${request.host}`]),
  }
  return applyPatch(changeReplicas(spec, 1), { Name, Labels: null, EndpointSpec: null, TaskTemplate })
}

const listStacks = (changes: readonly ServiceChange[]) => [...new Set(changes.map(({ stack }) => stack))]

export const volumeRequestsFact: Fact<{ readonly lines: string }> = {
  name: 'volume.requests',
  about:
    'The requests that a script sends to pin, stop, start or copy services, built from their current specs, args [{stack, service, change, …}]: null on a host that is not a manager, or {lines}. A service that does not exist is left out. It is read just before the script runs, and never stored.',
  scope: 'cluster',
  volatile: true,
  probe(args) {
    const changes = args as readonly ServiceChange[]
    const copied = changes.find(({ change }) => change === 'loader')?.service ?? ''
    return scriptCommand(userSpecsScript, 'runbook-volume-specs', [copied, ...listStacks(changes)])
  },
  parse(exit, args) {
    const changes = args as readonly ServiceChange[]
    const count = countDockerApiLists(listStacks(changes))
    const answers = parseApiLines(exit, count)
    if (!answers) return answers
    const lines = exit.stdout.split('\n')
    const loaderName = lines[count] ?? ''
    const services = splitDockerApiLists(lines.slice(0, count)).services.flatMap(line => parseExactly(line))
    const { nodes, tasks: taskLists } = splitDockerApiLists(answers)
    const tasks = taskLists.flat() as unknown as readonly Task[]
    const findNode = ({ ID }: StoredService) => {
      const task = tasks.find(one => one.ServiceID === ID && one.DesiredState === 'running')
      return (nodes as unknown as ApiNode[]).find(node => node.ID === task?.NodeID)?.Description?.Hostname
    }
    return toLines(
      changes.flatMap(change => {
        const live = (services as StoredService[]).find(({ Spec }) => Spec.Name === change.service)
        if (!live) return []
        if (change.change === 'loader')
          return formatSpec(copyServiceForLoadingDump(live.Spec, change, loaderName))
        const spec = applyServiceChange(live.Spec, change, findNode(live))
        return spec ? requestSpec(live, spec) : []
      }),
    )
  },
}

export function computeServiceUpdatesAtRunTime(manager: HostName, changes: readonly ServiceChange[]): Value {
  return { fact: factQuery(volumeRequestsFact, manager, changes), pick: 'lines' }
}
