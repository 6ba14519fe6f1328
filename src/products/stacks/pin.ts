// A pin is a placement constraint that runbook adds to keep a service on the node that has its data. Adding it does not restart a
// task that already runs on that node (see swarmkit's `IsTaskDirty`). A swarm ignores the case of constraint keys, so a pin is
// spelled `NODE.HOSTNAME` to distinguish it from the user's constraints.
import { PIN, type ServiceSpec } from './compose/spec.ts'

const NAMES_NODE = /^ *node\.(hostname|id) *==/

const listConstraints = ({ TaskTemplate }: ServiceSpec) => TaskTemplate.Placement?.Constraints ?? []

export function findPin(spec: ServiceSpec): string | undefined {
  return listConstraints(spec)
    .find(one => one.startsWith(PIN))
    ?.slice(PIN.length)
}

/** True if the user's own constraints already tie the service to one node. Runbook then adds no constraint of its own. */
export function namesNode(spec: ServiceSpec): boolean {
  return listConstraints(spec).some(one => NAMES_NODE.test(one))
}

/** Returns the spec with runbook's constraint for the node `host`. If `host` is undefined, that constraint is removed. */
export function withPin(spec: ServiceSpec, host: string | undefined): ServiceSpec {
  const userConstraints = listConstraints(spec).filter(constraint => !constraint.startsWith(PIN))
  const constraints = host && !namesNode(spec) ? [PIN + host, ...userConstraints] : userConstraints
  const { Constraints: _, ...others } = spec.TaskTemplate.Placement ?? {}
  const Placement = { ...others, ...(constraints.length > 0 && { Constraints: constraints }) }
  return { ...spec, TaskTemplate: { ...spec.TaskTemplate, Placement } }
}

/** If runbook has pinned the running service (`live`) to a node, returns `spec` pinned to the same node. */
export function withPinToSameNodeAs(live: ServiceSpec, spec: ServiceSpec): ServiceSpec {
  const host = findPin(live)
  return host === undefined ? spec : withPin(spec, host)
}

/**
 * The key of the temporary constraints that runbook adds while a node is down. A swarm ignores the case of keys, so this spelling
 * distinguishes them from permanent pins (`NODE.HOSTNAME`) and from the user's constraints (`node.hostname`).
 */
export const TEMPORARY_HOSTNAME_KEY = 'NODE.hostname'

export function listTemporaryConstraints({ TaskTemplate }: ServiceSpec): readonly string[] {
  return (TaskTemplate.Placement?.Constraints ?? []).filter(one => one.startsWith(TEMPORARY_HOSTNAME_KEY))
}
