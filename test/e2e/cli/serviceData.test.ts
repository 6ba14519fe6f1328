import { describe, expect, it, onTestFinished } from 'vitest'
import { powerOff, stopService } from '../../../src/simulated/faults/damage.ts'
import { getServiceKeys, wipeOrRestoreServiceData } from '../../../src/simulated/state/customServices.ts'
import { operateInstalled } from './operated.ts'

const OFFLINE = '{ dump: kv-dump, load: kv-load, count: kv-count, folder: /var/lib/kv }'

const writePlaybook = (data: string): string => `runbook: 1
name: site
hosts: { e1: 198.51.100.1, e2: 198.51.100.2, e3: 198.51.100.3 }
backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey }, keep: 1 }
services:
  kv: { healthy: kv-health, leader: kv-leads, client: { read: kv-get, write: kv-put }, data: ${data} }
steps:
  - { name: kv package, package: kv-server }
  - { name: kv service, service: kv }
`

/** Opens a site whose backup has the key 'old', and whose service has 'new' too. */
async function openBackedUp(data = OFFLINE) {
  const site = await operateInstalled('site', writePlaybook(data))
  onTestFinished(site.close)
  const type = (words: string) => site.type(`runbook ${words.replace(/ -|$/, ' site.yml$&')}`)
  const keys = getServiceKeys(site.simulation, 'kv')
  keys.push('old')
  const backup = await type('backup create --yes')
  expect(backup.code, backup.text).toBe(0)
  keys.push('new')
  const empty = (host: string): void =>
    wipeOrRestoreServiceData(site.simulation, host, '/var/lib/kv', 'kv', false)
  return { ...site, typeLine: site.type, type, keys, backup, empty }
}

describe('the data of a declared service, without Docker', () => {
  it.each([OFFLINE, '{ dump: kv-dump, load: kv-load }', '{ copy: /var/lib/kv, stop: true }'])(
    'comes back after all disks are lost: %s',
    async data => {
      const { type, keys, reinstall } = await openBackedUp(data)
      expect(await type('status')).toMatchObject({ code: 0 })
      reinstall(['e1', 'e2', 'e3'])
      expect((await type('status')).text).toMatch(/DATA LOST.*Restore backup .*next: runbook repair site.yml/)
      expect(await type('apply --yes')).toMatchObject({
        code: 12,
        text: expect.stringContaining('RB1427') as string,
      })
      expect(await type('restore --yes-name site')).toMatchObject({
        code: 0,
        text: expect.stringContaining('comes back: service kv') as string,
      })
      expect(keys).toEqual(['old'])
      expect((await type('apply --yes')).text).toContain('0 changes')
    },
  )

  it('is lost only when too few members have it, and is then loaded before a step can start one empty', async () => {
    const { type, keys, empty } = await openBackedUp()
    empty('e3')
    expect((await type('restore --dry-run')).text).toContain('comes back: nothing')
    empty('e2')
    const { text } = await type('restore --dry-run')
    expect(text).toContain('the current data on e1 is set aside as /var/lib/kv.before-TIME')
    expect(text).toMatch(/Start kv with the restored data.*kv service/)
    expect(await type('restore --yes-name site')).toMatchObject({ code: 0 })
    expect(keys).toEqual(['old'])
  })

  it('stays as it is while a bare majority of stopped members has it', async () => {
    const { type, keys, simulation, empty } = await openBackedUp()
    for (const host of ['e1', 'e2', 'e3']) stopService(simulation, host, 'kv')
    const backup = await type('backup create --yes')
    expect([backup.code, backup.text]).toEqual([12, expect.stringContaining('RB1425')])
    empty('e3')
    const restore = await type('restore --yes-name site')
    expect([restore.code, restore.text]).toEqual([0, expect.stringContaining('unchanged: service kv')])
    expect(keys).toEqual(['old', 'new'])
  })

  it('is said to be deleted if a dump is loaded into the running service', async () => {
    const { type } = await openBackedUp('{ dump: kv-dump, load: kv-load }')
    const { text } = await type('restore --service kv --dry-run')
    expect(text).toContain('deletes: the current data of kv')
    expect(text).toContain('replaced: the current data of kv')
    expect(text).not.toContain('nothing is irreversible')
  })

  it('goes back with --service, as often as asked', async () => {
    const { type, keys } = await openBackedUp()
    for (const key of ['a', 'b']) {
      keys.push(key)
      expect(await type('restore --service kv --yes-name site')).toMatchObject({ code: 0 })
      expect(keys).toEqual(['old'])
    }
    expect((await type('restore --service vk --dry-run')).text).toContain("no backup has a service 'vk'")
  })

  it('counts as lost while a restore is unfinished, even if the service runs', async () => {
    const { type, simulation } = await openBackedUp()
    Object.assign(simulation.hosts['e1']?.files ?? {}, {
      '/var/lib/runbook/restores/kv': { content: 'id cleared\n', mode: '0644' },
    })
    expect((await type('apply --yes')).text).toContain('kv is only partly restored')
    expect(await type('backup create --yes')).toMatchObject({ code: 12 })
    expect(await type('restore --yes-name site')).toMatchObject({ code: 0 })
    expect(await type('apply --yes')).toMatchObject({ code: 0 })
  })

  // Both sets have the same simulated time, and their names sort by chance.
  it('is backed up with one host down, and older sets are deleted', { repeats: 4 }, async () => {
    const { type, simulation } = await openBackedUp()
    powerOff(simulation, 'e1')
    const backup = await type('backup create --yes')
    expect(backup.code, backup.text).toBe(0)
    expect((await type('backup list')).text.match(/\d{8}T\d{6}Z-\w+/g)).toHaveLength(1)
  })

  it('is not copied from a stopped member if that would cost the quorum', async () => {
    const { type, simulation, backup } = await openBackedUp('{ copy: /var/lib/kv, stop: true }')
    expect(backup.text).toContain('Copy service kv, which is stopped meanwhile [e2]')
    stopService(simulation, 'e3', 'kv')
    expect(await type('backup create --yes')).toMatchObject({
      code: 12,
      text: expect.stringContaining('without a quorum') as string,
    })
  })

  it('is lost in the drill that `new` writes, which reports RTO and RPO', async () => {
    const { typeLine } = await openBackedUp()
    expect(await typeLine('runbook new drill --playbook site.yml --yes')).toMatchObject({ code: 0 })
    const { code, text } = await typeLine('runbook drill run drill.yml --yes')
    expect(code, text).toBe(0)
    expect(text).toMatch(/RTO read +met +\d[^]*RPO data +met +\d/)
  })
})
