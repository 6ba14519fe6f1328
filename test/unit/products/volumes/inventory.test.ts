// The inventory that follows a dump, and what a trial and a restore make of it. The server is a stand-in that prints files.
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { checkScript, dumpScript, seedScript } from '../../../../src/products/volumes/dumpScripts.ts'
import { beginScript, TRIAL_SCRIPTS, verdictScript } from '../../../../src/products/volumes/trialScripts.ts'
import { rememberFolder } from '../../../support/folders.ts'
import { findProgram } from '../../../support/programs.ts'
import { type Bench, bench } from '../../procedures/sh.ts'
import { ENGINE } from './engine.ts'

let sh: Bench
let archive: string
const inBench = (path: string) => join(sh.dir, path)
/** Writes an inventory, whose lines are given with `|` for a tab. */
const writeLines = (name: string, lines: readonly string[]) =>
  writeFileSync(inBench(name), `${lines.join('\n').replaceAll('|', '\t')}\n`)

beforeEach(async () => {
  sh = bench(ENGINE)
  archive = inBench('spool/copy/archive')
  for (const folder of ['containers', 'image', 'volumes/db/_data/conf'])
    mkdirSync(inBench(folder), { recursive: true })
  for (const name of ['sh', 'cat']) symlinkSync(findProgram(name) ?? '', inBench(`image/${name}`))
  await sh.run(beginScript, ['copy', archive, '1', 'db'])
  writeFileSync(inBench('containers/1'), '')
})
afterEach(() => sh.done())

const seed = () => sh.run(seedScript, ['copy', archive, 'db', '', 'redis', 'settings'])

/** Dumps a server whose inventory the dump changes from `before` to `after`. */
async function backUp(before: readonly string[], after = before): Promise<string> {
  writeLines('live', before)
  writeLines('after', after)
  const args = ['db', 'shop_db', 'cat after >live; printf dump', '', 'cat live', '--', '-name *.conf', '']
  const { stderr } = await sh.run(`exec >${archive}\n${dumpScript}`, args)
  await seed()
  return stderr
}

function runInLoader(script: string, { load = '', ready = 'true', seconds = '9', check = '' } = {}) {
  const args = ['copy', archive, '9', 'db', '', load, 'echo 5', 'rows', ready, seconds, 'restart', check]
  return sh.run(`INVENTORY='cat copy'\n${script}`, args)
}
const readVerdict = async () =>
  (await sh.run(verdictScript, ['copy', archive])).stdout.replace(/ \d+ db/, '').trim()

async function tryCopy(lines: readonly string[], check = ''): Promise<string> {
  writeLines('copy', lines)
  await runInLoader(TRIAL_SCRIPTS.check, { check })
  return readVerdict()
}

const SERVER = ['table a|1002|7|x', 'table b|800|8|y', 'account app||1', 'login app', 'password']
const without = (item: string) => SERVER.filter(line => !line.startsWith(item))

let writeSpool: ((folder: string) => void) | undefined

/** Dumps `SERVER` once. Later calls get the spool that this has left, which is all that a check reads of it. */
async function backUpServer(): Promise<void> {
  if (writeSpool) {
    writeSpool(inBench('spool/copy'))
    return
  }
  expect(await backUp(SERVER)).toMatch(/^megabytes \d+\ncount 1802\n$/)
  writeSpool = rememberFolder(inBench('spool/copy'))
}

it.each([
  ['all', SERVER, 'passed: 1802 rows'],
  ['no table b', without('table b'), 'passed: 1002 rows, but not whole: table b is missing'],
  [
    'a row less',
    [...SERVER, 'table b|799'],
    'passed: 1801 rows, but not whole: table b has 799 of its 800 rows',
  ],
  ['a row more', [...SERVER, 'table b|801'], 'passed: 1803 rows, but table b has 801 rows, and had 800'],
  ['other content', [...SERVER, 'table b|800|9'], 'passed: 1802 rows, but table b has another checksum'],
  ['an unreadable table', [...SERVER, 'table b|?'], 'passed: 1002 rows, but table b could not be checked'],
  ['another password', [...SERVER, 'account app||2'], 'not whole: account app has another password'],
  ['no login', without('login'), 'not whole: app cannot log in over TCP'],
  ['no password', without('password'), 'not whole: the server wanted a password'],
  ['half', [...without('table b'), 'table a|901'], 'passed: 901 rows, but not whole: .*'],
  ['a row less than half', [...without('table b'), 'table a|900'], 'failed'],
  ['less than half', without('table a'), 'failed'],
])('a trial judges a copy with %s', async (_, copy, verdict) => {
  await backUpServer()
  expect(await tryCopy(copy)).toMatch(verdict.startsWith('passed') ? new RegExp(`^${verdict}$`) : verdict)
})

