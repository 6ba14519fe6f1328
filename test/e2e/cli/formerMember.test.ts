import { expect, it } from 'vitest'
import { getOsState } from '../../../src/os/bareHost.ts'
import { editPlaybook, installForTest, succeed } from './operated.ts'

const APPLY = 'runbook apply registry-ha.yml --yes'

it('refuses to leave a removed member running, and stops it once the playbook lists its host', async () => {
  const site = await installForTest('registry-ha')
  editPlaybook(site, '[r1, r2, r3]', '[r1, r2]')
  editPlaybook(site, '  r3:', '  # r3:')
  const { code, text } = await site.type(APPLY)
  expect([code, text]).toEqual([12, expect.stringMatching(/RB1054.*put r3 back under 'hosts'/)])
  editPlaybook(site, '  # r3:', '  r3:')
  await succeed(site, APPLY)
  expect(getOsState(site.simulation, 'r3').services['docker-registry']?.active).not.toBe(true)
  await succeed(site, 'runbook plan registry-ha.yml --detailed-exitcode')
  await succeed(site, 'runbook status registry-ha.yml')
})
