import { spawn } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { parseDocument } from 'yaml'
import { offerFromDebian } from './archive.ts'
import { buildCommit } from './buildCommit.ts'
import { command, sleep, until } from './command.ts'
import { EtcdClient } from './etcdClient.ts'
import { examplesFolder } from './example.ts'
import { labDown } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { editCompose, loadShopImages } from './orderShop.ts'
import { rootFileSystem } from './root.ts'
import { outputOf } from './run.ts'
import { raiseExample, raiseHosts, type Site } from './shipped.ts'
import { listRestarted } from './shop.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const HOSTS = { unused: true, release: 'bookworm' } as const
const UPLOADS = "cd $(docker volume inspect --format '{{.Mountpoint}}' shop_uploads)"
const REQUEST_TIMEOUT_MS = 10_000
/** Starts its arguments every 400 ms until its input ends. Node stands still while it starts a program, which would fail etcd's client. */
const REPEAT = `while read -rt 0.4; (($? > 128)); do { timeout ${REQUEST_TIMEOUT_MS / 1000} "$@" </dev/null || echo failed; } & done; wait`
const ORDER = 'insert into orders values (gen_random_uuid()) returning note'
const SERVICES = ['db', 'web', 'etcd'] as const
type Service = (typeof SERVICES)[number]

