import { mapValues } from '../plan/collections.ts'
import type { HostName } from '../plan/step.ts'
import type { StepSpec } from '../playbook/steps.ts'
import type { Topology } from '../playbook/topology.ts'
import { listStepEntries } from './entries.ts'

/**
 * Chooses the host for each step or group marked `once`: the first of its hosts that takes part in this run.
 * The step's `register` output is then read from that host.
 */
export function moveSingleSteps(topology: Topology, takesPart: (host: HostName) => boolean): Topology {
  const { steps = [], facts } = topology
  if (!listStepEntries(steps).some(({ spec }) => spec.onceAmong)) return topology
  const hostByFact = new Map<string, HostName>()
  const move = (spec: StepSpec, hostOfGroup?: HostName): StepSpec => {
    const host = hostOfGroup ?? spec.onceAmong?.find(takesPart)
    const [action] = spec.actions
    if (host && action && 'register' in action) hostByFact.set(action.register.name, host)
    const hosts = host === undefined ? spec.hosts : (spec.onceAmong ?? []).filter(one => one === host)
    return { ...spec, hosts, ...(spec.steps && { steps: spec.steps.map(child => move(child, host)) }) }
  }
  const moved = { ...topology, steps: steps.map(spec => move(spec)) }
  if (facts === undefined) return moved
  return {
    ...moved,
    facts: mapValues(facts, (fact, name) => {
      const host = hostByFact.get(name)
      return host === undefined ? fact : { ...fact, host }
    }),
  }
}
