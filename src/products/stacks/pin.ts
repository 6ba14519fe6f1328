// The constraint by which runbook holds a service on the node with its data. A swarm restarts no task whose node meets a new
// constraint (swarmkit's `IsTaskDirty`). The key is in capitals, which a swarm allows, so that it differs from the user's own.
import { PIN, type ServiceSpec } from './compose/spec.ts'

const NAMES_NODE = /^ *node\.(hostname|id) *==/

const listConstraints = ({ TaskTemplate }: ServiceSpec) => TaskTemplate.Placement?.Constraints ?? []

export function findPin(spec: ServiceSpec): string | undefined {
  return listConstraints(spec)
    .find(one => one.startsWith(PIN))
    ?.slice(PIN.length)
}

/** True if the user's own constraints name the node. Such a service gets no pin. */
export function namesNode(spec: ServiceSpec): boolean {
  return listConstraints(spec).some(one => NAMES_NODE.test(one))
}

/** Returns the spec with that pin, or with none. */
export function withPin(spec: ServiceSpec, host: string | undefined): ServiceSpec {
  const userConstraints = listConstraints(spec).filter(constraint => !constraint.startsWith(PIN))
  const constraints = host && !namesNode(spec) ? [PIN + host, ...userConstraints] : userConstraints
  const { Constraints: _, ...others } = spec.TaskTemplate.Placement ?? {}
  const Placement = { ...others, ...(constraints.length > 0 && { Constraints: constraints }) }
  return { ...spec, TaskTemplate: { ...spec.TaskTemplate, Placement } }
}

/** Returns the spec with the pin of the live one, if that has one. */
export function withPinToSameNodeAs(live: ServiceSpec, spec: ServiceSpec): ServiceSpec {
  const host = findPin(live)
  return host === undefined ? spec : withPin(spec, host)
}

/** Begins each constraint that lasts for a node's outage. A swarm ignores the case of keys, so this differs from a pin and from the user's own. */
export const TEMPORARY_HOSTNAME_KEY = 'NODE.hostname'

export function listTemporaryConstraints({ TaskTemplate }: ServiceSpec): readonly string[] {
  return (TaskTemplate.Placement?.Constraints ?? []).filter(one => one.startsWith(TEMPORARY_HOSTNAME_KEY))
}
