import { expect, it, onTestFinished } from 'vitest'
import { stopService } from '../../../src/simulated/faults/damage.ts'
import { installForTest, operate, operateInstalled } from './operated.ts'
import { replaceAnswers } from './wrapSessions.ts'

const NO_ANSWER = { code: undefined, stdout: '', stderr: 'the question was not answered in time' }

/** Makes the queries time out whose host and command match. */
const timeOut = (pattern: RegExp) =>
  replaceAnswers((argv, host) => (pattern.test(`${host} ${argv.join(' ')}`) ? NO_ANSWER : undefined))

it.each([
  ['minimal', /^/, 'UCP and DTR'],
  ['minimal', /^d1 .*runbook-dtr-replica/s, 'DTR'],
  ['minimal', /^m1 .*runbook-ucp .*_ping/s, 'UCP'],
  ['swarm-ha', /^m\d docker info/, 'the swarm'],
  ['registry-ha', /runbook-registry-/, 'the registry'],
])('%s offers no installation while %s times out', async (name, pattern, parts) => {
  const site = await installForTest(name, '', timeOut(pattern))
  const plan = await site.type(`runbook plan ${name}.yml`)
  const markdown = await site.type(`runbook plan ${name}.yml --format md`)
  const apply = await site.type(`runbook apply ${name}.yml`)
  for (const { text } of [plan, markdown, apply]) {
    expect(text).toContain(`${name}: could not see the cluster`)
    expect(text).toContain(`the state of ${parts} is unknown`)
    expect(text).not.toMatch(/Install|no downtime|runbook apply/)
    expect(text.length).toBeLessThan(800)
  }
  expect(plan).toMatchObject({ code: 0, next: [`runbook status ${name}.yml`] })
  expect(apply.code).toBe(11)
})

it('only warns a script, whose apply installs nothing on a guess', async () => {
  const site = await installForTest('minimal', '', timeOut(/^d1 .*runbook-dtr-replica/s))
  const readHost = () => ({ ...structuredClone(site.simulation.hosts['d1']), custody: undefined })
  const before = readHost()
  const { code, text } = await site.type('runbook apply minimal.yml --yes')
  expect(code).toBe(15)
  expect(text).toContain('RB1148')
  expect(readHost()).toEqual(before)
})

it('keeps the exit code and the JSON for scripts', async () => {
  const site = await installForTest('minimal', '', timeOut(/^/))
  const { code, text } = await site.type('runbook plan minimal.yml --json --detailed-exitcode')
  expect(text).toMatch(/"counts":.*"RB1148".*"steps":\[\{/)
  expect(code).toBe(2)
})

it('plans for bare hosts, for a stopped cluster, and beside a host that is left out', async () => {
  const bare = await operate('minimal', '')
  const stopped = await operateInstalled('minimal', '')
  const slow = await operateInstalled('registry-ha', '', timeOut(/^r3 /))
  for (const site of [bare, stopped, slow]) onTestFinished(site.close)
  for (const host of ['m1', 'd1']) stopService(stopped.simulation, host, 'docker')
  expect((await bare.type('runbook plan minimal.yml')).next).toEqual(['runbook apply minimal.yml'])
  expect((await stopped.type('runbook plan minimal.yml')).next).toEqual(['runbook apply minimal.yml'])
  expect((await slow.type('runbook plan registry-ha.yml')).text).toContain('--without r3')
  expect((await slow.type('runbook plan registry-ha.yml --without r3')).text).not.toContain('RB1148')
})
