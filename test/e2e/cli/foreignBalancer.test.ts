import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { sha256Hex } from '../../../src/plan/canonical.ts'
import { operate, rewritePlaybook, succeed } from './operated.ts'

it.each([
  ['/etc/haproxy/haproxy.cfg', 'RB0873'],
  ['/etc/keepalived/keepalived.conf', 'RB0637'],
])('replaces a foreign %s only as the refusal advises', async (path, code) => {
  const site = await operate('registry-ha', '')
  onTestFinished(site.close)
  const files = site.simulation.hosts['lb1']?.files ?? {}
  files[path] = { content: '# of the shop\n', mode: '0644' }
  const refused = await site.type('runbook apply registry-ha.yml --yes')
  expect([refused.code, refused.text]).toEqual([12, expect.stringContaining(`refused the plan: ${code}`)])
  expect(files[path].content).toBe('# of the shop\n')
  const [entry = ''] = /accept: \[.*?\]/.exec(refused.text) ?? []
  rewritePlaybook(site, text => `${text}${entry.replace('WHY', 'the shop has moved')}\n`)
  await succeed(site, 'runbook plan registry-ha.yml -o plan.json')
  const saved = readFileSync(join(site.folder, 'plan.json'), 'utf8')
  expect(['of the shop', sha256Hex('# of the shop\n')].filter(text => saved.includes(text))).toEqual([])
  files[path] = { content: '# of the new shop\n', mode: '0644' }
  expect((await site.type('runbook apply plan.json --yes')).text).toContain('the saved plan is stale')
  await succeed(site, 'runbook plan registry-ha.yml -o plan.json')
  await succeed(site, 'runbook apply plan.json --yes')
})
