import { afterAll, beforeAll, expect, it } from 'vitest'
import { getOsState } from '../../../src/os/bareHost.ts'
import { exits } from '../../../src/adapters/terminal/exit.ts'
import { drillStop } from '../../../src/cli/commands/drillStop.ts'
import { type Standing, standing } from './standing.ts'

let cluster: Standing
beforeAll(async () => {
  cluster = await standing('minimal')
})
afterAll(() => cluster.close())

it('leaves what a recovery went on without off, and says how it comes back', async () => {
  const { services } = getOsState(cluster.simulation, 'd1')
  Object.assign(services['docker'] ?? {}, { active: false })
  const { state } = cluster.simulation.hosts['d1'] ?? {}
  const fault = { kind: 'stop-engine', state: 'on', undoMs: 1e15, kept: [], givenUp: true }
  Object.assign(state ?? {}, { drill: { f1: fault } })
  const result = await cluster.run(io => drillStop({ file: 'minimal.yml' }, io))
  expect(result.code).toBe(exits.ok)
  expect(result.out).toMatch(
    /^d1: f1 undone\nd1: the old member stays off, .*recover site-rejoin \S*minimal.yml/,
  )
  expect(services['docker']?.active).toBe(false)
})

it('does not say that no fault is on where no host answered, and says why none did', async () => {
  for (const host of Object.values(cluster.simulation.hosts)) host.up = false
  const result = await cluster.run(io => drillStop({ file: 'minimal.yml' }, io))
  expect(result.code).toBe(exits.unreachable)
  expect(result.out).toBe('')
  expect(result.err).toMatch(/^d1: is unreachable \(d1 \(.+\); a fault there is undone by its own timer$/m)
})
