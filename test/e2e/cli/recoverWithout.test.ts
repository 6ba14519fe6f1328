import { expect, it } from 'vitest'
import { exits } from '../../../src/adapters/terminal/exit.ts'
import { powerOff } from '../../../src/simulated/faults/damage.ts'
import { installForTest, succeed } from './operated.ts'

it('removes a host only with --give-up, and names that command', async () => {
  const site = await installForTest('swarm-ha')
  powerOff(site.simulation, 'm3')
  await site.sleep(60_000)
  const before = JSON.stringify(site.simulation.shared)
  const { code, next } = await site.type('runbook recover swarm-manager-loss swarm-ha.yml --without m3 --yes')
  expect([code, next]).toEqual([
    exits.refused,
    ['runbook recover swarm-manager-loss swarm-ha.yml --give-up m3'],
  ])
  expect(JSON.stringify(site.simulation.shared)).toBe(before)
  await succeed(site, `${next[0]} --yes`)
})
