import type { ApiNetwork } from '../../products/stacks/compose/network.ts'
import type { ServiceSpec } from '../../products/stacks/compose/spec.ts'

export interface SimulatedService {
  spec: ServiceSpec
  createdMs?: number
  changedMs?: number
  /** The tasks in the last slots that an update has not replaced, with their spec. */
  kept?: { spec: ServiceSpec; count: number }
  update?: 'paused' | 'rollback_completed'
  /** The spec that the swarm has rolled back. */
  undone?: ServiceSpec
  /** The nodes on which the tasks have ended with their engine, and were not restarted. */
  endedOn?: string[]
  /** The hostname of the node that gets the first task, as long as it fits. */
  firstOn?: string
  /** True while a copy of the service loads a dump. */
  hasLoader?: true
}

/** The records of where volumes lie. `rest` is what follows the birth time. */
export interface SimulatedVolumeHosts {
  [volume: string]: { host: string; bornMs?: number; rest: string; createdMs?: number }
}

export interface SimulatedStack {
  services: { [name: string]: SimulatedService }
  networks?: { [name: string]: ApiNetwork }
  deployedMs?: number
  homes?: SimulatedVolumeHosts
  /** The records of releases, by the number and the outcome that end their names, such as `7` and `7_done`. */
  records?: { [suffix: string]: { text: string; run: string; createdMs?: number } }
  /** The secrets and configs that runbook has created, by `secret NAME` or `config NAME`. */
  objects: { [name: string]: { playbook: string; id?: string; content?: string } }
}

/**
 * The simulated registries have every image, and tell no digest, which would be made up. `shared.images` lists exceptions by
 * the image's name: a digest, 'missing', 'crashing', 'unhealthy', 'ending' for a program that exits with 0, or 'failing command' if only
 * the command before a release fails.
 */
export type SimulatedImages = { readonly [image: string]: string }

/** Stops the tasks on a node. Each exits with 0, so only `condition: any` brings it back. */
export function endTasksOnNode(stacks: { [name: string]: SimulatedStack }, node: string): void {
  const services = Object.values(stacks).flatMap(stack => Object.values(stack.services))
  for (const service of services) {
    const staysDownAfterCleanExit = (service.spec.TaskTemplate.RestartPolicy?.Condition ?? 'any') !== 'any'
    if (staysDownAfterCleanExit) service.endedOn = [...new Set(service.endedOn).add(node)]
  }
}
