import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { forgetSetValues } from '../../../src/adapters/terminal/setValues.ts'
import { writtenPlaybooks } from '../../unit/steps/written.ts'
import { operate } from './operated.ts'

const HEAD = 'runbook: 1\nname: own\nhosts: { h1: { address: 198.51.100.1, roles: [web] } }\n'
const NO_TERMINAL = new Error('there is no terminal')
const { told, planned } = writtenPlaybooks(HEAD)

async function listCodes(rest: string, files: { readonly [name: string]: string } = {}) {
  return (await told(rest, files)).map(line => line.split(' ')[1]).filter(code => code !== 'RB0913')
}

async function apply(rest: string, token = '', flags = '') {
  const site = await operate('own', HEAD + rest)
  onTestFinished(site.close)
  onTestFinished(forgetSetValues)
  writeFileSync(join(site.folder, 'token'), token, { mode: 0o600 })
  const screen = await site.type(`runbook apply own.yml --yes${flags}`, NO_TERMINAL)
  return { ...screen, site, files: site.simulation.hosts['h1']?.files ?? {} }
}

describe('a secret', () => {
  const VARS = `vars: { token: '\${{ secret("file:token") }}' }\n`

  it.each(['vars.token != "changeme"', '!(vars.token in ["changeme", "admin"])'])(
    'is compared by its value in %s',
    async that => {
      const playbook = `${VARS}steps: [{ name: Changed, assert: '${that}' }]`
      const [unchanged, changed] = [await apply(playbook, 'changeme'), await apply(playbook, 'other-value')]
      expect([unchanged.code, changed.code], unchanged.text + changed.text).toEqual([15, 0])
    },
  )

  it('chooses the steps by its value', async () => {
    const step = (name: string, operator: string): string =>
      `  - { name: ${name}, when: 'vars.token ${operator} "changeme"', command: touch /${name} }\n`
    const { files, text } = await apply(
      `${VARS}steps:\n${step('same', '==')}${step('other', '!=')}`,
      'changeme',
    )
    expect(['/same' in files, '/other' in files], text).toEqual([true, false])
  })

  it.each([`command: 'a \${{ item.key == "none" ? "-n" : "" }}'`, 'template: { source: t, path: /a }'])(
    'is not compared where the plan would depend on it: %s',
    async action => {
      const playbook = `steps: [{ name: Use, forEach: [{ name: ann, key: '\${{ secret("env:KEY") }}' }], ${action} }]`
      expect(await listCodes(playbook, { t: '{% if item.key != "none" %}a{% endif %}' })).toEqual(['RB0967'])
    },
  )

  it('is not made of data that only looks like a reference', async () => {
    const steps = `steps:
  - { name: Ask, command: hostname, register: who }
  - { name: Check, assert: 'vars.data.secret == "cmd:id" && facts.who == "h1"' }`
    const playbook = `vars: { data: { secret: 'cmd:id' } }\n${steps}`
    expect(JSON.stringify(await planned(playbook))).not.toContain('"secret":')
    expect((await apply(playbook)).code).toBe(0)
  })

  it('is refused if it is too short to be masked', async () => {
    const playbook = `${VARS}steps: [{ name: Use, command: { argv: [touch, /a], env: { A: '\${{ vars.token }}' } } }]`
    const refused = await apply(playbook, 'q7z')
    expect([refused.text.includes('RB0973'), '/a' in refused.files], refused.text).toEqual([true, false])
    const accepted = await apply(
      `accept: [{ code: RB0973, reason: the lock has three digits }]\n${playbook}`,
      'q7z',
    )
    expect(accepted.code, accepted.text).toBe(0)
  })
})

it.each([
  ['{% if vars.debug %}a{% endif %}', ['RB0115']],
  ['{% if false %}a{% elsif vars.debug %}b{% endif %}', ['RB0115']],
  ['{% for i in (1..2) %}{% unless vars.debug %}a{% endunless %}{% endfor %}', ['RB0115']],
  ['{% if true and vars.debug %}a{% endif %}', ['RB0115']],
  ['{% if vars.debug != false %}a{% endif %}', ['RB0115']],
  ['PermitRootLogin {{ vars.debug }}{% if vars.debug == "no" %}a{% endif %}', []],
])('the word no in %s gives %j', async (t, codes) => {
  const playbook = 'vars: { debug: no }\nsteps: [{ name: Use, template: { source: t, path: /a } }]'
  expect(await listCodes(playbook, { t })).toEqual(codes)
})

describe('a variable', () => {
  const FILES = { 'zone.yml': 'vars: { zone: UTC }\nsteps: [{ name: Zone, show: "${{ vars.zone }}" }]' }

  it.each([
    ['vars: { zone: CET }', '', ['RB0227']],
    ['roles: { web: { vars: { zone: CET } } }', '', ['RB0227']],
    ['vars: { zone: UTC }', '', []],
    ['vars: { zone: CET }', ', with: { zone: UTC }', []],
  ])('of a step file beside %s%s gives %j', async (vars, passed, codes) => {
    expect(await listCodes(`${vars}\nsteps: [{ uses: zone.yml${passed} }]`, FILES)).toEqual(codes)
  })

  it('may be accepted as different from the default', async () => {
    const accept = 'accept: [{ code: RB0227, reason: they are two different things }]'
    expect(await listCodes(`${accept}\nvars: { zone: CET }\nsteps: [{ uses: zone.yml }]`, FILES)).toEqual([])
  })

  it('that nothing reads cannot be set', async () => {
    const playbook = 'vars: { a: 1, b: 1 }\nsteps: [{ name: Show, show: "${{ vars.a }}" }]'
    expect((await apply(playbook, '', ' --set a=2')).code).toBe(0)
    expect((await apply(playbook, '', ' --set b=2')).text).toContain('error[RB0227]')
  })
})

it('refuses a pattern as a path', async () => {
  const playbook = 'steps: [{ name: Clear, file: { path: /srv/*.csv, state: absent } }]'
  await expect(planned(playbook)).rejects.toThrow('is not expanded')
})

it('downloads a file without a checksum again if its URL changes', async () => {
  const { site } = await apply(
    'vars: { n: 1 }\nsteps: [{ name: Tool, download: { url: "https://example.org/tool-${{ vars.n }}", path: /opt/tool } }]',
  )
  const getContent = () => site.simulation.hosts['h1']?.files['/opt/tool']
  Object.assign(getContent() ?? {}, { content: 'kept' })
  await site.type('runbook apply own.yml --yes', NO_TERMINAL)
  expect(getContent()?.content).toBe('kept')
  await site.type('runbook apply own.yml --yes --set n=2', NO_TERMINAL)
  expect(getContent()?.content).toBe('https://example.org/tool-2')
})
