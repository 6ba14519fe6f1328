import { describe, expect, it } from 'vitest'
import type { Step } from '../../../../src/plan/step.ts'
import { chainStages, queueVolumeBackupsByNode } from '../../../../src/procedures/backup/order.ts'

const step = (id: string, host = 'm1') => ({ id, host, needs: [] as readonly string[] }) as Step

/** Returns the steps that run together, if each takes equally long. A stack is given as the nodes of its volumes. */
function listWaves(stacks: readonly (readonly string[])[]): readonly (readonly string[])[] {
  const copies = stacks.map((nodes, i) => nodes.map((node, j) => step(`${i}.${j}`, node)))
  const waveById = new Map<string, number>()
  const waves: string[][] = []
  for (const { id, needs } of chainStages(
    [],
    [step('papers'), queueVolumeBackupsByNode(copies), step('swarm')],
  )) {
    const wave = Math.max(-1, ...needs.map(need => waveById.get(need) ?? Number.NaN)) + 1
    waveById.set(id, wave)
    waves[wave] = [...(waves[wave] ?? []), id]
  }
  expect([waves.at(0), waves.at(-1)]).toEqual([['papers'], ['swarm']])
  return waves.slice(1, -1)
}

const spread = (stacks: number, nodes: number) => Array.from({ length: stacks }, (_, i) => [`w${i % nodes}`])

describe('the copies of volumes', () => {
  it('take 17 turns for 50 stacks on 3 nodes', () => {
    expect(listWaves(spread(50, 3))).toHaveLength(17)
  })

  it('are at most four at a time', () => {
    expect(listWaves(spread(12, 12)).map(wave => wave.length)).toEqual([4, 4, 4])
  })

  it('of one stack begin together, and follow each other on a node', () => {
    expect(listWaves([['w1', 'w1'], ['w2', 'w1', 'w2'], ['w3']])).toEqual([
      ['0.0', '2.0'],
      ['0.1'],
      ['1.0', '1.1'],
      ['1.2'],
    ])
  })

  it('may be none', () => {
    expect(listWaves([])).toEqual([])
  })
})
