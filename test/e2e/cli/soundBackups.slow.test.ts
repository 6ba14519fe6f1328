import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { identityToRecipient } from 'age-encryption'
import { describe, expect, it, onTestFinished } from 'vitest'
import { generateAgeIdentity } from '../../../src/adapters/stores/age.ts'
import { stopService } from '../../../src/simulated/faults/damage.ts'
import { readEngineState } from '../../../src/simulated/state/docker.ts'
import { getServiceKeys, wipeOrRestoreServiceData } from '../../../src/simulated/state/customServices.ts'
import { addRows, listRows } from '../../../src/workflow/sandbox/dataClient.ts'
import { type Operated, operateInstalled, operateOnce } from './operated.ts'

const ROWS = Array.from({ length: 20 }, (_, i) => `row ${i}`)
const KV = `runbook: 1
name: site
hosts: { e1: 198.51.100.1, e2: 198.51.100.2, e3: 198.51.100.3 }
backup: { to: { directory: backups } }
accept: [{ code: RB0523, reason: the tests read the archives }]
services:
  kv: { healthy: kv-health, data: { dump: kv-dump, load: kv-load, folder: /var/lib/kv } }
steps:
  - { name: kv package, package: kv-server }
  - { name: kv service, service: kv }
`

/** Opens a site whose backup set 'first' has the data that `fill` adds. */
async function openSite(name: string, playbook: string, fill: (simulation: Operated['simulation']) => void) {
  const site = await operateOnce(`first sound backup of ${name} ${playbook}`, async () => {
    const installed = await operateInstalled(name, playbook)
    fill(installed.simulation)
    const { code, text } = await installed.type(`runbook backup create ${name}.yml --yes --backup first`)
    expect(code, text).toBe(0)
    return installed
  })
  onTestFinished(site.close)
  const pathOf = (file: string) => join(site.folder, file)
  const run = (words: string) => site.type(`runbook ${words.replace(/ -|$/, ` ${name}.yml$&`)}`)
  const succeed = async (words: string) => {
    const { code, text } = await run(words)
    expect(code, text).toBe(0)
    return text
  }
  const backUp = (backupName: string) => succeed(`backup create --yes --backup ${backupName}`)
  const edit = (before: string, after: string) =>
    writeFileSync(pathOf(`${name}.yml`), readFileSync(pathOf(`${name}.yml`), 'utf8').replace(before, after))
  return { ...site, pathOf, run, succeed, backUp, edit }
}

async function openShop() {
  const site = await openSite('volumes', '', simulation => {
    for (const volume of ['shop_orders', 'shop_uploads']) addRows(simulation, volume, ROWS)
  })
  const empty = (host: string, volume: string) =>
    Object.assign(readEngineState(site.simulation, host).volumes[volume] ?? {}, { files: { setup: '' } })
  return { ...site, empty }
}

async function openKv() {
  const site = await openSite('site', KV, simulation =>
    getServiceKeys(simulation, 'kv').push('x'.repeat(100_000)),
  )
  return { ...site, keys: getServiceKeys(site.simulation, 'kv') }
}

describe('a marked backup set', () => {
  it('is in the verdict, the check and the metrics, even without the store, until each part is restored', async () => {
    const { run, succeed, backUp, empty, pathOf, edit } = await openShop()
    empty('w1', 'shop_orders')
    empty('w2', 'shop_uploads')
    await backUp('second')
    renameSync(pathOf('backups'), pathOf('away'))
    edit('backup:\n', 'accept: [{ code: RB0579, reason: another machine has the store }]\nbackup:\n')
    const status = await run('status')
    expect(status.stdout).toMatch(/^volumes: AT RISK.* The backup is\s+marked/)
    expect(status.text).toContain('volume shop_orders has 0 rows, but had 20 in backup first')
    expect([status.code, status.next]).toEqual([18, ['runbook explain RB1443']])
    const check = await run('status --check')
    expect([check.code, check.text]).toEqual([1, expect.stringContaining('marked')])
    expect(await succeed('status --format prometheus')).toContain(
      'runbook_backup_flaw{cluster="volumes",flaw="marked"} 1',
    )
    renameSync(pathOf('away'), pathOf('backups'))
    await succeed('restore --volume orders')
    expect((await run('status')).text).toContain('marked: volume shop_uploads.')
    await succeed('restore --volume uploads')
    await succeed('status')
  })

  it('of a service is shown until its data is back in a backup, or the loss is accepted', async () => {
    const { run, succeed, backUp, keys, edit } = await openKv()
    keys.splice(0)
    await backUp('second')
    expect((await run('status')).stdout).toMatch(/^site: AT RISK.*marked: service kv/)
    keys.push('x'.repeat(100_000))
    await backUp('third')
    await succeed('status')
    keys.splice(0)
    await backUp('fourth')
    edit('accept: [', 'accept: [{ code: RB1443, reason: cleaned up }, ')
    await succeed('status')
  })

  it('still is the measure for the parts that it has sound', async () => {
    const { backUp, empty, simulation } = await openShop()
    empty('w1', 'shop_orders')
    addRows(simulation, 'shop_uploads', Array.from({ length: 300 }, String))
    await backUp('second')
    empty('w2', 'shop_uploads')
    addRows(simulation, 'shop_uploads', ROWS)
    expect(await backUp('third')).toMatch(/shop_uploads has \d+ files, but had \d+ in backup second/)
  })
})

