// The changes that runbook makes to the specs of services with volumes. They reach the swarm as those of `stacks/changes.ts` do.
import { scriptCommand } from '../../os/scriptCall.ts'
import { type Fact, factQuery } from '../../plan/fact.ts'
import type { HostName, Value } from '../../plan/step.ts'
import { changeReplicas } from '../stacks/comparable.ts'
import type { ServiceSpec } from '../stacks/compose/spec.ts'
import type { Task } from '../stacks/judge.ts'
import { parseApiLines } from '../stacks/liveStack.ts'
import { findPin, withPin } from '../stacks/pin.ts'
import {
  applyPatch,
  formatSpec,
  parseExactly,
  requestSpec,
  type StoredService,
  toLines,
} from '../stacks/specPatch.ts'
import { listLoaderMounts, type LoaderVolumes } from './loaderMounts.ts'
import { HELD_LABEL, userSpecsScript } from './scripts.ts'

/** Placeholder for a pin's host. It stands for the node on which the service's task runs. */
export const WHERE_IT_RUNS = '.'

export type ServiceChange = { readonly stack: string; readonly service: string } & (
  | { readonly change: 'pin'; readonly host: HostName }
  /** Stops the service, and notes that it shall start again on `host`. One that runs with a pin returns to that. */
  | { readonly change: 'hold'; readonly host: HostName; readonly constraints?: readonly string[] }
  | { readonly change: 'start' | 'release' }
  | ({ readonly change: 'loader'; readonly host: HostName; readonly isIsolated: boolean } & LoaderVolumes)
)

const placeOn = (constraints: readonly string[]) => ({
  Placement: { Constraints: constraints.length > 0 ? constraints : null },
})

/** Returns the changed spec, or undefined if it stays. A stopped service has no pin, so that the swarm can place it anew. */
function changeSpec(spec: ServiceSpec, change: ServiceChange, runsOn: string | undefined) {
  const [savedReplicas, savedHost] = spec.Labels?.[HELD_LABEL]?.split(' ') ?? []
  if (change.change === 'pin') return withPin(spec, change.host === WHERE_IT_RUNS ? runsOn : change.host)
  if (change.change === 'hold') {
    const replicasToSave = savedReplicas ?? spec.Mode.Replicated?.Replicas ?? 1
    const stoppedAndUnpinned = withPin(changeReplicas(spec, 0), undefined)
    // A resumed restore stops its services again, of which some have moved with their volumes since the plan.
    const isRunning = savedHost === undefined && change.constraints === undefined
    const host = (isRunning ? findPin(spec) : undefined) ?? change.host
    const Labels = { [HELD_LABEL]: `${replicasToSave} ${host}` }
    const placement = change.constraints && { TaskTemplate: placeOn(change.constraints) }
    return applyPatch(stoppedAndUnpinned, { Labels, ...placement })
  }
  if (savedHost === undefined) return undefined
  if (change.change === 'start') return changeReplicas(withPin(spec, savedHost), Number(savedReplicas))
  // Taking the label off restarts no task.
  return applyPatch(withPin(spec, savedHost), { Labels: { [HELD_LABEL]: null } })
}

/** Returns the spec of a loader: a copy of the service that no client reaches. An isolated one has a network of its own name. */
function toLoader(spec: ServiceSpec, change: Extract<ServiceChange, { change: 'loader' }>, Name: string) {
  const Mounts = listLoaderMounts(spec.TaskTemplate.ContainerSpec.Mounts ?? [], change)
  const TaskTemplate = {
    ContainerSpec: { Labels: null, Mounts },
    Networks: change.isIsolated ? [{ Target: Name }] : null,
    RestartPolicy: { Condition: 'none' },
    ...placeOn([`node.hostname==${change.host}`]),
  }
  return applyPatch(changeReplicas(spec, 1), { Name, Labels: null, EndpointSpec: null, TaskTemplate })
}

const listStacks = (changes: readonly ServiceChange[]) => [...new Set(changes.map(({ stack }) => stack))]

type ApiNode = { readonly ID: string; readonly Description?: { readonly Hostname?: string } }

export const volumeRequestsFact: Fact<{ readonly lines: string }> = {
  name: 'volume.requests',
  about:
    'What a script sends to pin, stop, start or copy services, made from their present specs, args [{stack, service, change, …}]: null on a host that is no manager, or {lines}. A service that does not exist is left out. It is read just before the script runs, and never stored.',
  scope: 'cluster',
  volatile: true,
  probe(args) {
    const changes = args as readonly ServiceChange[]
    const copied = changes.find(({ change }) => change === 'loader')?.service ?? ''
    return scriptCommand(userSpecsScript, 'runbook-volume-specs', [copied, ...listStacks(changes)])
  },
  parse(exit, args) {
    const changes = args as readonly ServiceChange[]
    const count = 2 + 2 * listStacks(changes).length
    const answers = parseApiLines(exit, count)
    if (!answers) return answers
    // Each stack gives two answers: its services, then its tasks. The loader's name is last.
    const lines = exit.stdout.split('\n')
    const services = lines.slice(2, count).flatMap((line, i) => (i % 2 === 0 ? parseExactly(line) : []))
    const tasks = answers.filter((_, i) => i > 2 && i % 2 === 1).flat() as unknown as readonly Task[]
    const findNode = ({ ID }: StoredService) => {
      const task = tasks.find(one => one.ServiceID === ID && one.DesiredState === 'running')
      return (answers[0] as readonly ApiNode[]).find(node => node.ID === task?.NodeID)?.Description?.Hostname
    }
    return toLines(
      changes.flatMap(change => {
        const live = (services as StoredService[]).find(({ Spec }) => Spec.Name === change.service)
        if (!live) return []
        if (change.change === 'loader') return formatSpec(toLoader(live.Spec, change, lines[count] ?? ''))
        const spec = changeSpec(live.Spec, change, findNode(live))
        return spec ? requestSpec(live, spec) : []
      }),
    )
  },
}

export function readRequests(manager: HostName, changes: readonly ServiceChange[]): Value {
  return { fact: factQuery(volumeRequestsFact, manager, changes), pick: 'lines' }
}