it.each([
  [
    'has them',
    ['the owner or the grants of table a||1'],
    'not whole: the owner or the grants of table a differ',
  ],
  ['is older', [], /^passed: 1802 rows$/],
])('other grants are judged by an inventory that %s', async (_, rights, verdict) => {
  await backUp([...SERVER, ...rights])
  expect(await tryCopy([...SERVER, 'the owner or the grants of table a||2'])).toMatch(verdict)
})

it.each([
  ['will name it', ['the content of materialized view sums'], ''],
  ['is older', [], 'failed'],
])('a view that stays empty is judged by an inventory that %s', async (_, views, verdict) => {
  await backUp([...SERVER, ...views])
  const load = 'cat >volumes/copy/_data/table; echo "WARNING:  error: a materialized view stays empty" >&2'
  await runInLoader(TRIAL_SCRIPTS.load, { load })
  expect(await readVerdict()).toBe(verdict)
})

it('a table that was written to, created or dropped during the dump raises no alarm', async () => {
  await backUp(
    ['table queue|50|1|x', 'table old|5', 'view sums||1|derived'],
    ['table queue|50|1|y', 'table new|5', 'view sums||1|derived'],
  )
  expect(await tryCopy(['table queue|0|2', 'view sums||2|derived'])).toBe('passed: 0 rows')
})

it('a busy table must be there, with most of its rows', async () => {
  await backUp(['table a|9000||busy', 'table b|1||busy', 'table c|9000'])
  expect(await tryCopy(['table a|10', 'table c|9000'])).toContain(
    'table a has 10 of its 9000 rows; table b is missing',
  )
})

it.each([
  [3500, 'passed: 3500 rows'],
  [3499, 'passed: 3499 rows, but not whole: table a has 3499 of its 9000 rows'],
])('a busy table may lack half of its rows and 1000 more: %i of 9000', async (rows, verdict) => {
  await backUp(['table a|9000||busy'])
  expect(await tryCopy([`table a|${rows}`])).toBe(verdict)
})

it('a quiet table beside a busy one may lack no row', async () => {
  await backUp(['table a|9000||busy', 'table b|9000'])
  expect(await tryCopy(['table a|9000', 'table b|8999'])).toContain('table b has 8999 of its 9000 rows')
})

it('a copy whose inventory cannot be taken does not pass without a warning', async () => {
  await backUp(['table a|5'])
  await runInLoader(TRIAL_SCRIPTS.check)
  expect(await readVerdict()).toContain('but it could not be compared with the inventory')
})

it('what the dump lacks is named at once, and by the trial even if an init script has created it', async () => {
  expect(await backUp(['omitted|database old|it is closed'])).toContain(
    'warning[RB1465] the dump of volume db lacks: database old (it is closed)',
  )
  expect(await tryCopy(['database old'])).toContain('not whole: database old is not in the dump')
})

it('a login that the live server refuses is named by the backup, the trial and the restore', async () => {
  const server = [...without('login'), 'refused|POSTGRES_PASSWORD']
  const warning = /warning\[RB1468] .*POSTGRES_PASSWORD/
  expect(await backUp(server)).toMatch(warning)
  expect(await tryCopy(server)).toBe('passed: 1802 rows, but it refuses POSTGRES_PASSWORD')
  // The trial has removed the inventory, so this dump is like one of an earlier version.
  const { code, stderr } = await runInLoader(checkScript)
  expect([code, stderr]).toEqual([0, expect.stringMatching(warning)])
})

