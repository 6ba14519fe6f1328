import type { ApiNetwork } from '../../products/stacks/compose/network.ts'
import type { ServiceSpec } from '../../products/stacks/compose/spec.ts'

export interface SimulatedService {
  spec: ServiceSpec
  createdMs?: number
  changedMs?: number
  /** The tasks that still run the old spec after an update has paused halfway. They have the highest slot numbers. */
  kept?: { spec: ServiceSpec; count: number }
  update?: 'paused' | 'rollback_completed'
  /** After a failed update was rolled back automatically: the spec of the failed update. */
  undone?: ServiceSpec
  /** The nodes on which this service's tasks exited when Docker stopped, and were not restarted afterwards. */
  endedOn?: string[]
  /** Hostname of the preferred node for the service's first task. Ignored if that node cannot run the task. */
  firstOn?: string
  /** True while a restore runs a temporary copy of this service to load a database dump. */
  hasLoader?: true
}

/**
 * runbook records in the swarm which host holds each volume. `bornMs` is the volume's creation time, and `rest` holds the
 * remaining fields of the record, unparsed.
 */
export interface SimulatedVolumeHosts {
  [volume: string]: { host: string; bornMs?: number; rest: string; createdMs?: number }
}

export interface SimulatedStack {
  services: { [name: string]: SimulatedService }
  networks?: { [name: string]: ApiNetwork }
  deployedMs?: number
  homes?: SimulatedVolumeHosts
  /**
   * The stack's deployment history, keyed by release number and outcome. For example, `7` is written when release 7 starts and
   * `7_done` when it succeeds.
   */
  records?: { [suffix: string]: { text: string; run: string; createdMs?: number } }
  /** The secrets and configs that runbook has created, by `secret NAME` or `config NAME`. */
  objects: { [name: string]: { playbook: string; id?: string; content?: string } }
}

/**
 * By default, every image exists in the simulated registries, and they report no digest because we would have to invent it. Tests
 * can override that per image name in `shared.images`, with one of these values:
 * - a digest
 * - 'missing', 'crashing' or 'unhealthy'
 * - 'ending': the program exits with code 0
 * - 'failing command': the service runs, but the command that runs before a deployment fails
 */
export type SimulatedImages = { readonly [image: string]: string }

/** Stops all tasks on a node. The tasks exit with code 0, so a task stays down unless its restart policy has `condition: any`. */
export function endTasksOnNode(stacks: { [name: string]: SimulatedStack }, node: string): void {
  const services = Object.values(stacks).flatMap(stack => Object.values(stack.services))
  for (const service of services) {
    const staysDownAfterCleanExit = (service.spec.TaskTemplate.RestartPolicy?.Condition ?? 'any') !== 'any'
    if (staysDownAfterCleanExit) service.endedOn = [...new Set(service.endedOn).add(node)]
  }
}
