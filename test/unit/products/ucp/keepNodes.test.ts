import { describe, expect, it } from 'vitest'
import { checkForeignSwarms } from '../../../../src/procedures/apply/swarm/foreign.ts'
import { findNodesToRemove } from '../../../../src/diagnosis/nodesToRemove.ts'
import { factKey } from '../../../../src/plan/fact.ts'
import type { Json } from '../../../../src/plan/step.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import { platform } from './topology.ts'

/** A cluster with two workers that its playbook does not name, one of them with Windows. */
function observe(more: Partial<Topology>, keepNodes?: readonly string[], os = 'windows') {
  const { ucp: own } = platform()
  if (!own) throw new Error('the platform has UCP')
  const ucp = { ...own, ...(keepNodes && { keepNodes }) }
  const topology = platform({ ...more, ucp })
  const names = [...ucp.managers, ...ucp.workers, 'WIN-APP01', 'spare']
  const facts = new Map<string, Json>([
    [factKey({ fact: 'docker.swarm', host: 'm1' }), { state: 'active', manager: true, quorum: true }],
    [factKey({ fact: 'ucp.node', host: 'm1' }), { version: ucp.version }],
    [
      factKey({ fact: 'docker.nodes', host: 'm1' }),
      names.map(hostname => ({ id: `id-${hostname}`, hostname, role: 'worker', state: 'ready' })),
    ],
    [
      factKey({ fact: 'docker.members', host: 'm1' }),
      names.map(hostname => ({ id: `id-${hostname}`, os: hostname === 'WIN-APP01' ? os : 'linux' })),
    ],
  ])
  return {
    going: findNodesToRemove(topology, facts).map(({ name }) => name),
    output: checkForeignSwarms(topology, ucp, 'm1', facts)
      .filter(({ code }) => code === 'RB0846')
      .map(({ message, help }) => `${message}: ${help ?? ''}`),
  }
}

describe('nodes that the playbook does not name', () => {
  it('go with --prune, but for what the playbook keeps', () => {
    expect(observe({ prune: true }).going).toEqual(['spare'])
    expect(observe({ prune: true }, ['spare']).going).toEqual([])
    expect(observe({}).going).toEqual([])
  })

  it('stay with --prune where no playbook can name them, or nobody told what runs there; absent.nodes takes them out', () => {
    expect(observe({ prune: true }, [], 'windows').going).toEqual(['spare'])
    expect(observe({ prune: true }, [], '').going).toEqual(['spare'])
    expect(observe({ absent: { nodes: ['WIN-APP01'], replicas: [] } }).going).toEqual(['WIN-APP01'])
  })

  it('are never advised to be pruned where that would take away what no playbook can name', () => {
    const [spare, windows, ...more] = observe({}).output
    expect(more).toEqual([])
    expect(spare).toMatch(/does not name: spare: .*--prune/)
    expect(windows).toMatch(/WIN-APP01.*ucp\.keepNodes/)
    expect(windows).not.toContain('--prune`')
    expect(observe({}, ['WIN-APP01', 'spare']).output).toEqual([])
  })
})
