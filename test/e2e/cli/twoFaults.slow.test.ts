import { expect, it } from 'vitest'
import { powerOff, stopService } from '../../../src/simulated/faults/damage.ts'
import { editPlaybook, installForTest } from './operated.ts'

async function openEditedSite(name: string, before: string, after: string) {
  const site = await installForTest(name)
  editPlaybook(site, before, after)
  return site
}

it('lets an upgrade wait while a manager is away', async () => {
  const site = await openEditedSite('dtr-ha', '2.7.6', '2.7.7')
  await site.type('runbook backup create dtr-ha.yml --yes')
  powerOff(site.simulation, 'm3')
  await site.type('runbook recover ucp-manager-loss dtr-ha.yml --give-up m3 --yes')
  const { text, next } = await site.type('runbook status dtr-ha.yml')
  expect(text).toContain('A playbook edit is waiting: dtr.version (upgrade to 2.7.7).')
  expect(next.filter(line => line.includes('apply'))).toEqual([])
})

it('sets a wiped worker up again without the release of an edited stack', async () => {
  const site = await openEditedSite('stack', '1.27-alpine', '1.28-alpine')
  site.reinstall(['w1'])
  site.simulation.clockMs += 60_000
  const { text, next } = await site.type('runbook status stack.yml')
  expect(text).toContain('A playbook edit is waiting: stacks.shop.')
  expect(next).toEqual(['runbook repair stack.yml'])
  const recovery = await site.type('runbook recover worker-loss stack.yml --yes')
  expect(recovery.code, recovery.text).toBe(0)
  const after = await site.type('runbook status stack.yml')
  expect(after.text).toMatch(/stack: ok.* web 1\.27-alpine/)
  expect(after.next).toEqual([])
})

it("only starts a stopped engine while another service's node is away", async () => {
  const site = await installForTest('volumes')
  powerOff(site.simulation, 'w1')
  stopService(site.simulation, 'w2', 'docker')
  const next = await site.adviseByHand()
  expect(next).toEqual(['runbook recover power-cut volumes.yml --without w1 --dry-run'])
  expect((await site.type('runbook recover power-cut volumes.yml --without w1 --yes')).code).toBe(0)
})

async function openBackedUpVolumes() {
  const site = await installForTest('volumes')
  expect((await site.type('runbook backup create volumes.yml --yes')).code).toBe(0)
  return site
}

it('calls no volume lost whose node is only off, also when the swarm is lost', async () => {
  const site = await openBackedUpVolumes()
  site.reinstall(['m1'])
  powerOff(site.simulation, 'w2')
  expect((await site.type('runbook status volumes.yml')).text).toContain("Gone: the swarm's state. ")
})

it('only starts a stopped engine while a lost volume would refuse the rest of an apply', async () => {
  const site = await openBackedUpVolumes()
  site.reinstall(['w1'])
  stopService(site.simulation, 'w2', 'docker')
  site.simulation.clockMs += 60_000
  const next = await site.adviseByHand()
  expect(next).toEqual(['runbook recover power-cut volumes.yml --dry-run'])
})
