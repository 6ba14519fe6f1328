import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { isEngineUp } from '../../../src/simulated/state/docker.ts'
import { getSimulatedDtr } from '../../../src/simulated/state/dtr.ts'
import { getOsState } from '../../../src/os/bareHost.ts'
import { apply } from '../../../src/cli/commands/apply.ts'
import { status } from '../../../src/cli/commands/status.ts'
import { type Standing, standing } from './standing.ts'

let cluster: Standing
beforeAll(async () => {
  cluster = await standing('dtr-ha')
})
afterAll(() => cluster.close())

it('starts a stopped cluster first, then applies a playbook that has changed since', async () => {
  const { simulation, folder } = cluster
  for (const host of Object.keys(simulation.hosts))
    Object.assign(getOsState(simulation, host).services['docker'] ?? {}, { active: false })
  const tags = structuredClone(getSimulatedDtr(simulation)?.tags)
  const text = readFileSync(join(folder, 'dtr-ha.yml'), 'utf8')
  writeFileSync(join(folder, 'changed.yml'), text.replace('- host: d1', '- host: w1'))
  const file = 'changed.yml'
  const args = { file, prune: true, yes: true, output: 'plain', parallel: 8, runsDir: 'runs' } as const

  const advice = await cluster.run(io => status({ file, json: false }, io))
  expect(advice.err.match(/^next: .*/gm)).toEqual(['next: runbook repair changed.yml'])

  const shown = await cluster.run(io => apply({ ...args, dryRun: true }, io))
  expect(shown.out).toMatch(/Start and enable Docker Engine +d1 to d3, m1 to m3/)
  expect(shown.out).not.toMatch(/Install|Join/)
  expect(isEngineUp(simulation, 'm1')).toBe(false)

  const applied = await cluster.run(io => apply({ ...args, dryRun: false }, io))
  expect(applied.code, applied.out.slice(-1500)).toBe(0)
  expect(Object.values(getSimulatedDtr(simulation)?.members ?? {}).map(({ host }) => host)).toEqual([
    'd2',
    'd3',
    'w1',
  ])
  expect(getSimulatedDtr(simulation)?.tags).toEqual(tags)
})
