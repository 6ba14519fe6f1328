// The scripts that copy, load and try a volume, with the real tar and sqlite3.
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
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
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import {
  copyScript,
  snapshotScript,
  SQLITE_FILES,
  unpackScript,
} from '../../../../src/products/volumes/copyScripts.ts'
import { loadScript } from '../../../../src/products/volumes/dumpScripts.ts'
import { listLoaderMounts } from '../../../../src/products/volumes/loaderMounts.ts'
import { roomScript } from '../../../../src/products/volumes/scripts.ts'
import {
  beginScript,
  discardScript,
  parseVerdict,
  TRIAL_SCRIPTS,
  verdictScript,
} from '../../../../src/products/volumes/trialScripts.ts'
import { findProgram, whyMissing } from '../../../support/programs.ts'
import { type Bench, bench } from '../../procedures/sh.ts'
import { ENGINE } from './engine.ts'

let sh: Bench
let archive: string
const inBench = (path: string) => join(sh.dir, path)
const live = (name: string) => inBench(`volumes/db/_data/${name}`)
const tried = (name: string) => inBench(`volumes/db.trial/_data/${name}`)
const begin = (megabytes = '1') => sh.run(beginScript, ['db.trial', archive, megabytes, 'db'])
const readVerdict = async () => (await sh.run(verdictScript, ['db.trial', archive])).stdout

beforeEach(async () => {
  sh = bench(ENGINE)
  archive = inBench('spool/db.trial/archive')
  for (const folder of ['containers', 'image', 'volumes/db/_data/sub'])
    mkdirSync(inBench(folder), { recursive: true })
  await begin()
})
afterEach(() => sh.done())

/** Runs a script that prints an archive, and returns its count. */
async function capture(script: string): Promise<string> {
  const { code, stderr } = await sh.run(`exec >${archive}\n${script}`, ['db', ''])
  expect(code, stderr).toBe(0)
  return /^count (\d+)$/m.exec(stderr)?.[1] ?? ''
}
const tryCopy = (count: string, unit: string, changed = '') =>
  sh.run(TRIAL_SCRIPTS.unpack, ['db.trial', archive, count, 'volume db', unit, changed])

it('a copy keeps times before 1970 and after 2242', async () => {
  const years = ['1965', '2001', '2300']
  for (const year of years) execFileSync('touch', ['-d', `${year}-06-01`, live(year)])
  const count = await capture(copyScript)
  expect((await sh.run(unpackScript, ['db.trial', archive, count, 'volume db', 'files'])).code).toBe(0)
  expect(years.map(year => statSync(tried(year)).mtimeMs)).toEqual(
    years.map(year => statSync(live(year)).mtimeMs),
  )
})

it('a trial needs room, and removes only its own files', async () => {
  writeFileSync(live('table'), 'rows')
  await tryCopy(await capture(copyScript), 'files')
  expect(await readVerdict()).toMatch(/^passed \d+ volume db: 1 files\n$/)
  expect((await sh.run(discardScript, ['db.trial', archive])).code).toBe(0)
  const { code, stderr } = await begin('999999999')
  expect([code, stderr]).toEqual([3, expect.stringContaining('the trial needs 1999999998 MB on')])
  expect([readdirSync(inBench('volumes')), readdirSync(inBench('spool'))]).toEqual([['db'], []])
  expect(readFileSync(live('table'), 'utf8')).toBe('rows')
})

