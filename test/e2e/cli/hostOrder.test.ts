import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import type { Plan } from '../../../src/plan/step.ts'
import { findReachable } from '../../../src/procedures/customSteps/place.ts'
import { installForTest } from './operated.ts'

const SWARM = `runbook: 1
name: wiki
hosts: { m1: 192.0.2.1, m2: 192.0.2.2, m3: 192.0.2.3 }
docker: { version: '26.1', install: { manager: apt, packages: [docker.io] } }
swarm: { managers: [m1, m2, m3] }
`
const FIRST = `facts: { role: { argv: [cat, /etc/role], after: first } }
steps:
  - { name: first, command: 'true' }`
const PLAIN = 'command: work'
const IRREVERSIBLE = `${PLAIN}, risk: irreversible`
const ON_PRIMARY = 'when: facts.role == "primary"'
const ON_STANDBY = 'when: facts.role == "standby"'
const STOP = 'service: { name: docker, state: stopped }'
const START = 'service: { name: docker, state: running }'

/** Plans steps with the names a, b, c and so on. */
async function planSteps(actions: readonly string[], flags = '') {
  const site = await installForTest('wiki', SWARM)
  const lines = actions.map((action, i) => `\n  - { name: ${'abcd'[i]}, ${action} }`)
  writeFileSync(join(site.folder, 'wiki.yml'), SWARM + FIRST + lines.join(''))
  const { stdout, text } = await site.type(`runbook plan wiki.yml --json${flags}`)
  expect(stdout, text).not.toBe('')
  const { plan, findings } = JSON.parse(stdout) as { plan: Plan; findings: { code: string }[] }
  const getNeeds = (id: string) => plan.steps.find(step => step.id.endsWith(id))?.needs ?? []
  const waits = (step: string, other: string) =>
    [...findReachable([step], getNeeds)].some(id => id.endsWith(other))
  return { waits, codes: findings.map(({ code }) => code) }
}

it.each([
  [PLAIN, PLAIN, false],
  [`${PLAIN}, ${ON_PRIMARY}`, PLAIN, true],
  [PLAIN, `${PLAIN}, ${ON_STANDBY}`, true],
  [PLAIN, IRREVERSIBLE, true],
  [PLAIN, 'forEach: [x, y], command: "rm -r /srv/${{ item }}"', true],
  ['waitFor: { port: 80 }', PLAIN, true],
])('after { %s }, { %s } waits for the other hosts: %s', async (a, b, isExpected) => {
  const { waits } = await planSteps([a, b, PLAIN])
  const name = b.startsWith('forEach') ? 'b-x' : 'b'
  expect([waits(`m1:${name}`, 'm3:a'), waits(`m3:${name}`, 'm1:a')]).toEqual([isExpected, isExpected])
})

it('waits for no host that is left out', async () => {
  const { waits } = await planSteps([PLAIN, IRREVERSIBLE], ' --without m3')
  expect([waits('m1:b', 'm2:a'), waits('m1:b', 'm3:a')]).toEqual([true, false])
})

it('still takes members down one at a time, and waits for the steps before their stop', async () => {
  const { waits, codes } = await planSteps([PLAIN, STOP, IRREVERSIBLE, START])
  expect([waits('m2:b', 'm1:d'), waits('m1:c', 'm3:a'), waits('m1:c', 'm3:b')]).toEqual([true, true, false])
  expect(codes).not.toContain('RB0868')
  expect(codes).not.toContain('RB1255')
})

it('is refused if that lets a step overtake one with another condition', async () => {
  const { codes } = await planSteps([`${STOP}, ${ON_PRIMARY}`, `${PLAIN}, ${ON_STANDBY}`, START])
  expect(codes).toContain('RB1255')
})
