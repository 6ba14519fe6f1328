import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { openBackups } from '../../../src/workflow/backups/backups.ts'
import { rememberTrials } from '../../../src/workflow/backups/rememberTrials.ts'
import { addRows, listRows } from '../../../src/workflow/sandbox/dataClient.ts'
import { listFilesOfBackups } from '../../support/manySets.ts'
import { connectSimulatedCluster } from '../../support/simulatedCluster.ts'
import { captureIo } from './captureIo.ts'
import { type Operated, operateInstalled } from './operated.ts'
import { listStore } from '../../support/folders.ts'

let site: Operated
beforeEach(async () => {
  site = await operateInstalled('volumes', '')
})
afterEach(() => site.close())

const run = (command: string) => site.type(`runbook ${command} volumes.yml`)

/** Makes a backup set that has one more row in each volume: its name. */
async function backUp(backupName: string): Promise<void> {
  for (const volume of ['shop_orders', 'shop_uploads']) addRows(site.simulation, volume, [backupName])
  expect((await run(`backup create --yes --backup ${backupName}`)).code).toBe(0)
}

async function noteTrial(
  backupName: string,
  volume: string,
  failure?: string,
  warning?: string,
): Promise<void> {
  const io = connectSimulatedCluster(site.simulation, captureIo(site.folder).io, { speedFactor: 5000 })
  const backups = await openBackups('volumes.yml', io)
  const at = new Date(io.clock.now() - 6 * 3_600_000).toISOString()
  const trial = { at, seconds: 42, ...(failure !== undefined && { failure }), ...(warning && { warning }) }
  await rememberTrials(backups, backupName, { [`volume shop_${volume}`]: trial }, io)
  await backups.sessions.closeAll()
}

it('tells a backup set whose checksums match from one that was restored on trial', async () => {
  await backUp('first')
  expect((await run('status')).text).toContain('old, checksums match not test-restored')
  await noteTrial('first', 'orders')
  expect((await run('status')).text).toContain('test-restored 6 h ago, but not volume shop_uploads')
  expect((await run('backup list')).text).toMatch(
    /shop_orders: test-restored, 6 h ago, in 42 s volume shop_uploads: not test-restored/,
  )
  const { stdout } = await run('status --format prometheus')
  expect(stdout).toContain('runbook_backup_tried{cluster="volumes",data="volume shop_uploads"} 0')
  expect(stdout).toMatch(/trial_age_seconds\{.*shop_orders"\} 216\d\d\n/)
  expect(stdout).toMatch(/trial_duration_seconds\{.*shop_orders"\} 42\n/)
  await backUp('second')
  expect((await run('status')).text).toContain('an older backup was test-restored')
})

it('lists a backup set of many volumes in few lines, and still names each failed trial', async () => {
  const volumes = Array.from({ length: 50 }, (_, i) => `shop_v${i}`)
  for (const [name, text] of listFilesOfBackups(1, volumes)) {
    mkdirSync(dirname(join(site.folder, 'backups', name)), { recursive: true })
    writeFileSync(join(site.folder, 'backups', name), text)
  }
  await noteTrial('20260101T000000Z-0000', 'v7')
  await noteTrial('20260101T000000Z-0000', 'v40', 'it has no table')
  expect((await run('backup list')).stdout.split('\n').slice(2)).toEqual([
    '  volume shop_v40 (41 files)',
    '  volume shop_v40: FAILED its test restore, 6 h ago: it has no table',
    '  other data parts: 49, test-restored: 1; --verbose lists them',
    '',
  ])
  const { text } = await run('backup list --verbose')
  expect(text.match(/not test-restored/g)).toHaveLength(48)
  expect(text).not.toContain('warning')
})

it('is at risk after a failed trial, until that set or a later one passes', async () => {
  await backUp('first')
  await noteTrial('first', 'orders', 'role "app" does not exist')
  await backUp('second')
  const { text } = await run('status')
  expect(text).toMatch(/AT RISK.* The test restore failed: volume shop_orders\..*role "app" does not exist/)
  expect((await run('backup list')).text).toMatch(/shop_orders: FAILED its test restore, .*role "app"/)
  expect((await run('restore --volume orders --backup first --dry-run')).text).toContain(
    'warning: in backup first, the test restore of volume shop_orders failed',
  )
  await noteTrial('second', 'orders')
  expect((await run('status')).text).toContain('volumes: ok')
})

it('takes a trial with a warning for no proof, and says why', async () => {
  await backUp('first')
  await noteTrial('first', 'orders', undefined, 'the live service has 900')
  await noteTrial('first', 'uploads')
  expect((await run('status')).text).toMatch(
    /but not volume shop_orders.*shop_orders is inconclusive: the live service has 900/,
  )
  expect((await run('backup list')).text).toContain('in 42 s, but the live service has 900')
})

it('says so if the only backup set for lost data has failed its trial', async () => {
  await backUp('first')
  await noteTrial('first', 'orders', 'cut off')
  site.reinstall(['w1'])
  expect((await run('status')).text).toMatch(
    /this restore may fail, since the test restore of volume shop_orders failed: cut off/,
  )
})

it('restores each volume from the newest copy that has not failed its trial', async () => {
  await backUp('first')
  await backUp('second')
  await noteTrial('second', 'orders', 'cut off')
  site.reinstall(['m1', 'w1', 'w2'])
  const { code, text } = await run('restore')
  expect(code, text).toBe(0)
  expect(text).toContain('the newer backup second is used only with --backup, because the test restore of')
  expect(listRows(site.simulation, 'shop_orders')).toEqual(['first'])
  expect(listRows(site.simulation, 'shop_uploads')).toEqual(['first', 'second'])
})

it('takes no later dump that the playbook can no longer load', async () => {
  const file = join(site.folder, 'volumes.yml')
  const playbook = readFileSync(file, 'utf8')
  await backUp('first')
  writeFileSync(file, playbook.replace('database: postgresql', 'dump: own-dump, load: own-load'))
  await backUp('second')
  await noteTrial('second', 'uploads', 'cut off')
  writeFileSync(file, playbook)
  site.reinstall(['w1'])
  expect((await run('restore --backup first')).code).toBe(0)
  expect(listRows(site.simulation, 'shop_orders')).toEqual(['first'])
})

it('never prunes the last backup set that has passed', async () => {
  const file = join(site.folder, 'volumes.yml')
  writeFileSync(file, readFileSync(file, 'utf8').replace('backups }', 'backups }\n  keep: 1'))
  const listBackups = () => listStore(join(site.folder, 'backups')).join(' ')
  await backUp('a')
  await noteTrial('a', 'orders')
  await backUp('b')
  await backUp('c')
  expect(listBackups()).toBe('a c')
  await noteTrial('c', 'orders', undefined, 'it is empty')
  await backUp('c2')
  expect(listBackups()).toBe('a c2')
  await noteTrial('c2', 'orders')
  await backUp('d')
  expect(listBackups()).toBe('c2 d')
})
