import { once } from 'node:events'
import { truncateSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { createBareSimulation } from '../../../src/os/bareHost.ts'
import { bucket } from '../../unit/adapters/stores/bucket.ts'
import { operate, type Operated } from './operated.ts'

const ACCEPT = 'accept: [{ code: RB0523, reason: the backups hold made-up keys }]\n'

async function installAndBackUpTwice(store: string): Promise<Operated> {
  const site = await operate('registry-ha', `backup: { to: ${store} }\n${ACCEPT}`)
  for (const command of ['apply', 'backup create --backup old', 'backup create --backup new']) {
    const screen = await site.type(`runbook ${command} registry-ha.yml --yes`)
    expect(screen.code, screen.text).toBe(0)
  }
  return site
}

describe('a bucket with archived backups', () => {
  let archived = /^$/
  const server = createServer(bucket(new Map(), { isArchived: key => archived.test(key) }))
  let site: Operated
  const type = (command: string) => site.type(`runbook ${command} registry-ha.yml`)

  beforeAll(async () => {
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    site = await installAndBackUpTwice(
      `{ s3: { endpoint: "${endpoint}", region: r, bucket: backups, accessKey: "env:S3_KEY", secretKey: "env:S3_SECRET" } }`,
    )
    const { hosts, shared } = createBareSimulation(site.topology)
    Object.assign(site.simulation, { hosts, shared })
  })
  afterAll(async () => {
    server.close()
    await site.close()
  })

  it.each([/^old\//, /^old\/.*\.tar$/])(
    'lists the backup of %s as unreadable, and uses the other',
    async files => {
      archived = files
      const listed = await type('backup list')
      expect(listed.text).toMatch(
        /old .* unreadable: old\/\S+ cannot be read .* InvalidObjectState .*restore-object/,
      )
      expect(listed.code).toBe(0)
      expect((await type('apply --yes')).text).toContain('--backup new')
      expect(await type('restore --dry-run')).toMatchObject({ code: 0 })
    },
  )

  it.each([/^new\/set\.json$/, /^new\/.*\.tar$/])(
    'restores no older backup unasked if %s is archived',
    async files => {
      archived = files
      const refused = await type('restore --dry-run')
      expect(refused.text).toMatch(/InvalidObjectState.*restore-object.*--backup old/)
      expect(refused.code).toBe(12)
      const repair = await type('repair --dry-run')
      expect(repair.text).toContain('InvalidObjectState')
      expect(repair.text).not.toMatch(/restore the images of backup old/)
      expect(await type('restore --dry-run --backup old')).toMatchObject({ code: 0 })
    },
  )

  it('installs nothing empty if all backups are archived', async () => {
    archived = /./
    const refused = await type('apply --yes')
    expect(refused.text).toMatch(/RB1121.*InvalidObjectState/)
    expect([refused.code, (await type('backup list')).code]).toEqual([12, 12])
  })

  it('repairs from the older backup once that is named', async () => {
    archived = /^new\/set\.json$/
    expect((await type('status')).text).toContain('repair registry-ha.yml --restore old')
    const repaired = await type('repair --restore old --yes')
    expect(repaired.text).toContain('restore the images of backup old')
    expect(repaired.code, repaired.text).toBe(0)
  })
})

it('lists a backup with a huge set.json as unreadable', async () => {
  const site = await installAndBackUpTwice('{ directory: backups }')
  onTestFinished(() => site.close())
  truncateSync(join(site.folder, 'backups/old/set.json'), 700e6)
  const listed = await site.type('runbook backup list registry-ha.yml')
  expect(listed.text).toMatch(/new .* complete.* old .* unreadable: \S+ is larger than 16 MiB/)
  expect(listed.code).toBe(0)
})
