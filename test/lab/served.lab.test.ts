import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { loadShopImages, orderDuring, placeOrder, PRODUCTION } from './application/site.ts'
import { until } from './command.ts'
import { labDown } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { expectExit } from './operator.ts'
import { raiseExample, type Site } from './shipped.ts'
import { editFile } from './shop.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

describe.skipIf(reason !== undefined)('status says of a real shop what its client gets', () => {
  let site: Site
  const PASSWORD = 'first-Password-of-the-lab'
  const type = (code: number, line: string) => expectExit(site, code, line)
  const isServed = async () => (await placeOrder(site, 'm1')).startsWith('200 ')

  async function expectDown(code = 18): Promise<string> {
    const [wasServed, screen] = await Promise.all([isServed(), type(code, 'status production.yml')])
    expect(wasServed).toBe(false)
    expect(screen).toMatch(/^shop: (DOWN|DATA LOST)/)
    return screen
  }

  beforeAll(async () => {
    site = await raiseExample(PRODUCTION, { unused: true, without: ['m3'] })
    await loadShopImages(site, ['1', '2', '3', 'old'])
    site.env['SHOP_DB_PASSWORD'] = PASSWORD
    site.set('swarm', { managers: ['m1'] })
    site.set('backup.stopEngine', false)
    site.set('stacks.shop.variables', { REPLICAS: '1' })
    site.set('stacks.shop.client', 'http://127.0.0.1:8000/')
    await type(0, 'apply production.yml --yes')
  })
  afterAll(async () => {
    await labDown()
    site.discard()
  })

  test('a backup of one host fails no request', async () => {
    const orders = await orderDuring(site, () => type(0, 'backup create production.yml --yes'), ['m1'])
    console.info(`${orders.length} orders`)
    expect(orders.filter(({ answer }) => !answer.startsWith('200 '))).toEqual([])
    expect(await type(0, 'status production.yml')).toContain('client check passes')
  })

  test('a restore from before two migrations', async () => {
    for (const tag of [2, 3]) await type(0, `apply production.yml --only shop_web --set tag=${tag} --yes`)
    expect(await type(0, 'restore production.yml --volume orders --yes-name shop')).toContain(
      'must run again',
    )
    expect(await expectDown()).toMatch(/Run `migrate` of shop_web.*next: runbook repair/)
    await type(0, 'repair production.yml --yes')
    expect(await isServed()).toBe(true)
    await type(0, 'backup create production.yml --yes')
  })

  test('a wrong password of the database', async () => {
    const setPassword = (password: string) =>
      site.lab
        .host('m1')
        .must('docker exec -i $(docker ps -qf name=shop_db) psql', `alter user shop password '${password}'`)
    await setPassword('another')
    expect(await expectDown()).toMatch(/error: 500.*a secret is the cause/)
    await setPassword(PASSWORD)
    await type(0, 'status production.yml')
  })

  test('a disk that is short of room loses only the image of no release', async () => {
    site.set('minFreeDiskMb', 2 ** 30)
    await type(18, 'status production.yml').finally(() => site.remove('minFreeDiskMb'))
    const forEachFolder = (command: string) =>
      site.lab.host('m1').must(`for at in /tmp /var/tmp /var/lib/runbook; do ${command}; done`)
    await forEachFolder('mount -t tmpfs -o size=4k,nr_inodes=1 full $at')
    await type(0, 'prune-images production.yml --yes').finally(() => forEachFolder('umount $at'))
    const tags = await site.lab
      .host('m1')
      .must("docker image ls --format '{{.Tag}}' registry.example.com/shop | sort")
    expect(tags).toBe('1\n2\n3')
  })

  test('a corrupt database', async () => {
    await site.lab.host('m1').must(`id=$(docker ps -qf name=shop_db) && docker kill -s STOP $id &&
      rm /var/lib/docker/volumes/shop_orders/_data/pg_wal/0* && docker kill $id`)
    await until(
      'the offer of the backup',
      120_000,
      async () => (await expectDown()).includes('--volume shop_orders') || undefined,
    )
    expect(
      await type(0, 'exec shop_db -f production.yml --one-off -- ls /var/lib/postgresql/data'),
    ).toContain('PG_VERSION')
    await type(0, 'restore production.yml --volume shop_orders --yes-name shop')
    expect(await isServed()).toBe(true)
  })

  test("the database's node dies", async () => {
    site.set('swarm.workers', ['m2'])
    await type(0, 'apply production.yml --yes')
    const [anywhere, onWorker] = [
      '{ endpoint_mode: dnsrr }',
      '{ endpoint_mode: dnsrr, placement: { constraints: [node.hostname == m2] } }',
    ]
    editFile(site, 'compose.yml', anywhere, onWorker)
    await type(0, 'restore production.yml --volume orders --yes-name shop')
    await site.lab.host('m2').kill()
    expect(await expectDown(11)).toContain('Bring m2 back')
    await site.lab.host('m2').start()
    await until('an order', 120_000, async () => (await isServed()) || undefined)
  })
})
