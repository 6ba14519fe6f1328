import { expect, it } from 'vitest'
import { simulateReplicaCrash } from '../../../src/simulated/state/dtr.ts'
import { getSimulatedDtr } from '../../../src/simulated/state/dtr.ts'
import { ensureEngineState } from '../../../src/simulated/state/docker.ts'
import { findReplicaId } from '../../unit/products/rawDamage.ts'
import { installForTest, succeed } from './operated.ts'

it('repairs DTR only once the user has named one of the replicas that may have the newest data', async () => {
  const site = await installForTest('dtr-ha')
  const { simulation } = site
  for (const host of ['d1', 'd3']) {
    const id = findReplicaId(simulation, host)
    const { containers, volumes } = ensureEngineState(simulation, host)
    simulateReplicaCrash(simulation, id)
    for (const objects of host === 'd1' ? [containers, volumes] : [containers])
      for (const name of Object.keys(objects)) if (name.endsWith(id)) Reflect.deleteProperty(objects, name)
  }
  const recover = 'runbook recover dtr-majority-loss dtr-ha.yml'
  const repair = 'runbook repair dtr-ha.yml'
  for (const command of [recover, repair]) {
    const { code, text } = await site.type(`${command} --yes`)
    expect([code, text]).toEqual([19, expect.stringContaining(`${command} --survivor d3 --yes`)])
  }
  const wrong = await site.type(`${recover} --survivor d1 --yes`)
  expect([wrong.code, wrong.text]).toEqual([12, expect.stringContaining('the newest data is on d2 or d3')])
  const { text } = await succeed(site, `${repair} --survivor d3 --yes --verbose`)
  expect(text).toContain('Rebuild DTR from the replica on d3')
  expect(Object.keys(getSimulatedDtr(simulation)?.members ?? {})).toHaveLength(3)
})
