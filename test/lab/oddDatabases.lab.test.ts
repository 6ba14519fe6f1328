// Databases that public reports name as badly restored. Each comes back whole, or its backup or trial names what is missing.
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { until } from './command.ts'
import { connectClients, declareDatabases, loadDatabaseImages } from './databaseShop.ts'
import { labDown } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { raiseExample, type Site } from './shipped.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const SECRET = '$(cat /run/secrets/db_password)'
const CLIENTS = {
  postgres: 'psql -U shop -qAt -v ON_ERROR_STOP=1 shop',
  jobs: 'psql -U shop -qAt -v ON_ERROR_STOP=1 postgres',
  mariadb: `mariadb -N -p"${SECRET}" shop`,
  blog: `mariadb -N -h $HOSTNAME -u app -p"${SECRET}" shop`,
  redis: 'redis-cli',
  notes: 'sqlite3 /data/library.db',
}

describe.skipIf(reason !== undefined)('odd databases on a real swarm', () => {
  let site: Site

  async function type(code: number, ...words: string[]): Promise<string> {
    const ended = await site.run(words)
    const output = ended.out + ended.err
    console.info(`$ runbook ${words.join(' ')}\n${output}`)
    expect(ended.code, output).toBe(code)
    return output.replaceAll(/\s+/g, ' ')
  }

  const runIn = (service: string, command: string, input = '') =>
    site.lab
      .host('w1')
      .exec(`docker exec -i $(docker ps -qf name=shop_${service}) sh -c '${command}'`, { input })

  /** Runs statements in a service's container, as soon as its final server listens. */
  async function ask(service: keyof typeof CLIENTS, statements: string): Promise<string> {
    const listens = 'grep -q " 00000000:.... 00000000:0000 0A" /proc/net/tcp'
    if (service !== 'notes')
      await until(service, 300_000, async () => (await runIn(service, listens)).code === 0 || undefined, 1000)
    const { code, out, err } = await runIn(service, CLIENTS[service], `${statements}\n`)
    expect(code, err).toBe(0)
    return out.trim()
  }

  beforeAll(async () => {
    site = await raiseExample('volumes.yml', { unused: true, release: 'bookworm', without: ['w2'] })
    declareDatabases(site)
    site.set('stacks.shop.files', ['files/databases/odd.yml'])
    site.set('stacks.shop.volumes', {
      orders: { database: 'postgresql' },
      '/srv/wal': { elsewhere: 'copied to tape' },
      '/srv/jobs': { database: 'postgresql' },
      stock: { database: 'mariadb' },
      posts: { database: 'mariadb' },
      carts: { database: 'redis' },
      notes: { database: 'sqlite' },
    })
    await loadDatabaseImages(site)
    await site.lab
      .host('w1')
      .must(
        'install -d -m 777 /srv/wal; install -d -m 700 -o 33 -g 33 /srv/jobs; echo .headers on >~/.sqliterc',
      )
    await type(0, 'apply', site.file, '--yes')
    await ask(
      'postgres',
      `create table entries as select generate_series(1, 100); alter system set work_mem = '7MB';
      alter database shop set default_transaction_read_only = on;`,
    )
    await ask(
      'jobs',
      `create extension pg_cron; create extension cube; create table kept as select generate_series(1, 1002);
      create table adopted as select generate_series(1, 800); alter extension cube add table adopted;
      create database archive allow_connections false;`,
    )
    await ask(
      'mariadb',
      `create table prices (p int) with system versioning; insert into prices values (1); update prices set p = 2;
      install soname 'auth_ed25519'; create user reporter identified via ed25519 using password('reads'); grant select on shop.* to reporter;`,
    )
    await ask('blog', 'do 1')
    await ask('redis', `set a 1\nacl setuser default >${site.env['SHOP_DB_PASSWORD'] ?? ''}\nacl save`)
    await ask(
      'notes',
      `create table titles (name, more); create index by_name on titles (name collate nocase);
      insert into titles select value, 0 from generate_series(1, 100);
      pragma writable_schema = on; update sqlite_master set sql = replace(sql, 'nocase', 'own');`,
    )
  })
  afterAll(async () => {
    await labDown()
    site.discard()
  })

  test('the backup names at once what its dumps lack', async () => {
    const output = await type(21, 'backup', 'create', site.file, '--backup', 'odd', '--yes')
    expect(output).toMatch(/RB1465.*database archive .*table postgres\.public\.adopted/)
    expect(output).toMatch(/RB1465.*database forum .*dumped as app/)
    expect(output).toContain('volume shop_notes (100 rows)')
  })

  test('the trial proves the whole ones, and names what the others lack', async () => {
    const output = await type(15, 'backup', 'trial', site.file, '--yes')
    for (const [volume, count] of Object.entries({ orders: '100 rows', stock: '2 rows', carts: '1 key' }))
      expect(output).toMatch(new RegExp(`shop_${volume}: test-restored in [^,]*, with ${count} `))
    expect(output).toMatch(
      /1002 rows, but not whole: database archive is not in the dump; table postgres\.public\.adopted is missing/,
    )
    expect(output).toContain('1 row, but not whole: database forum is not in the dump')
    expect(output).toContain('100 rows, but database library.db could not be checked')
  })

  test('after a change of the password, a restore lets the application in, and nobody else', async () => {
    const former = connectClients(site)
    site.env['SHOP_DB_PASSWORD'] = 'another-Password-of-the-lab'
    site.accept('RB1471', 'the restore sets the password')
    await type(0, 'apply', site.file, '--yes')
    const volumes = ['--volume', 'orders,/srv/jobs,stock,posts,carts']
    const output = await type(
      15,
      'restore',
      site.file,
      '--backup',
      'odd',
      ...volumes,
      '--yes-name',
      'volumes',
    )
    expect(output).toMatch(/RB1467.*empty WAL archive/)
    expect(output).toMatch(/RB1466.*adopted is missing/)
    const clients = connectClients(site)
    expect(await clients.postgresAdmin('select count(*) from entries; show work_mem')).toBe('100\n7MB')
    await expect(former.postgresAdmin('select 1')).rejects.toThrow('authentication failed')
    expect(await clients.applications.mariadb('select count(*) from prices for system_time all')).toBe('2')
    await expect(former.applications.mariadb('select 1')).rejects.toThrow('Access denied')
    expect(await clients.mariadb('reporter', 'reads')('select p from prices')).toBe('2')
    expect(await ask('jobs', 'select count(*) from kept')).toBe('1002')
    expect(await site.lab.host('w1').must('stat -c %u:%a /srv/jobs')).toContain('33:700')
    expect(await ask('blog', 'select * from recent')).toBe('1')
    expect(await ask('redis', 'get a\nauth another-Password-of-the-lab\nget a')).toMatch(/^NOAUTH[^]*OK\n1$/)
  })

  test('abandon names the commands that remove a killed trial', async () => {
    const [m1, w1] = [site.lab.host('m1'), site.lab.host('w1')]
    const killWhen = until(
      'the loader',
      300_000,
      async () => (await w1.must('docker ps')).includes('runbook-loader') || undefined,
      1000,
    )
    await site.run(['backup', 'trial', site.file, '--volume', 'stock', '--yes'], { killWhen })
    const { err } = await site.run(['abandon', '--yes'])
    for (const [, host = '', command = ''] of err.matchAll(/run on (\w+): (.*)/g))
      await site.lab.host(host).must(command)
    expect(await m1.must('docker service ls; docker network ls'), err).not.toContain('loader')
    expect(await w1.must('docker ps; docker volume ls; ls /var/lib/runbook/backup')).not.toMatch(
      /loader|\.trial/,
    )
  })
})