it('a login that only the live server has refused is not missed in the copy', async () => {
  await backUp([...without('login'), 'refused|POSTGRES_PASSWORD'])
  expect(await tryCopy(SERVER)).toBe('passed: 1802 rows')
})

it('10,000 missing tables give a short verdict', async () => {
  await backUp(Array.from({ length: 10_000 }, (_, n) => `table t${n}|0`))
  expect(await tryCopy([])).toMatch(/t2 is missing; and 9997 more$/)
})

it('a restore names the differences and the notes, and goes on', async () => {
  await backUp([...SERVER, 'note|needs an empty archive'])
  writeLines('copy', without('table b'))
  const { code, stderr } = await runInLoader(checkScript)
  expect([code, stderr]).toEqual([
    0,
    expect.stringMatching(/RB1466.*table b is missing\n.*RB1467.*needs an empty archive/),
  ])
  expect(existsSync(`${archive}.inventory`)).toBe(false)
})

it('a trial names the notes, and is a proof all the same', async () => {
  await backUp([...SERVER, 'note|has no replication slot feed'])
  writeLines('copy', SERVER)
  expect((await runInLoader(TRIAL_SCRIPTS.check)).stderr).toContain(
    'warning[RB1467] after a restore, the server of db has no replication slot feed',
  )
  expect(await readVerdict()).toBe('passed: 1802 rows')
})

it('a dump without an inventory is judged by half of its count', async () => {
  writeFileSync(archive, 'dump')
  await seed()
  expect(await tryCopy([])).toBe('passed: 5 rows')
})

it('the load gets the dump alone, and quotes no hash of a password', async () => {
  await backUp(SERVER)
  const load = `cat >volumes/copy/_data/table; echo "LINE 1: PASSWORD 'SCRAM-SHA-256\\$4096:salt'" >&2`
  expect((await runInLoader(TRIAL_SCRIPTS.load, { load })).stderr).not.toContain('salt')
  expect(readFileSync(inBench('volumes/copy/_data/table'), 'utf8')).toBe('dump')
})

it('settings come back, but never outside of the volume', async () => {
  writeFileSync(inBench('volumes/db/_data/conf/my.conf'), 'secret')
  expect(await backUp(SERVER)).not.toContain('secret')
  expect(readFileSync(inBench('volumes/copy/_data/conf/my.conf'), 'utf8')).toBe('secret')
  expect(statSync(inBench('volumes/copy/_data')).mode).toBe(statSync(inBench('volumes/db/_data')).mode)
  writeFileSync(archive, readFileSync(archive, 'utf8').replace('conf/my.conf', '../../a.conf'))
  expect([(await seed()).code, existsSync(inBench('volumes/a.conf'))]).toEqual([3, false])
})

it('a file that the settings name comes back with them', async () => {
  const named = ['admins', 'readers', 'root.crl', 'tuning']
  for (const name of [...named, 'former', '5432', 'server.pid'])
    writeFileSync(inBench(`volumes/db/_data/conf/${name}`), name)
  writeLines('volumes/db/_data/my.conf', [
    'host all @conf/admins,@conf/readers all md5 # @conf/former',
    "ssl_crl_file = '/data/conf/root.crl'",
    "include 'conf/tuning'",
    "external_pid_file = 'conf/server.pid'",
    'port = 5432',
  ])
  await backUp(SERVER)
  expect(readdirSync(inBench('volumes/copy/_data/conf')).toSorted()).toEqual(named)
})

it.each([
  ['exit 2', 'failed'],
  ['exit 1', 'passed: 1802 rows, but its integrity could not be checked'],
])('an integrity check that ends with `%s` gives: %s', async (check, verdict) => {
  await backUpServer()
  expect(await tryCopy(SERVER, check)).toBe(verdict)
})

it.each([
  ['is slow', 'false', ''],
  ['refuses the login', 'echo Access denied >&2; false', 'failed'],
])('a server that %s until the time is up', async (_, ready, verdict) => {
  await runInLoader(TRIAL_SCRIPTS.check, { ready, seconds: '0' })
  expect(await readVerdict()).toBe(verdict)
})