describe('room', () => {
  /** The volumes and the folder `binds` each get a disk of 100 GB. The volumes' disk has the megabytes in the file `free`. */
  function mountDisks(freeMegabytes: number): void {
    writeFileSync(inBench('free'), String(freeMegabytes))
    mkdirSync(inBench('binds'))
    const df = `echo; case $2 in
*/volumes*) echo a 104857600 0 $(($(cat ${inBench('free')}) * 1024)) 0 /volumes ;;
*/binds*) echo b 104857600 0 1126400 0 /my binds ;;
*) echo c 104857600 0 99999999 0 / ;;
esac`
    writeFileSync(inBench('bin/df'), `#!/bin/sh\n${df}`, { mode: 0o755 })
  }
  const checkRoom = async (...restores: (readonly [volume: string, size: string])[]) => {
    const args = restores.flatMap(([volume, size]) => ['new', archive, '1', volume, size, 'id'])
    return (await sh.run(roomScript, args)).stderr
  }

  it("is measured on the volumes' disk, for what the loaded data takes", async () => {
    mountDisks(1500)
    expect((await sh.run(beginScript, ['db.trial', archive, '1', 'db', '700'])).stderr).toContain(
      'the trial needs 700 MB on /volumes',
    )
    expect(await checkRoom(['db', '400'])).toBe('')
    expect(await checkRoom(['db', '400'], ['other', '300'])).toContain('the restore needs 700 MB on /volumes')
    writeFileSync(inBench('volumes/db/runbook-restored'), 'id\n')
    expect(await checkRoom(['db', '400'], ['other', '300'])).toBe('')
  })

  it('is that of the live volume, if a backup set does not say', async () => {
    mountDisks(1026)
    writeFileSync(live('table'), Buffer.alloc(3e6, 1))
    expect(await checkRoom(['db', ''])).toContain('the restore needs 3 MB on /volumes')
  })

  it.each(['', '~3'])("that a loaded dump may take, given as '%s', refuses nothing", async size => {
    mountDisks(1026)
    writeFileSync(live('table'), Buffer.alloc(3e6, 1))
    for (const script of [roomScript, beginScript]) {
      const check = (archiveMb: string) => sh.run(script, ['new', archive, archiveMb, 'db', size, 'id'])
      const { code, stderr } = await check('1')
      expect([code, stderr]).toEqual([0, expect.stringContaining('warning[RB1469]')])
      expect((await check('3')).code).toBe(3)
    }
  })

  it('running out under the load of a restore ends it, and frees the disk for the old data', async () => {
    mountDisks(999)
    for (const name of ['sh', 'sleep']) symlinkSync(findProgram(name) ?? '', inBench(`image/${name}`))
    writeFileSync(inBench('containers/1'), 'shop|shop_db|true\n')
    mkdirSync(tried(''), { recursive: true })
    writeFileSync(live('table'), 'rows')
    writeFileSync(archive, '')
    const load = `echo 50 1<>${inBench('free')}; sleep 1`
    const args = ['db.trial', archive, '1', 'volume db', '', load, '', 'rows', 'true', '9', 'restart']
    const { code, stderr } = await sh.run(loadScript, args)
    expect([code, stderr]).toEqual([3, expect.stringContaining('only 50 MB were free on /volumes')])
    expect([existsSync(tried('')), existsSync(live('table'))]).toEqual([false, true])
  })

  it('that an interrupted restore has filled counts, and stays filled for its resume', async () => {
    mountDisks(1026)
    mkdirSync(inBench('volumes/new/_data'), { recursive: true })
    writeFileSync(inBench('volumes/new/_data/table'), Buffer.alloc(3e6, 1))
    expect(await checkRoom(['db', '5'])).toBe('')
    expect(await checkRoom(['db', '6'])).toContain('the restore needs 3 MB on /volumes')
  })

  it("is also measured on a bind mount's disk, even if its folder is gone", async () => {
    mountDisks(5000)
    expect(await checkRoom([inBench('binds/gone/db'), '100'])).toContain('needs 100 MB on /my binds')
  })

  it('is measured by the backup', async () => {
    writeFileSync(live('table'), Buffer.alloc(3e6, 1))
    expect((await sh.run(`exec >${archive}\n${copyScript}`, ['db', ''])).stderr).toBe(
      'megabytes 3\ncount 1\n',
    )
  })

  it.each([
    ['that goes on', 'while [ -d VOLUME ]; do sleep 0.1; done'],
    ['that fails', 'exit 1'],
  ])('running out under a load %s ends the trial without a verdict', async (_, rest) => {
    mountDisks(999)
    for (const name of ['sh', 'sleep']) symlinkSync(findProgram(name) ?? '', inBench(`image/${name}`))
    writeFileSync(inBench('containers/1'), 'shop|shop_db|true\n')
    mkdirSync(tried(''), { recursive: true })
    writeFileSync(archive, '')
    const load = `echo 67 1<>${inBench('free')}; ${rest.replace('VOLUME', tried(''))}`
    const args = ['db.trial', archive, '1', 'volume db', '', load, '', 'rows', 'true', '9', 'restart']
    const { code, stderr } = await sh.run(TRIAL_SCRIPTS.load, args)
    expect([code, stderr]).toEqual([1, expect.stringContaining('only 67 MB were free on /volumes')])
    expect([await readVerdict(), existsSync(tried(''))]).toEqual(['', false])
  })
})

