import { createHash } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { until } from './command.ts'
import { connectClients, declareDatabases, loadDatabaseImages } from './databaseShop.ts'
import { labDown, labUp } from './harness.ts'
import { hostDirectory, spelled } from './layout.ts'
import { whyNoLab } from './machine.ts'
import { removeTree } from './root.ts'
import { raiseExample, type Site } from './shipped.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const SERVICES = ['postgres', 'mariadb', 'redis', 'notes'] as const
type Service = (typeof SERVICES)[number]

const hash = (text: string): string => createHash('sha256').update(text).digest('hex')
const writeNote = (n: number): string => `${hash(String(n))}é`
const range = (first: number, last: number): number[] =>
  Array.from({ length: last - first + 1 }, (_, i) => first + i)

const PASSWORD = '-p"$(cat /run/secrets/db_password)"'
/** The commands that people write, each with a flaw. */
const OWN = {
  stoppedByInitScript: { dump: 'pg_dump -U shop shop', load: 'psql -U shop -q -v ON_ERROR_STOP=1 shop' },
  withoutRoles: { dump: 'pg_dump -U shop --clean --if-exists shop', load: 'psql -U shop -q shop' },
  replacingHealthUser: { dump: `mariadb-dump ${PASSWORD} --all-databases`, load: `mariadb ${PASSWORD}` },
}

