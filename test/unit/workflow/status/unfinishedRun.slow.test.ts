import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, onTestFinished } from 'vitest'
import type { StatusReport } from '../../../../src/views/status.ts'
import { operate } from '../../../e2e/cli/operated.ts'

const PLAYBOOK = `runbook: 1
name: site
hosts: { h1: { address: 198.51.100.11 }, h2: { address: 198.51.100.12 } }
steps:
  - { name: First, file: { path: /etc/a, content: a } }
  - { name: Once, command: { argv: [once], timeoutSeconds: 60 } }
  - { name: Last, file: { path: /etc/motd, source: files/motd } }
`

/** Leaves a run in doubt, which keeps its hosts locked. */
async function interrupt(slowHost?: string) {
  let isLosing = true
  const site = await operate('site', PLAYBOOK, connect => async host => {
    if (host.name === slowHost) await sleep(300)
    const session = await connect(host)
    return {
      ...session,
      exec: (line, options) =>
        line.argv[0] === 'once'
          ? Promise.resolve({ code: isLosing ? undefined : 0, stdout: '', stderr: '' })
          : session.exec(line, options),
    }
  })
  onTestFinished(site.close)
  const { code, text } = await site.type('runbook apply site.yml --yes')
  expect(code).toBe(17)
  isLosing = false
  const status = async (): Promise<StatusReport> =>
    JSON.parse(
      /\{.*\}/.exec((await site.type('runbook status site.yml --json')).text)?.[0] ?? '',
    ) as StatusReport
  const loseFolder = (): void => rmSync(join(site.folder, '.runbook'), { recursive: true })
  const edit = (file: string, from: string | RegExp, to: string): void =>
    writeFileSync(join(site.folder, file), readFileSync(join(site.folder, file), 'utf8').replace(from, to))
  return { site, status, loseFolder, edit, id: /runbook resume (\S+)/.exec(text)?.[1] ?? '' }
}

it('names a run that broke off, and advises only to resume it, from a host if its folder is elsewhere', async () => {
  const { site, status, loseFolder, id } = await interrupt()
  expect((await site.type('runbook status site.yml')).text).toMatch(`Run ${id} (`)
  expect(await status()).toMatchObject({ run: { state: 'resumable' }, next: [`runbook resume ${id}`] })
  loseFolder()
  expect((await status()).next).toEqual(['runbook resume site.yml --from-host h1'])
  expect(await site.type('runbook apply site.yml --yes')).toMatchObject({
    code: 14,
    next: ['runbook status site.yml'],
  })
  expect(await site.type('runbook abandon site.yml --from-host h1')).toMatchObject({ code: 0 })
  expect((await status()).run).toBeUndefined()
})

it('does not call hosts ok that an interrupted run holds, although they match the playbook', async () => {
  const { status, edit } = await interrupt()
  edit('site.yml', / {2}- \{ name: Once[^]*/, '')
  expect(await status()).toMatchObject({ drift: [], verdict: 'at risk' })
})

it('advises to fetch a run from the first host, even if another answers sooner', async () => {
  const { status, loseFolder } = await interrupt('h1')
  loseFolder()
  expect((await status()).next).toEqual(['runbook resume site.yml --from-host h1'])
})

it('advises nothing while a run is at work', async () => {
  const { site, status } = await interrupt()
  for (const { custody } of Object.values(site.simulation.hosts))
    for (const lease of custody?.leases ?? []) Reflect.deleteProperty(lease, 'ended')
  expect(await status()).toMatchObject({ run: { interrupted: false }, next: [] })
})

it('advises nothing while a host of the run is silent, and gives it up once the playbook does without that host', async () => {
  const { site, status, edit, id } = await interrupt()
  Object.assign(site.simulation.hosts['h2'] ?? {}, { up: false })
  const waiting = await status()
  expect(waiting).toMatchObject({ run: { state: 'waiting' }, next: [] })
  expect(waiting.run?.advice).toContain(`runbook abandon ${id}`)
  edit('site.yml', ', h2: { address: 198.51.100.12 }', '')
  expect((await status()).next).toEqual([`runbook abandon ${id}`])
})

it('advises a new plan for a reinstalled host, as resume does', async () => {
  const { site, status, id } = await interrupt()
  site.reinstall(['h2'])
  const next = [`runbook resume ${id} --replan`]
  expect(await status()).toMatchObject({ run: { state: 'outdated' }, next })
  expect(await site.type(`runbook resume ${id}`)).toMatchObject({ code: 13, next })
})

it('advises a new plan if a file has changed that the run has yet to send', async () => {
  const { site, status, edit, id } = await interrupt()
  edit('files/motd', /$/, 'more')
  expect((await status()).next).toEqual([`runbook resume ${id} --edited`])
  // These hosts keep no trace of the command, so a person has to say how it ended.
  const { text } = await site.type(`runbook resume ${id} --edited --yes`)
  const [assumed] = /runbook resume \S+ --edited --assume \S+/.exec(text) ?? expect.fail(text)
  expect(await site.type(`${assumed} --yes`)).toMatchObject({ code: 0 })
})

it('leaves it to a person to break the lock of a run without any copy', async () => {
  const { site, status, loseFolder } = await interrupt()
  loseFolder()
  for (const { custody } of Object.values(site.simulation.hosts)) Object.assign(custody ?? {}, { kept: {} })
  const report = await status()
  expect(report).toMatchObject({ run: { state: 'withoutCopy' }, next: [] })
  expect(report.run?.advice).toContain('runbook lock break site.yml --reason')
})