describe.skipIf(whyMissing('sqlite3'))('SQLite', () => {
  const DATABASE = 'sub/-my [notes].db'
  const ROWS =
    'create table "a ""b" (n); create index i on "a ""b" (n); insert into "a ""b" select value from generate_series(1, 900);'
  const ask = (file: string, sql: string) => execFileSync('sqlite3', [file, sql], { encoding: 'utf8' })

  it('comes back with what is only in its log, without an open transaction, and with the other files', async () => {
    writeFileSync(live('key'), 'k'.repeat(512))
    const writer = spawn('sqlite3', [live(DATABASE)])
    writer.stdin.write(
      `.output /dev/null\npragma journal_mode = wal; ${ROWS} begin; delete from "a ""b";\n.output\nselect 1;\n`,
    )
    await once(writer.stdout, 'data')
    const count = await capture(snapshotScript).finally(() => writer.stdin.end())
    await once(writer, 'exit')
    await tryCopy(count, 'rows')
    expect(await readVerdict()).toMatch(/^passed \d+ volume db: 900 rows\n$/)
    expect(readdirSync(tried(''), { recursive: true }).sort()).toEqual(['key', 'sub', DATABASE])
    expect(ask(tried(DATABASE), 'pragma journal_mode; select sum(n) from "a ""b"')).toBe('wal\n405450\n')
    expect(readdirSync(inBench('tmp'))).toEqual([])
  })

  it('is archived without the live log, which a restore would replay over the snapshot', async () => {
    const writer = spawn('sqlite3', [live('app.db')])
    writer.stdin.write(`.output /dev/null\npragma journal_mode = wal; ${ROWS}\n.output\nselect 1;\n`)
    await once(writer.stdout, 'data')
    const liveFiles = readdirSync(live(''))
    await capture(snapshotScript).finally(() => writer.stdin.end())
    await once(writer, 'exit')
    const archived = execFileSync('tar', ['--list', '--file', archive], { encoding: 'utf8' })
    expect(liveFiles).toContain('app.db-wal')
    expect(archived.match(/app\.db.*/g)).toEqual(['app.db'])
  })

  it('fails its trial if an index is corrupt', async () => {
    ask(
      live(DATABASE),
      `${ROWS} pragma writable_schema = on; update sqlite_master set sql = replace(sql, '(n)', '(-n)') where name = 'i'`,
    )
    const { code, stderr } = await tryCopy(await capture(snapshotScript), 'rows')
    expect([code, stderr]).toEqual([0, expect.stringMatching(/is corrupt: row 1 missing from index i/)])
    expect(await readVerdict()).toMatch(/^failed /)
  })

  it('fails its trial in a plain copy that changed meanwhile', async () => {
    ask(live(DATABASE), ROWS)
    expect((await tryCopy(await capture(copyScript), 'files', 'changed')).stderr).toContain(
      `has a database (${DATABASE})`,
    )
  })

  it.each([
    ['fails', '9999999999', /^failed /],
    ['of an older set only warns', '0', /^passed .*, but the live service has 900 in all/],
  ])('whose own dump has left most rows out %s', async (_, FRESH_UNTIL, verdict) => {
    for (const name of ['sh', 'echo']) symlinkSync(findProgram(name) ?? '', inBench(`image/${name}`))
    writeFileSync(inBench('containers/1'), 'shop|shop_db|true\n')
    mkdirSync(tried('sub'), { recursive: true })
    ask(live(DATABASE), ROWS)
    ask(tried(DATABASE), `${ROWS} delete from "a ""b" where n > 100`)
    const args = ['db.trial', archive, '1', 'volume db', '', '', 'echo 1', 'rows', 'true', '9', 'restart', '']
    const variables = `export LIVE=db FRESH_UNTIL=${FRESH_UNTIL} COUNT_redis=unused`
    const { stderr } = await sh.run(`${variables}\n${TRIAL_SCRIPTS.check}`, args)
    expect(stderr).toContain('has 100 rows or keys in all, and the live service has 900')
    expect(await readVerdict()).toMatch(verdict)
  })

  it('that cannot be counted in the live service gives its trial a warning', async () => {
    writeFileSync(live('broken.db'), 'SQLite format 3\0'.padEnd(1024, 'x'))
    expect((await sh.run(`${SQLITE_FILES}\ncount_sqlite ${live('')}`, [])).code).toBe(1)
    for (const name of ['sh', 'echo']) symlinkSync(findProgram(name) ?? '', inBench(`image/${name}`))
    writeFileSync(inBench('containers/1'), 'shop|shop_db|true\n')
    mkdirSync(tried(''), { recursive: true })
    const args = ['db.trial', archive, '1', 'volume db', '', '', 'echo 1', 'rows', 'true', '9', 'restart', '']
    const { stderr } = await sh.run(`export LIVE=db COUNT_redis=unused\n${TRIAL_SCRIPTS.check}`, args)
    expect(stderr).toContain('warning[RB1464] volume db was not compared')
    expect(parseVerdict((await readVerdict()).trim())?.warning).toBe('the live service could not be counted')
  })

  it('with a table that only its application can read is backed up and restored, with a warning', async () => {
    const schema = "update sqlite_master set sql = replace(sql, 'nocase', 'own') where name = 't'"
    ask(
      live(DATABASE),
      `${ROWS} create table t (n collate nocase primary key) without rowid; pragma writable_schema = on; ${schema}`,
    )
    const backup = await sh.run(`exec >${archive}\n${snapshotScript}`, ['db'])
    const restore = await sh.run(unpackScript, ['db.trial', archive, '900', 'volume db', 'rows'])
    for (const { code, stderr } of [backup, restore])
      expect([code, stderr]).toEqual([
        0,
        expect.stringContaining('warning[RB1464] volume db has at least 900 rows'),
      ])
  })

  it("with an index that only its application can read is counted, and not called corrupt, whatever root's settings", async () => {
    const schema = "update sqlite_master set sql = replace(sql, 'nocase', 'own') where name = 'j'"
    ask(
      live(DATABASE),
      `create table t (n, m); create index j on t (n collate nocase); insert into t values (1, 2); pragma writable_schema = on; ${schema}`,
    )
    // The program looks for its user's settings in the password file, so a stand-in adds them.
    const sqlite = `case $1 in -init) ;; *) set -- -cmd '.headers on' "$@" ;; esac; exec ${findProgram('sqlite3') ?? ''} "$@"`
    writeFileSync(inBench('bin/sqlite3'), `#!/bin/sh\n${sqlite}`, { mode: 0o755 })
    await tryCopy(await capture(snapshotScript), 'rows')
    expect(await readVerdict()).toMatch(
      /^passed .*: 1 rows, but database .* could not be checked: .*collation/,
    )
  })

  it('is not backed up from a volume without a database', async () => {
    expect(await sh.run(snapshotScript, ['db'])).toMatchObject({ code: 3, stdout: '' })
  })
})

