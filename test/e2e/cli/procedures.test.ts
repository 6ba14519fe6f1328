import { readFileSync } from 'node:fs'
import { describe, expect, it, onTestFinished } from 'vitest'
import { waits, writtenPlaybooks } from '../../unit/steps/written.ts'
import { operate } from './operated.ts'

const HEAD =
  'runbook: 1\nname: own\nhosts: { h1: 198.51.100.1, h2: 198.51.100.2 }\nvars: { to: h2, dir: /srv/x }\n'
const NO_TERMINAL = new Error('there is no terminal')
const toSteps = (...steps: string[]): string =>
  `steps:\n${steps.map((step, i) => `  - { name: s${i}, ${step} }\n`).join('')}`

async function apply(rest: string, flags = '') {
  const site = await operate('own', HEAD + rest)
  onTestFinished(site.close)
  return { site, ...(await site.type(`runbook apply own.yml --yes${flags}`, NO_TERMINAL)) }
}

describe('a procedure', () => {
  const { told, planned } = writtenPlaybooks(HEAD)

  it('keeps an output, shows it on another host, and stops at a false condition', async () => {
    const { code, text } = await apply(
      toSteps(
        'hosts: "${{ vars.to }}", command: hostname, register: who',
        'assert: facts.who == "h2"',
        'show: "it is ${{ facts.who }}"',
        'assert: { that: facts.who == host.name, message: "not ${{ facts.who }}" }',
      ),
    )
    expect(text).toContain('h1: it is h2')
    expect(text).toContain('| not h2')
    expect(code).toBe(15)
  })

  it('shows the value of each host in one question, and takes the answer after a value has changed', async () => {
    const facts = 'facts: { n: { argv: [cat, /n], after: s0 } }\n'
    const { site } = await apply(facts + toSteps('command: hostname > /n', 'pause: "Is it ${{ facts.n }}?"'))
    Object.assign(site.simulation.hosts['h1']?.files['/n'] ?? {}, { content: 'other' })
    const { code, text } = await site.type('runbook resume --answer yes', NO_TERMINAL)
    expect(text).toContain('h1: Is it other? h2: Is it h2?')
    expect(code).toBe(0)
  })

  it.each([
    ['', ' --without h1'],
    [', when: host.name == "h2"', ''],
  ])('asks without the first host%s%s', async (when, flags) => {
    expect((await apply(toSteps(`pause: Sure${when}`, 'hosts: h2, command: hostname'), flags)).code).toBe(19)
  })

  it('fails at a false condition although nothing is to be changed', async () => {
    expect((await apply(toSteps('assert: host.name == "h1"'))).code).toBe(15)
  })

  const whole = writtenPlaybooks('')
  it("promotes only after the check, the question and the stop, in the manual's switchover", async () => {
    const [playbook = ''] = /# switchover.yml[^`]*/.exec(readFileSync('docs/steps.md', 'utf8')) ?? []
    expect(waits(await whole.planned(playbook))).toMatchObject({
      'db1:confirm': ['db1:standby-follows', 'db2:standby-follows'],
      'db1:stop-the-primary': ['db1:confirm'],
      'db2:promote': ['db1:stop-the-primary'],
    })
  })

  it('waits for all hosts after a check, and in lockstep', async () => {
    const group = 'lockstep: true, steps: [{ name: a, command: a }, { name: b, command: b }]'
    const needs = waits(await planned(toSteps('assert: "true"', 'command: x', group)))
    expect(needs).toMatchObject({ 'h1:s1': ['h1:s0', 'h2:s0'], 'h1:b': ['h1:a', 'h2:a'] })
  })

  it.each([
    'rm -rf ${{ vars.dir }}',
    'find /srv/x -exec rm {} +',
    'find /srv/x | xargs rm',
    'cd /srv/x && rm -rf ./*',
  ])('rates %s as irreversible', async line => {
    expect((await planned(toSteps(`command: "${line}"`)))[0]?.risk).toBe('irreversible')
  })

  it.each([
    ['hosts: "${{ vars.dir }}", command: a', ['RB0201', 'RB0914']],
    ['command: "a\\nb"', ['RB0966']],
    ['command: "set -eu\\na\\nb"', []],
    ['command: "a &&\\nb <<END\\nc\\nEND\\n"', []],
    ['waitFor: { command: a }', []],
    ['forEach: [a], command: a, register: a', ['RB0903']],
    [`show: '\${{ secret("env:A") }}'`, ['RB0906']],
  ])('reports of %s: %j', async (step, codes) => {
    expect(
      (await told(toSteps(step))).map(line => line.split(' ')[1]).filter(code => code !== 'RB0913'),
    ).toEqual(codes)
  })
})
