import { expect, it, onTestFinished } from 'vitest'
import { editPlaybook, operate, succeed } from './cli/operated.ts'

it('applies a playbook, runs a drill, and reviews an edit', async () => {
  const site = await operate('registry-ha', '')
  onTestFinished(site.close)

  await succeed(site, 'runbook apply registry-ha.yml')
  expect((await succeed(site, 'runbook status registry-ha.yml')).lines[0]).toBe('registry-ha: ok')

  const drill = await succeed(site, 'runbook drill run drills/registry-member-loss.yml')
  expect(drill.text).toContain('every objective met')

  editPlaybook(site, /^registry:\n/m, 'registry:\n  foreignLayers: [https://layers.example.com/]\n')
  const review = await succeed(site, 'runbook plan registry-ha.yml --format md')
  expect(review.text).toMatch(/registry-ha: \d+ changes/)
})
