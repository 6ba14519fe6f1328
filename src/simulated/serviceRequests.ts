// Applies Docker API requests that create, update or remove services to a simulated swarm. The real script is `SEND_REQUESTS`.
import { exit } from '../os/exit.ts'
import { digest } from '../plan/canonical.ts'
import type { Exit } from '../plan/exit.ts'
import { type ServiceSpec, STACK_LABEL } from '../products/stacks/compose/spec.ts'
import { findPin } from '../products/stacks/pin.ts'
import { OUTDATED_CODE } from '../products/stacks/scripts.ts'
import type { Simulation } from '../simulator/simulation.ts'
import { listTasks, updateService } from './stackTasks.ts'
import { type SimulatedSwarm, ensureStackState } from './state/docker.ts'
import type { SimulatedService } from './state/stacks.ts'

const versions = new WeakMap<ServiceSpec, number>()

/**
 * Derives a service's version from a hash of its spec. With a counter, two simulations that reached the same state through
 * different numbers of updates would compare as different.
 */
export function getVersion({ spec }: SimulatedService) {
  return { Index: versions.getOrInsertComputed(spec, () => Number.parseInt(digest(spec).slice(0, 8), 16)) }
}

export function findService({ stacks = {} }: SimulatedSwarm, name = ''): SimulatedService | undefined {
  return Object.values(stacks).find(({ services }) => name in services)?.services[name]
}

/**
 * Splits each line at spaces into `count` fields. The last field takes the rest of the line, since a
 * JSON spec may contain spaces.
 */
export function splitLinesIntoFields(text: string, count: number): readonly (readonly string[])[] {
  const lines = text.split('\n').filter(Boolean)
  return lines.map(line => line.split(' ')).map(words => [...words.splice(0, count - 1), words.join(' ')])
}

export function applyServiceRequests(lines: string, swarm: SimulatedSwarm, simulation: Simulation): Exit {
  for (const [verb, name = '', version, text = ''] of splitLinesIntoFields(lines, 4)) {
    const old = findService(swarm, name)
    if (verb === 'remove')
      for (const { services } of Object.values(swarm.stacks ?? {})) Reflect.deleteProperty(services, name)
    if (verb !== 'update' && verb !== 'create') continue
    if (version !== String(old ? getVersion(old).Index : '-'))
      return exit(OUTDATED_CODE, '', `Error response from daemon: ${name}: update out of sequence\n`)
    const spec = JSON.parse(text) as ServiceSpec
    const { services } = ensureStackState(swarm, spec.Labels?.[STACK_LABEL])
    // When the constraint that ties a service to one node is removed, the running task stays on that node.
    const [task] = old && findPin(old.spec) ? listTasks(old, swarm, simulation) : []
    const firstOn = findPin(spec) ?? swarm.nodes[task?.NodeID ?? '']?.hostname ?? old?.firstOn
    // An update from or to 0 replicas cannot fail, so simulate it as the creation of a new service.
    const hasTasks = [old?.spec, spec].every(one => one?.Mode.Replicated?.Replicas !== 0)
    services[name] = {
      ...updateService(hasTasks ? old : undefined, spec, simulation),
      createdMs: old ? (old.createdMs ?? 0) : simulation.clockMs,
      ...(firstOn && { firstOn }),
    }
  }
  return exit(0)
}
