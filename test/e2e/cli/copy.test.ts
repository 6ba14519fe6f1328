import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { sha256Hex } from '../../../src/plan/canonical.ts'
import { createTempFolder } from '../../support/tempFolder.ts'
import { runReal } from '../../unit/steps/real.ts'
import { waits, writtenPlaybooks } from '../../unit/steps/written.ts'
import { operate } from './operated.ts'

const HEAD = 'runbook: 1\nname: own\nhosts: { h1: 198.51.100.1, h2: 198.51.100.2 }\nvars: { from: h1 }\n'
const toSteps = (...steps: string[]): string =>
  `steps:\n${steps.map((step, i) => `  - { name: s${i}, ${step} }\n`).join('')}`
const DUMP = 'hosts: h1, command: echo rows > /dump'
const COPY = 'copy: { from: "${{ vars.from }}", source: /dump, path: /srv/dump }'

async function open(...steps: string[]) {
  const site = await operate('own', HEAD + toSteps(...steps))
  onTestFinished(site.close)
  return site
}

describe('copy and fetch on simulated hosts', () => {
  const { told, planned } = writtenPlaybooks(HEAD)

  it('shows each in one line, and moves a file that does not exist when the plan is made', async () => {
    const site = await open(DUMP, `hosts: h2, ${COPY}`, 'hosts: h2, fetch: { source: /srv/dump }')
    const { text } = await site.type('runbook plan own.yml')
    expect(text).toContain('h1:/dump -> /srv/dump, mode 0600')
    expect(text).toContain('/srv/dump -> .runbook/downloads/HOST/ on the controller')
    expect((await site.type('runbook apply own.yml --yes')).code).toBe(0)
    expect(site.simulation.hosts['h2']?.files['/srv/dump']).toMatchObject({ content: 'rows\n', mode: '0600' })
    expect(readFileSync(join(site.folder, '.runbook/downloads/h2/srv/dump'), 'utf8')).toBe('rows\n')
  })

  it('leaves the original alone on the source host', async () => {
    const steps = await planned(toSteps('copy: { from: h1, source: /dump, path: /dump, owner: postgres }'))
    expect(steps.map(({ host }) => host)).toEqual(['h2'])
  })

  it('survives every single fault', async () => {
    const site = await open(DUMP, `hosts: h2, ${COPY}`, 'hosts: h2, fetch: { source: /srv/dump }')
    expect(await site.type('runbook rehearse own.yml')).toMatchObject({ code: 0 })
  })

  it('locks the source host, also if --only leaves it out', async () => {
    const site = await open(`hosts: h2, ${COPY}`)
    Object.assign(site.simulation.hosts['h1']?.files ?? {}, { '/dump': { content: 'a', mode: '0600' } })
    expect(await site.type('runbook apply own.yml --yes --only h2')).toMatchObject({ code: 0 })
    expect(site.simulation.hosts['h1']?.custody?.audit).not.toHaveLength(0)
  })

  it('notices a silent source host while planning', async () => {
    const site = await open(`hosts: h2, ${COPY}`)
    Object.assign(site.simulation.hosts['h1'] ?? {}, { up: false })
    expect((await site.type('runbook plan own.yml')).text).toContain('h1 does not answer')
  })

  it('comes between the steps of the source host, although hosts go at their own pace', async () => {
    const steps = await planned(toSteps('command: touch /dump', COPY, 'command: mv /dump /old'))
    expect(waits(steps)).toMatchObject({ 'h2:s1': ['h1:s0', 'h2:s0'], 'h1:s2': ['h1:s1', 'h2:s1'] })
  })

  it('takes the source from a registered output, unless that leads out of the download folder', async () => {
    const fetch = 'fetch: { source: "${{ facts.name }}" }'
    const good = await open(DUMP, 'hosts: h1, command: echo /dump, register: name', `hosts: h1, ${fetch}`)
    expect((await good.type('runbook apply own.yml --yes')).code).toBe(0)
    const bad = await open('command: echo /../../../x, register: name', fetch)
    const { code, text } = await bad.type('runbook apply own.yml --yes')
    expect(text).toContain("the source '/../../../x' is not a plain absolute path")
    expect(code).toBe(15)
  })

  it('leaves the target alone if the checksums differ', async () => {
    const folder = createTempFolder(onTestFinished)
    const [step] = await planned(toSteps(`copy: { from: h1, source: /a, path: ${folder}/b }`))
    const part = step?.run.find(op => 'relay' in op)?.to
    const place = step?.run.find(op => 'exec' in op)?.exec
    if (typeof part !== 'object' || !place) throw new Error('the step has other ops')
    const files = { [part.path]: 'old', [part.part]: 'damaged', [`${part.part}.sha256`]: sha256Hex('new') }
    for (const [path, text] of Object.entries(files)) writeFileSync(path, text)
    expect(runReal(place).stderr).toContain('was not changed')
    expect([readdirSync(folder), readFileSync(part.path, 'utf8')]).toEqual([['b'], 'old'])
  })

  it.each([
    ['copy: { from: h3, source: /a, path: /b }', "there is no host named 'h3'"],
    ['copy: { from: h1, source: /a, path: /b/ }', "'/b/' names a folder"],
    ['copy: { src: a, dest: /b }', "'file'"],
    ['fetch: { source: /a/../b }', 'is not a plain absolute path'],
    [`fetch: { source: '/\${{ secret("env:A") }}' }`, 'a secret is not allowed here'],
  ])('refuses %s', async (step, message) => {
    expect((await told(toSteps(step))).join()).toContain(message)
  })
})