describe('a damaged backup set', () => {
  const ORDERS = 'backups/second/volume-shop_orders.dump'

  it.each([
    ['truncated', 'restore', (path: string) => writeFileSync(path, 'short')],
    ['deleted', 'backup verify', (path: string) => rmSync(path)],
  ])('with a %s file gives way to the older one, once `%s` has refused it', async (_, command, spoil) => {
    const { adviseByHand, run, backUp, pathOf, reinstall, type, simulation } = await openShop()
    await backUp('second')
    spoil(pathOf(ORDERS))
    reinstall(['w1'])
    expect(await run(`${command} --backup second`)).toMatchObject({ code: 12 })
    const next = await adviseByHand()
    expect(next).toEqual(['runbook restore volumes.yml --backup first'])
    expect(await type(next[0] ?? '')).toMatchObject({ code: 0 })
    expect(listRows(simulation, 'shop_orders')).toEqual(ROWS)
  })

  it('makes a backup due, serves for its other parts, and counts again once it verifies', async () => {
    const { run, succeed, backUp, pathOf } = await openShop()
    await backUp('second')
    const whole = readFileSync(pathOf(ORDERS))
    writeFileSync(pathOf(ORDERS), 'short')
    for (const _ of [1, 2]) expect(await run('backup verify')).toMatchObject({ code: 12 })
    const status = await run('status')
    expect(status.text).toMatch(/AT RISK.*backup second is damaged/)
    expect(status.next).toEqual(['runbook backup create volumes.yml'])
    expect(await succeed('backup list')).toContain('damaged: second/volume-shop_orders.dump is truncated')
    expect(await succeed('restore --volume uploads --dry-run')).toContain('Restore of backup second')
    expect(await succeed('restore --volume orders --dry-run')).toContain('Restore of backup first')
    writeFileSync(pathOf(ORDERS), whole)
    await succeed('backup verify')
    await succeed('status')
    expect(await succeed('restore --volume orders --dry-run')).toContain('Restore of backup second')
  })

  it('does not count for keep', async () => {
    const { run, backUp, pathOf, edit } = await openKv()
    await backUp('second')
    rmSync(pathOf('backups/second/papers.tar'))
    await run('backup verify')
    edit('backups }', 'backups }, keep: 2')
    expect(await backUp('third')).not.toContain('removed')
  })

  it('that is the only one still keeps `apply` from starting empty, and is not advised', async () => {
    const { run, pathOf, reinstall } = await openKv()
    rmSync(pathOf('backups/first/service-kv.dump'))
    reinstall(['e1', 'e2', 'e3'])
    await run('restore')
    expect((await run('status')).next).toEqual(['runbook explain RB0553'])
    expect(await run('apply --yes')).toMatchObject({ code: 12 })
  })

  it('in a store that takes no note is refused with the name of the older backup set, which restores', async () => {
    const { run, succeed, backUp, pathOf, reinstall } = await openKv()
    await backUp('second')
    rmSync(pathOf('backups/second/service-kv.dump'))
    // Root may write anywhere, so a folder in the note's place stands in for a read-only store.
    mkdirSync(pathOf('backups/second/damage.json'))
    reinstall(['e1', 'e2', 'e3'])
    const refused = await run('restore')
    expect(refused.code).toBe(12)
    expect(refused.text).toMatch(/could not record.*next best with --backup first/)
    await succeed('restore --backup first')
  })

  it('is told from one whose key is wrong', async () => {
    const { run, succeed, backUp, pathOf, edit } = await openKv()
    const [key, otherKey] = [await generateAgeIdentity(), await generateAgeIdentity()]
    const useKey = (text: string) => writeFileSync(pathOf('key'), text, { mode: 0o600 })
    const recipient = await identityToRecipient(key)
    edit('backups }', `backups }, encrypt: { recipients: [${recipient}], identity: 'file:key' }`)
    useKey(key)
    await backUp('second')
    useKey(otherKey)
    expect(await run('backup verify')).toMatchObject({ code: 12 })
    await succeed('status')
    useKey(key)
    execFileSync('truncate', ['-s', '-9', pathOf('backups/second/service-kv.dump')])
    await run('backup verify')
    expect((await run('status')).text).toContain('backup second is damaged')
  })
})

