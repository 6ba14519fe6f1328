import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { until } from './command.ts'
import { labDown } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { editCompose, loadShopImages } from './orderShop.ts'
import { raiseExample, type Site } from './shipped.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const MANAGERS = ['m1', 'w1', 'w2']
const LOST = ['w1', 'w2']

describe.skipIf(reason !== undefined)('three managers, one of which has the database', () => {
  let site: Site
  const on = (host: string, script: string) => site.lab.host(host).must(script)
  const ask = (host: string, sql: string) =>
    on(host, `docker exec $(docker ps -q -f name=shop_db) psql -U shop -qAtc "${sql}"`)
  const waitFor = (what: string, host: string, script: string) =>
    until(what, 180_000, async () => ((await site.lab.host(host).exec(script)).code === 0 ? true : undefined))

  async function repair(...flags: string[]): Promise<void> {
    const { code, out, err } = await site.run(['repair', site.file, '--yes', ...flags])
    console.info(`$ runbook repair ${flags.join(' ')}\n${out}${err}`)
    expect(code).toBe(0)
  }

  beforeAll(async () => {
    site = await raiseExample('volumes.yml', { unused: true })
    site.env['SHOP_DB_PASSWORD'] = 'a-Password-of-the-lab'
    site.set('swarm', { managers: MANAGERS })
    editCompose(site, "    ports: ['8000:80']\n", '')
    editCompose(site, 'node.hostname == w2', 'node.hostname == m1')
    await loadShopImages(site)
    await site.done('apply', site.file, '--yes')
    // From here on, only runbook's own pin holds the database on w1.
    editCompose(site, 'node.hostname == w1', 'node.role == manager')
    await site.done('apply', site.file, '--yes')
    await ask('w1', 'create table orders as select generate_series(1, 30) as n')
    await site.done('backup', 'create', site.file, '--yes', '--backup', 'good')
  })
  afterAll(async () => {
    await labDown()
    site.discard()
  })

  test('two that were given up come back as a second swarm, and one repair leaves one swarm and one database', async () => {
    await Promise.all(LOST.map(host => site.lab.host(host).kill()))
    await waitFor('a swarm without a leader', 'm1', '! docker node ls')
    await repair('--give-up', LOST.join(), '--restore', 'good')
    await ask('m1', 'insert into orders values (31)')

    for (const host of LOST) await site.lab.host(host).start()
    await waitFor('the second swarm with its database', 'w1', 'docker node ls && docker ps | grep shop_db')
    const listRecords = async (host: string) =>
      (await on(host, "docker config ls -f name=runbook_volume --format '{{.Name}}'")).split('\n')
    expect(await listRecords('m1')).not.toEqual(expect.arrayContaining(await listRecords('w1')))
    await repair()

    for (const host of MANAGERS) {
      const nodes = await on(host, "docker node ls -f role=manager --format '{{.Hostname}} {{.Status}}'")
      expect(nodes.split('\n')).toEqual(MANAGERS.map(name => `${name} Ready`))
    }
    for (const host of LOST) expect(await on(host, 'docker ps -q -f name=shop_db')).toBe('')
    expect(await ask('m1', 'select count(*) from orders')).toBe('31')
    expect(await on('w1', 'docker volume ls -q'), 'the old copy stays').toContain('shop_orders')
  })
})
