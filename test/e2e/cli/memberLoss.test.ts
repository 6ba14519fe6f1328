import { expect, it, onTestFinished } from 'vitest'
import { emptyStores, powerOff, powerOn } from '../../../src/models/faults/damage.ts'
import { operateInstalled } from './operated.ts'

it('does not repair a member that cannot start for lack of its marker', async () => {
  const site = await operateInstalled('registry-ha', '')
  onTestFinished(site.close)
  emptyStores(site.simulation)
  powerOff(site.simulation, 'r2')
  powerOn(site.simulation, 'r2')
  const { code, text } = await site.type('runbook recover registry-member-loss registry-ha.yml --yes')
  expect(code, text).toBe(12)
  expect(text).toContain('cannot start on r2 without a marker')
})