describe.skipIf(reason !== undefined)('volumes and etcd that d4e1e101 has built and backed up', () => {
  let folder: string
  let site: Site
  let etcd: EtcdClient
  /** The earlier version's run that changed the page from `old` to `new`. */
  let releaseRun: string
  let backedUp: { readonly orders: string | undefined; readonly keys: readonly string[] }
  const acknowledgedOrders: string[] = []

  const psql = (sql: string) => ['psql', `postgres://shop@${site.lab.host('w1').address}/shop`, '-qAtc', sql]

  /** Returns undefined if the request fails. */
  async function askDatabase(sql: string): Promise<string | undefined> {
    const { code, out } = await command(psql(sql), { timeoutMs: REQUEST_TIMEOUT_MS })
    return code === 0 ? out.trim() : undefined
  }
  const sumOrders = () =>
    askDatabase("select md5(string_agg(note, '' order by note)) from orders where note like 'old%'")

  /** Returns the note of each order, or undefined for one that failed. */
  async function orderDuring(work: Promise<unknown>): Promise<readonly (string | undefined)[]> {
    const client = spawn('bash', ['-c', REPEAT, 'bash', ...psql(ORDER)], {
      stdio: ['pipe', 'pipe', 'ignore'],
    })
    const [printed] = await Promise.all([text(client.stdout), work.finally(() => client.stdin.end())])
    const lines = printed.split('\n').filter(Boolean)
    acknowledgedOrders.push(...lines.filter(line => line !== 'failed'))
    return lines.map(line => (line === 'failed' ? undefined : line))
  }

  function readPage(): Promise<string | undefined> {
    return fetch(`http://${site.lab.host('w2').address}:8000`, {
      signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS),
    })
      .then(response => (response.ok ? response.text() : undefined))
      .catch(() => undefined)
  }

  /** Runs this version, and returns what it printed. */
  async function type(line: string, expectedCode = 0): Promise<string> {
    const { code, out, err } = await site.run(line.split(' '))
    console.info(`runbook ${line}: exit ${String(code)}\n${out}${err}`)
    expect(code, line).toBe(expectedCode)
    return out + err
  }

  /** Runs this version under three clients. Only the requests to `interrupted` may fail, and the plan must say so. */
  async function typeUnderClients(line: string, interrupted?: Service): Promise<string> {
    const requests: Promise<string | undefined>[] = []
    const timer = setInterval(() => requests.push(readPage()), 400)
    const run = type(line)
    const writing = etcd.during(line, () => run).finally(() => clearInterval(timer))
    const [traffic, orders] = await Promise.all([writing, orderDuring(writing)])
    const pages = await Promise.all(requests)
    const failed = {
      db: orders.filter(order => order === undefined).length,
      web: pages.filter(page => page === undefined).length,
      etcd: traffic.failed,
    }
    console.info(
      `${line}: of ${orders.length + pages.length + traffic.writes} requests failed ${JSON.stringify(failed)}`,
    )
    const printed = await run
    if (interrupted) expect.soft(printed).toMatch(new RegExp(`interrupts: .*${interrupted}\\b`))
    expect
      .soft(
        SERVICES.filter(name => name !== interrupted && failed[name] > 0),
        line,
      )
      .toEqual([])
    expect.soft(orders.length, `orders during ${line}`).toBeGreaterThan(0)
    expect.soft([await askDatabase(ORDER), pages.at(-1)], `after ${line}`).not.toContain(undefined)
    return printed.replaceAll(/\s+/g, ' ')
  }

  const inspectSpec = (service: string, path: string) =>
    site.lab.host('m1').must(`docker service inspect shop_${service} --format '{{.Spec.${path}}}'`)

  async function expectPinned(): Promise<void> {
    expect.soft(await inspectSpec('db', 'TaskTemplate.Placement.Constraints')).toMatch(/hostname *== *w1/i)
  }

  async function expectBackedUpData(): Promise<void> {
    expect(await sumOrders()).toBe(backedUp.orders)
    expect(await readPage()).toBe('new')
    expect(await etcd.findLost(backedUp.keys)).toEqual([])
    await expectPinned()
  }

  async function supplyHosts(): Promise<void> {
    const root = await rootFileSystem(site.lab.layout, 'bookworm', () => undefined)
    await offerFromDebian(site.lab.hosts, root, ['etcd-server', 'etcd-client'])
    await loadShopImages(site)
  }

  function copyLibrary(playbooks: string): void {
    for (const path of ['library/etcd.steps.yml', 'library/templates'])
      cpSync(join(playbooks, path), join(site.directory, path), { recursive: true })
  }

  /** Joins the earlier version's examples of volumes and of etcd, on the same three hosts. */
  function declareAsReleased(playbooks: string): void {
    const read = (path: string) => parseDocument(readFileSync(join(playbooks, path), 'utf8'))
    const etcdExample = read('library/examples/etcd.yml')
    site.set('stacks', read('volumes.yml').get('stacks'))
    site.set('vars', etcdExample.get('vars'))
    site.set('steps', [etcdExample.getIn(['steps', 0])])
    site.set('steps.0.uses', 'library/etcd.steps.yml')
    for (const { name } of site.lab.hosts) site.set(`hosts.${name}.roles`, ['etcd'])
    copyLibrary(playbooks)
    cpSync(join(playbooks, 'files/orders'), join(site.directory, 'files/orders'), { recursive: true })
    site.env['SHOP_DB_PASSWORD'] = 'a-Password-of-the-lab'
    // The lab has no routing mesh.
    editCompose(site, '  db:', '  db:\n    ports: [{ target: 5432, published: 5432, mode: host }]')
    editCompose(site, "['8000:80']", '[{ target: 80, published: 8000, mode: host }]')
  }

  async function runRelease(...words: string[]): Promise<string> {
    const end = await site.run([...words, site.file, '--yes'], { program: join(folder, 'dist/main.cjs') })
    return outputOf(end) + end.err
  }

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'runbook-release-'))
    await buildCommit('d4e1e101', folder)
    site = await raiseExample('volumes.yml', HOSTS)
    etcd = new EtcdClient(
      site.lab.hosts.map(({ address }) => address),
      1000,
    )
    declareAsReleased(join(folder, 'playbooks'))
    await supplyHosts()
    await runRelease('apply')
    await until('the database', 60_000, () =>
      askDatabase("create table orders as select 'old' || random() as note from generate_series(1, 50000)"),
    )
    await site.lab
      .host('w2')
      .must(`${UPLOADS} && mkdir new && printf old >index.html && printf new >new/index.html`)
    await etcd.during('the first keys', () => sleep(5000))

    // From release 2 on, nothing holds the database on its node.
    editCompose(site, 'node.hostname == w1', 'node.role == worker')
    // An undo suspends this setting, and has to give it back.
    editCompose(site, '    deploy:', '    deploy:\n      update_config: { failure_action: rollback }')
    await runRelease('apply')
    editCompose(site, '  web:', '  web:\n    command: httpd -f -h /usr/share/nginx/html/new')
    releaseRun = /run (\S+) begins/.exec(await runRelease('apply'))?.[1] ?? ''
    backedUp = { orders: await sumOrders(), keys: [...etcd.acknowledged] }
    expect(backedUp.orders).toHaveLength(32)
    await runRelease('backup', 'create')
    // The backup has restarted the only manager, which knows a worker's state only once that has called again.
    await until('three ready nodes', 60_000, async () => {
      const nodes = await site.lab.host('m1').must('docker node ls')
      return nodes.match(/Ready/g)?.length === 3 || undefined
    })
  })
  afterAll(async () => {
    await labDown()
    site.discard()
    rmSync(folder, { recursive: true, force: true })
  })

  test('status and a trial work before the first apply', async () => {
    expect(await typeUnderClients('status volumes.yml')).toMatch(
      /^volumes: ok .*checksums match.*Drift: 1 change \(Without a restart, pin shop_db to w1\)/,
    )
    expect(await typeUnderClients('backup trial volumes.yml --yes')).toMatch(
      /shop_orders: test-restored .* 50,?000 rows.*shop_uploads: test-restored.*not test-restored: service etcd/,
    )
  })

  test('the first apply pins the database without a restart, and writes the record', async () => {
    expect(await listRestarted(site, () => typeUnderClients('apply volumes.yml --yes'))).toEqual([])
    await expectPinned()
    expect(await typeUnderClients('status volumes.yml')).toContain('Drift: none')
    const record: unknown = JSON.parse(
      await site.lab.host('m1').must('cat /var/lib/runbook/applied.volumes.json'),
    )
    expect(record).toHaveProperty('record.applied.sections.swarm.workers', ['w1', 'w2'])
  })

  test("a rollback of the earlier version's run, or to its release, keeps the pin and every write", async () => {
    for (const target of [releaseRun, '--stack shop --to 2 -f volumes.yml']) {
      await typeUnderClients(`rollback ${target} --yes`, 'web')
      expect(await readPage()).toBe('old')
      expect(await inspectSpec('web', 'UpdateConfig.FailureAction')).toBe('rollback')
      await expectPinned()
      await typeUnderClients('apply volumes.yml --yes', 'web')
      expect(await readPage()).toBe('new')
    }
    const stored = await askDatabase("select note from orders where note not like 'old%'")
    expect(acknowledgedOrders.filter(note => !stored?.includes(note))).toEqual([])
    expect(await etcd.findLost()).toEqual([])
  })

  test("each part of the earlier version's set is restored, while the others serve", async () => {
    expect(await askDatabase('truncate orders')).toBe('')
    await typeUnderClients('restore volumes.yml --volume orders --yes-name volumes', 'db')
    await site.lab.host('w2').must(`${UPLOADS} && printf defaced >new/index.html`)
    await typeUnderClients('restore volumes.yml --volume uploads --yes-name volumes', 'web')
    await site.lab.host('m1').must('etcdctl del --prefix /client/')
    await typeUnderClients('restore volumes.yml --service etcd --yes-name volumes', 'etcd')
    await expectBackedUpData()
  })

  test("this version's library takes etcd over, and tries its earlier dump", async () => {
    copyLibrary(examplesFolder)
    site.accept('RB1602', 'the earlier version switched no firewall on')
    expect(await typeUnderClients('apply volumes.yml --yes')).toContain('no downtime')
    expect(await typeUnderClients('backup trial volumes.yml --yes')).toContain('etcd: test-restored')
  })

  test("all hosts are lost, and come back from the earlier version's set", async () => {
    await raiseHosts('volumes.yml', HOSTS)
    await supplyHosts()
    const [restore = ''] =
      /(?<=next: runbook )restore .*--backup \S+/.exec(await type('status volumes.yml --verbose', 18)) ?? []
    expect(await type('apply volumes.yml --yes', 12)).toContain('RB1120')
    await type(`${restore} --yes-name volumes`)
    await expectBackedUpData()
    expect(await typeUnderClients('apply volumes.yml --yes')).toMatch(/\b0 changes/)
  })

  test("'database' in place of the own commands needs a new backup set, which passes its trial", async () => {
    site.set('stacks.shop.volumes.orders', { database: 'postgresql' })
    expect(await type('backup trial volumes.yml --yes', 12)).toContain('RB1462')
    for (const verb of ['apply', 'backup create', 'backup trial'])
      await typeUnderClients(`${verb} volumes.yml --yes`)
    expect(await typeUnderClients('status volumes.yml')).toMatch(
      /^volumes: ok .*checksums match test-restored.*Drift: none/,
    )
  })
})
