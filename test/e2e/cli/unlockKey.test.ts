import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { exits } from '../../../src/adapters/terminal/exit.ts'
import { ensureEngineState } from '../../../src/simulated/state/docker.ts'
import { installForTest } from './operated.ts'

const PLAYBOOK = `runbook: 1
name: wiki
hosts: { m1: 192.0.2.1, m2: 192.0.2.2, m3: 192.0.2.3 }
docker: { version: '26.1', install: { manager: apt, packages: [docker.io] } }
swarm: { managers: [m1, m2, m3], autolock: true, unlockKey: env:UNSET }
`
const MISSING = /a secret is missing.*UNSET is not set/

it.each([
  ['is missed before a run that needs it', ['m1', 'm2', 'm3'], exits.unanswered],
  ['is not missed while a manager tells it', ['m3'], exits.ok],
])('the unlock key %s', async (_, locked, wanted) => {
  const site = await installForTest('wiki', PLAYBOOK)
  for (const host of locked)
    ensureEngineState(site.simulation, host).halted = { state: 'locked', said: 'locked' }
  site.simulation.clockMs += 60_000
  const { code, text } = await site.type('runbook recover swarm-locked wiki.yml --yes')
  expect([code, MISSING.test(text)], text).toEqual([wanted, wanted !== exits.ok])
})

it('the unlock key is missed before a drill stops the majority of the managers', async () => {
  const site = await installForTest('wiki', PLAYBOOK)
  const drill = `drill: 1
name: majority
cluster: wiki.yml
canaries: { from: m1, url: 'http://192.0.2.1/' }
phases:
  - fault: { faults: [{ do: stop-engine, on: { hosts: [m2, m3] }, undoAfter: 3h }] }
  - recover: { recipe: swarm-quorum-loss, on: { hosts: [m2, m3] } }
`
  writeFileSync(join(site.folder, 'drill.yml'), drill)
  const { code, text } = await site.type('runbook drill run drill.yml --mode live --yes')
  expect([code, text]).toEqual([exits.unanswered, expect.stringMatching(MISSING)])
  expect((await site.type('runbook status wiki.yml')).code).toBe(exits.ok)
  expect((await site.type('runbook drill run drill.yml --mode readiness --yes')).text).not.toMatch(MISSING)
})
