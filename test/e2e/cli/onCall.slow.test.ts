// What the person on call is told, when a repair cannot simply run to its end.
import { expect, it } from 'vitest'
import { powerOff, stopService } from '../../../src/simulated/faults/damage.ts'
import { createBareHost } from '../../../src/os/bareHost.ts'
import { editPlaybook, installForTest } from './operated.ts'

it('says that clients are served before it asks to give up a host, and again after a no', async () => {
  const site = await installForTest('swarm-ha')
  for (const host of ['m1', 'm2', 'w1', 'w2']) stopService(site.simulation, host, 'docker')
  powerOff(site.simulation, 'm3')
  const { code, text } = await site.type('runbook repair swarm-ha.yml', 'y')
  expect(text).toMatch(
    /Clients are served.* not urgent.*.declares m3 lost.* not confirmed .* Clients are served/,
  )
  expect(code, text).toBe(19)
})

it('does not call a manager silent that has a successor, and works', async () => {
  const site = await installForTest('shop/production')
  editPlaybook(site, /m1/g, 'm4')
  editPlaybook(site, '198.51.100.11', '198.51.100.14')
  const { text } = await site.type('runbook status shop/production.yml')
  expect(text).toContain('working member')
  expect(text).not.toMatch(/[Ee]ngine does not answer|as a node again/)
})

it('names the variable of a secret that differs from what the members run with', async () => {
  const site = await installForTest('registry-ha')
  powerOff(site.simulation, 'r2')
  editPlaybook(site, /r2/g, 'r4')
  editPlaybook(site, '198.51.100.22', '198.51.100.24')
  site.simulation.hosts['r4'] = createBareHost('r4', '198.51.100.24')
  editPlaybook(site, 'env:REGISTRY_SECRET', 'env:S3_SECRET')
  const { text } = await site.type('runbook repair registry-ha.yml --yes --give-up r2')
  expect(text).toContain('S3_SECRET')
})

it('shows the status of a swarm whose playbook has two managers left, and removes the third', async () => {
  const site = await installForTest('swarm-ha')
  powerOff(site.simulation, 'm3')
  editPlaybook(site, '[m1, m2, m3]', '[m1, m2]')
  editPlaybook(site, /^ +m3: .*\n/gm, '')
  const status = await site.type('runbook status swarm-ha.yml')
  expect(status.text).toMatch(/AT RISK\. Clients are served.* next: runbook apply swarm-ha.yml --prune/)
  const { code, text } = await site.type('runbook apply swarm-ha.yml --prune --yes')
  expect([code, text]).toEqual([0, expect.stringMatching(/warning\W*RB0321/)])
})
