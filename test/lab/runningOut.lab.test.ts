import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { issueCertificateUntil } from '../support/certificateUntil.ts'
import { command, must, sleep } from './command.ts'
import { labDown } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { expectExit } from './operator.ts'
import { raiseExample, type Site } from './shipped.ts'
import { diskOf } from './storage.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const NAME = 'registry.example.com'

describe.skipIf(reason !== undefined)("a real registry's certificate and storage run out", () => {
  let site: Site
  const type = (code: number, verb: string, flags = '') =>
    expectExit(site, code, `${verb} ${site.file} ${flags}`.trim())
  const issue = (endMs: number) => issueCertificateUntil(join(site.directory, 'files'), NAME, endMs)

  async function isTrusted(): Promise<boolean> {
    const route = ['--noproxy', '*', '--resolve', `${NAME}:5000:${site.lab.host('r1').address}`]
    const authority = join(site.directory, 'files/registry-ca.pem')
    return (await command(['curl', ...route, '--cacert', authority, `https://${NAME}:5000/v2/`])).code === 0
  }

  beforeAll(async () => {
    site = await raiseExample('registry-ha.yml', { unused: true, without: ['r2', 'r3', 'lb1', 'lb2'] })
    site.remove('loadBalancer')
    site.set('registry.hosts', ['r1'])
    site.set('registry.port', 5000)
    site.set('registry.externalUrl', `https://${NAME}:5000`)
    issue(Date.now() + 365 * 86_400_000)
    await type(0, 'apply', '--yes')
  })
  afterAll(async () => {
    await labDown()
    site.discard()
  })

  test('a certificate before its end, after it, and renewed', async () => {
    const endMs = Date.now() + 60_000
    issue(endMs)
    await type(0, 'apply', '--yes')
    expect(await type(18, 'status')).toMatch(/AT RISK.*Get a new registry certificate/)
    expect(await isTrusted()).toBe(true)
    await sleep(endMs + 2000 - Date.now())
    expect(await isTrusted()).toBe(false)
    expect(await type(18, 'status')).toMatch(/DOWN.*certificate has expired/)
    issue(Date.now() + 365 * 86_400_000)
    expect(await type(18, 'status')).toMatch(/DOWN.*next: runbook repair/)
    await type(0, 'repair', '--yes')
    expect(await isTrusted()).toBe(true)
    expect(await type(0, 'status', '--format prometheus')).toMatch(
      /item="registry certificate".*disk_free_bytes/,
    )
  })

  test('a storage that fills', async () => {
    await site.lab.fillStorage()
    expect(await type(18, 'status')).toMatch(/DOWN.*Free disk space/)
    await must(['truncate', '--size=-1M', join(diskOf(site.lab.layout), 'filler')])
    expect(await type(18, 'status')).toMatch(/AT RISK.*MB free.*enlarge the storage/)
    await site.lab.freeStorage()
    await type(0, 'status')
  })
})