describe.skipIf(reason !== undefined)('known databases on a real swarm', () => {
  let site: Site
  let clients: ReturnType<typeof connectClients>
  /** The last entry that each database has acknowledged, and that it had acknowledged before the good backup set. */
  const written = { postgres: 0, mariadb: 0, redis: 0, notes: 0 }
  let backedUp = written

  async function type(code: number, ...words: string[]): Promise<string> {
    const ended = await site.run(words)
    const output = ended.out + ended.err
    console.info(`$ runbook ${words.join(' ')}\n${output}`)
    expect(ended.code, output).toBe(code)
    return output.replaceAll(/\s+/g, ' ')
  }

  async function write(service: Service, count = 1): Promise<void> {
    const numbers = range(written[service] + 1, written[service] + count)
    await clients.applications[service](
      service === 'redis'
        ? `mset ${numbers.map(n => `${n} ${writeNote(n)}`).join(' ')}`
        : `insert into entries values ${numbers.map(n => `(${n}, '${writeNote(n)}')`).join()};`,
    )
    written[service] += count
  }

  /** Reads as the application's user, and compares with what was written. */
  async function expectEntries(service: Service, last: number): Promise<void> {
    const numbers = range(1, last)
    const request =
      service === 'redis'
        ? `mget ${numbers.join(' ')}`
        : `select note from entries where n <= ${last} order by n;`
    expect(hash(await clients.applications[service](request)), service).toBe(
      hash(numbers.map(writeNote).join('\n')),
    )
  }

  /** Writes to each database during the work, and expects no request to fail. */
  async function withWriters<Result>(work: Promise<Result>): Promise<Result> {
    const state = { isOver: false, requests: 0, failures: [] as string[] }
    const writers = SERVICES.map(async service => {
      for (; !state.isOver; state.requests += 1) {
        await write(service).catch((error: unknown) => state.failures.push(`${service}: ${String(error)}`))
        await sleep(400)
      }
    })
    const result = await work.finally(() => {
      state.isOver = true
      return Promise.all(writers)
    })
    console.info(`${state.failures.length} of ${state.requests} requests failed`)
    expect(state.failures).toEqual([])
    return result
  }

  const listObjects = async () => [
    await site.lab.host('m1').must('docker service ls -q; docker network ls -q'),
    await site.lab.host('w1').must('docker ps -aq; docker volume ls -q; ls /var/lib/runbook/backup'),
  ]

  beforeAll(async () => {
    site = await raiseExample('volumes.yml', { unused: true, release: 'bookworm', without: ['w2'] })
    declareDatabases(site)
    await loadDatabaseImages(site)
    await type(0, 'apply', site.file, '--yes')
    clients = connectClients(site)
    const others = `create role reporter login password 'reads'; grant select on entries to reporter;
      create database "other db" owner reporter; alter database postgres set work_mem = '5MB';`
    await until('PostgreSQL', 60_000, () => clients.postgresAdmin(others).catch(() => undefined))
    await clients.postgres('reporter:reads', 'other%20db')('create table kept as select 42')
    await clients.mariadbAdmin(`create role reader; grant select on shop.* to reader;
      create user reporter identified by 'reads'; grant reader to reporter; set default role reader for reporter;
      create database \`other db\`; create table \`other db\`.kept as select 42; grant select on \`other db\`.* to reporter;
      create function answer() returns int return 42; create view answers as select answer()`)
    await clients.applications.notes('create table entries (n integer primary key, note text);')
    for (const service of SERVICES) await write(service, 5000)
  })
  afterAll(async () => {
    await labDown()
    site.discard()
  })

  test('a backup and its trial pass, no request fails, and nothing is left', async () => {
    backedUp = { ...written }
    await withWriters(type(0, 'backup', 'create', site.file, '--backup', 'good', '--yes'))
    const before = await listObjects()
    const output = await withWriters(type(0, 'backup', 'trial', site.file, '--yes'))
    expect(output.match(/test-restored in .*?, with 5\d{3} (rows|keys)/g)).toHaveLength(4)
    expect(await listObjects()).toEqual(before)
    for (const service of SERVICES) await expectEntries(service, written[service])
  })

  test('a trial that is killed during its load is finished and removed by resume', async () => {
    const before = await listObjects()
    const killWhen = until('the loader', 300_000, async () =>
      (await site.lab.host('w1').must('docker ps')).includes('runbook-loader') ? true : undefined,
    )
    const killed = await site.run(['backup', 'trial', site.file, '--volume', 'orders', '--yes'], { killWhen })
    expect(killed.code).toBeUndefined()
    expect(await withWriters(type(0, 'resume'))).toContain('volume shop_orders: test-restored')
    expect(await listObjects()).toEqual(before)
  })

  test('the node is lost: all entries, users and databases come back', async () => {
    const { layout } = site.lab
    await site.lab.host('w1').kill()
    await removeTree(hostDirectory(layout, 'w1'))
    await labUp({ hosts: layout.hosts.map(spelled), images: false })
    await loadDatabaseImages(site)
    await until('a node that is down', 90_000, async () =>
      (await site.lab.host('m1').must('docker node ls')).includes('Down') ? true : undefined,
    )
    await type(0, 'restore', site.file, '--backup', 'good', '--yes-name', 'volumes')
    for (const service of SERVICES) await expectEntries(service, backedUp[service])
    expect(await clients.postgres('reporter:reads')('select min(n) from entries')).toBe('1')
    expect(await clients.postgres('reporter:reads', 'other%20db')('table kept')).toBe('42')
    expect(await clients.postgres('reporter:reads', 'postgres')('show work_mem')).toBe('5MB')
    expect(await clients.mariadb('reporter', 'reads')('select * from answers, `other db`.kept')).toBe(
      '42\t42',
    )
    expect(await type(0, 'plan', site.file)).toContain('no changes')
  })

  test("the trial names the flaws of people's own commands", async () => {
    site.set('stacks.shop.volumes.orders', OWN.withoutRoles)
    site.set('stacks.shop.volumes.stock', OWN.replacingHealthUser)
    site.set('stacks.shop.volumes.notes', { copy: true, stop: false })
    site.set('backup.trial', true)
    // The copy takes a moment only, so it needs a faster writer.
    await site.lab
      .host('w1')
      .must(
        `systemd-run --unit writer sh -c 'while :; do sqlite3 "$0/my notes.db" ".timeout 9000" "pragma user_version = 1"; done' /var/lib/docker/volumes/shop_notes/_data`,
      )
    const stopWriter = until('the copy', 400_000, async () => {
      const uploaded = await site.lab.host('w1').exec('ls -d /var/lib/runbook/backup/*.trial')
      return uploaded.code === 0 ? site.lab.host('w1').must('systemctl stop writer') : undefined
    })
    const [output] = await Promise.all([
      type(15, 'backup', 'create', site.file, '--backup', 'own', '--yes'),
      stopWriter,
    ])
    site.remove('backup.trial')
    expect(output).toMatch(/shop_orders failed: .*role "reporter" does not exist/)
    expect(output).toMatch(/shop_stock failed: .*Access denied for user 'healthcheck'/)
    expect(output).toMatch(/shop_notes failed: .*has a database \(my notes\.db\), and changed/)
  })

  test('a restore by own commands waits for the final server, and shows what the load has skipped', async () => {
    const output = await type(
      0,
      'restore',
      site.file,
      '--backup',
      'own',
      '--volume',
      'orders',
      '--yes-name',
      'volumes',
    )
    expect(output).toMatch(/RB1460.*role "reporter" does not exist/)
    // The end of the init script has created this user.
    await expectEntries('postgres', backedUp.postgres)
  })

  test('the trial names an init script that is in the way of a load', async () => {
    site.set('stacks.shop.volumes.orders', OWN.stoppedByInitScript)
    await type(0, 'backup', 'create', site.file, '--yes')
    expect(await type(15, 'backup', 'trial', site.file, '--volume', 'orders', '--yes')).toContain(
      'relation "entries" already exists',
    )
  })

  test('a service that does not start after its restore is reported with its log', async () => {
    const output = await type(
      15,
      'restore',
      site.file,
      '--backup',
      'own',
      '--volume',
      'stock',
      '--yes-name',
      'volumes',
    )
    expect(output).toMatch(/service mariadb keeps failing.*Access denied for user 'healthcheck'/)
    expect(output).not.toContain('{"')
    // The crashes before this start do not count against it.
    await type(0, 'restore', site.file, '--backup', 'good', '--volume', 'stock', '--yes-name', 'volumes')
  })

  test("a volumes' disk without room refuses a trial and a restore, and no write fails", async () => {
    const w1 = site.lab.host('w1')
    const DISK = '/var/lib/docker/volumes'
    const leaveFree = (megabytes: number) =>
      w1.must(
        `rm -f ${DISK}/ballast; fallocate -l $(($(df -m --output=avail ${DISK} | sed 1d) - ${megabytes}))M ${DISK}/ballast`,
      )
    await w1.must(`set -e; systemctl stop docker.socket docker; mv ${DISK} ${DISK}.old; mkdir ${DISK}
      mount -t tmpfs -o size=1g,mode=701 volumes ${DISK}; cp -a ${DISK}.old/. ${DISK}; systemctl start docker`)
    for (const service of SERVICES)
      await until(service, 180_000, () =>
        expectEntries(service, 1).then(
          () => true,
          () => undefined,
        ),
      )
    site.set('stacks.shop.volumes.orders', { database: 'postgresql' })
    await type(0, 'backup', 'create', site.file, '--backup', 'room', '--yes')
    const trial = ['backup', 'trial', site.file, '--volume', 'orders', '--yes']
    const restore = ['restore', site.file, '--volume', 'orders', '--yes-name', 'volumes']

    await leaveFree(30)
    expect(await withWriters(type(15, ...trial))).toMatch(
      /the trial needs \d+ MB on \/var\/lib\/docker\/volumes/,
    )
    const refused = await withWriters(type(15, ...restore))
    expect(refused).toMatch(/the restore needs \d+ MB on \/var\/lib\/docker\/volumes/)

    await leaveFree(400)
    const shrinkDuringLoad = until('the loader', 300_000, async () =>
      (await w1.must('docker ps')).includes('runbook-loader')
        ? w1.must(`fallocate -l $(($(df -m --output=avail ${DISK} | sed 1d) - 60))M ${DISK}/more`)
        : undefined,
    )
    const [ended] = await withWriters(Promise.all([type(15, ...trial), shrinkDuringLoad]))
    expect(ended).toMatch(
      /the test restore was aborted.* on \/var\/lib\/docker\/volumes.*next: runbook resume/,
    )
    expect(await type(0, 'backup', 'list', site.file)).toMatch(
      /^room .*?volume shop_orders: not test-restored/,
    )

    await w1.must(`rm ${DISK}/ballast ${DISK}/more`)
    expect(await withWriters(type(0, 'resume'))).toContain('volume shop_orders: test-restored')
    await type(0, 'resume', refused.match(/next: runbook resume (\S+)/)?.[1] ?? '')
    await expectEntries('postgres', 5000)
  })
})