it("does not count another playbook's backup on the same hosts", async () => {
  const { run, edit } = await openKv()
  edit('name: site', 'name: other')
  expect((await run('status')).text).toMatch(/AT RISK.*no record of a backup/)
})

it('knows of a failed backup until the next one is complete', async () => {
  const { run, succeed, backUp, edit } = await openKv()
  edit('directory: backups', 'directory: /proc/backups')
  expect(await run('backup create --yes --backup second')).toMatchObject({ code: 15 })
  const check = await run('status --check')
  expect([check.code, check.text]).toEqual([1, expect.stringContaining('backup second has failed')])
  edit('directory: /proc/backups', 'directory: backups')
  await backUp('third')
  await succeed('status')
})

it('knows of a backup that was refused while nobody watched', async () => {
  const { run, simulation } = await openShop()
  stopService(simulation, 'w1', 'docker')
  expect((await run('backup create --dry-run --backup tried')).code).toBe(12)
  expect((await run('status --json')).text).not.toContain('has failed')
  expect((await run('backup create --yes --backup second')).code).toBe(12)
  expect((await run('status --json')).text).toContain('backup second has failed')
})

it("does not take an earlier release's record of another service for its own", async () => {
  const { run, simulation } = await openKv()
  for (const { files } of Object.values(simulation.hosts)) {
    const record = files['/var/lib/runbook/backups/first.json']
    const content = record?.content.replace('"cluster":"site",', '').replace('service kv', 'service mq')
    Object.assign(record ?? {}, { content })
  }
  expect((await run('status')).text).toContain('none on record')
})

it('names every loss, and brings all back', async () => {
  const site = await openSite(
    'volumes',
    KV.slice(KV.indexOf('services:'))
      .replace('{ healthy', '{ hosts: [w2], healthy')
      .replaceAll('name: kv', 'hosts: [w2], name: kv'),
    simulation => {
      for (const volume of ['shop_orders', 'shop_uploads']) addRows(simulation, volume, ROWS)
      getServiceKeys(simulation, 'kv').push('key')
    },
  )
  site.reinstall(['w1', 'w2'])
  const { code, text } = await site.run('apply --yes')
  expect(code).toBe(12)
  for (const loss of ['volume shop_orders is gone', 'volume shop_uploads is gone', 'kv has no data'])
    for (const screen of [text, (await site.run('status --verbose')).text])
      expect(screen).toMatch(new RegExp(`${loss} \\w+ w\\d, and backup first has`))
  expect((await site.type((await site.adviseByHand()).at(-1) ?? '')).code).toBe(0)
  expect(listRows(site.simulation, 'shop_uploads')).toEqual(ROWS)
  expect(getServiceKeys(site.simulation, 'kv')).toEqual(['key'])
})

it('names the member that still has the data of a service before the backup', async () => {
  const { run, simulation, reinstall } = await openKv()
  reinstall(['e2', 'e3'])
  expect((await run('status')).text).toMatch(
    /data on e1 may be newer.*Otherwise `runbook restore .* backup first/,
  )
  wipeOrRestoreServiceData(simulation, 'e1', '/var/lib/kv', 'kv', false)
  expect((await run('status')).text).not.toContain('may be newer')
})
