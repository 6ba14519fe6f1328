import { lockableHosts } from '../../compile/usedHosts.ts'
import type { Fact } from '../../plan/fact.ts'
import type { FactRef, Json } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listFaultsScript } from './scripts.ts'

/** Reads the faults that failure drills have injected on a host, each with its state (about to be injected, active or undone). */
export const drillFaultsFact: Fact = {
  name: 'drill.faults',
  about:
    'The faults that drills have injected on a host: null, or {id: {state: armed, on or undone, by: timer, drill, stop, hand, failed; off: a recovery declared the host lost, and it stays off}}.',
  scope: 'host',
  volatile: true,
  probe: () => ({ argv: ['sh', '-c', listFaultsScript, 'runbook-drill-look'] }),
  parse(exit) {
    const lines = exit.stdout.split('\n')
    if (exit.code !== 0 || lines.at(-2) !== 'end') return undefined
    const faultsById: { [id: string]: Json } = {}
    for (const line of lines.slice(0, -2)) {
      const [id = '', state = '', by, off] = line.split(' ')
      if (!['armed', 'on', 'undone'].includes(state)) return undefined
      faultsById[id] = { state, ...(by !== undefined && { by }), ...(off === 'off' && { off: true }) }
    }
    return Object.keys(faultsById).length === 0 ? null : faultsById
  },
}

export const listDrillFaultQueries = (topology: Topology): readonly FactRef[] =>
  lockableHosts(topology).map(host => ({ fact: drillFaultsFact.name, host }))