describe('a load', () => {
  beforeEach(() => {
    for (const name of ['sh', 'cat']) symlinkSync(findProgram(name) ?? '', inBench(`image/${name}`))
    writeFileSync(inBench('containers/1'), 'shop|shop_db|true\n')
    mkdirSync(tried(''), { recursive: true })
    writeFileSync(archive, '5000\n')
  })
  const run = (script: string, load = '', seconds = '9') =>
    sh.run(script, [
      'db.trial',
      archive,
      '5000',
      'volume db',
      '',
      `cat >${tried('table')}; ${load}`,
      `cat ${tried('table')}`,
      'rows',
      'true',
      seconds,
      'restart',
    ])

  it('does not go to the temporary server of an entrypoint', async () => {
    writeFileSync(inBench('processes'), 'bash\0entrypoint.sh\0postgres\0-c\0listen_addresses=\0-p\x005432\0')
    expect((await run(loadScript, '', '0')).stderr).toContain('does not answer with an empty volume')
    expect(existsSync(tried('table'))).toBe(false)
  })

  it.each([
    ['role "reporter" does not exist', /^failed /],
    ['role "postgres" already exists', /^passed \d+ volume db: 5000 rows/],
  ])('that goes on after ERROR: %s', async (error, verdict) => {
    const { stderr } = await run(TRIAL_SCRIPTS.load, `echo 'ERROR:  ${error}' >&2`)
    await run(TRIAL_SCRIPTS.check)
    expect(await readVerdict()).toMatch(verdict)
    expect(stderr.includes('warning[RB1460]')).toBe(error.includes('reporter'))
  })

  it('fails its trial with the log of a service that does not start again', async () => {
    await run(TRIAL_SCRIPTS.load)
    writeFileSync(inBench('status'), 'exited\n')
    writeFileSync(inBench('log'), 'FATAL: no such role\nshut down\n')
    expect((await run(TRIAL_SCRIPTS.check)).stderr).toMatch(
      /come up with the loaded data. Its log says: FATAL: no such role\n$/,
    )
    expect(await readVerdict()).toMatch(/^failed /)
  })

  it('can write to no other mount of its service', () => {
    const mount = (Type: string, Source: string, Target: string) => ({ Type, Source, Target })
    const mounts = [
      mount('volume', 'db', '/data'),
      mount('volume', 'wal', '/wal'),
      mount('bind', '/srv/keys', '/run/secrets/keys'),
      mount('bind', '/srv/sockets', '/var/run/postgresql'),
      mount('volume', 'cache', '/cache'),
      { ...mount('bind', '/run/docker.sock', '/run/docker.sock'), ReadOnly: true },
    ]
    expect(listLoaderMounts(mounts, { volume: 'db', staging: 'db.trial', disposable: ['cache'] })).toEqual([
      mount('volume', 'db.trial', '/data'),
      { ...mounts[1], ReadOnly: true },
      { ...mounts[2], ReadOnly: true },
      { Type: 'volume', Target: '/var/run/postgresql' },
      { Type: 'volume', Target: '/cache' },
      { Type: 'volume', Target: '/run/docker.sock' },
    ])
  })
})
