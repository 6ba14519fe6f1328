// The manual's quick starts on real hosts, and the two commands that free space.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { makePlain } from './archive.ts'
import { must, until } from './command.ts'
import { findEngineVersion } from './currentEngine.ts'
import { loadDatabaseImages } from './databaseShop.ts'
import { type Lab, labDown, type LabHost, labUp } from './harness.ts'
import { hostDirectory, spelled } from './layout.ts'
import { whyNoLab } from './machine.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { valuesFor } from './playbook.ts'
import { removeTree } from './root.ts'
import { placeNewPlaybook, type Site } from './shipped.ts'
import { serveShopImages, type ShopImages } from './shopImages.ts'
import { diskOf } from './storage.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const LAYER_BYTES = 20_000_000
const RANDOM_LAYER = `RUN ["/bin/busybox", "sh", "-c", "busybox head -c ${LAYER_BYTES} /dev/urandom >/data"]`

async function replaceDisk(lab: Lab, name: string): Promise<void> {
  await lab.host(name).kill()
  await removeTree(hostDirectory(lab.layout, name))
  await labUp({ hosts: lab.layout.hosts.map(spelled), images: false })
}

describe.skipIf(reason !== undefined)('the quick start for a swarm', () => {
  const page = readFileSync(join(import.meta.dirname, '../../docs/start-swarm.md'), 'utf8')
  const readFromPage = (file: string): string =>
    new RegExp(`cat > ${file} <<'END'\\n([^]*?\\n)END`).exec(page)?.[1] ?? ''
  let lab: Lab
  let site: Site
  let images: ShopImages
  stopAtFirstFailure()

  /** Debian's PostgreSQL stands in for the official image. */
  async function providePostgres(): Promise<void> {
    await loadDatabaseImages(site)
    const lines = 'FROM postgres:15\nENV POSTGRES_USER=app POSTGRES_PASSWORD_FILE=/etc/debian_version\n'
    await lab.host('w1').must('docker build -q -t postgres:17 -', lines)
    await lab.host('m1').must('docker tag postgres:15 postgres:17')
  }
  const query = (statements: string): Promise<string> =>
    lab
      .host('w1')
      .must('docker exec -i $(docker ps -qf name=shop_db) psql -h localhost -U app -qAt', statements)

  beforeAll(async () => {
    await labDown()
    lab = await labUp({ hosts: ['m1', 'm2', 'm3', 'w1'], images: false })
    // A host that was upgraded to Engine 29 keeps the classic image store.
    await lab.host('m3').must(`echo '{ "storage-driver": "overlay2" }' >/etc/docker/daemon.json`)
    images = await serveShopImages(lab, 'of-the-lab')
    site = await placeNewPlaybook(lab, ['swarm'])
    writeFileSync(join(site.directory, site.file), readFromPage('runbook.yml'))
    // The web server runs on every manager, so that both stores get its images.
    const web = `${images.registry}/nginx:\${TAG}\n    deploy: { mode: global, placement: { constraints: [node.role == manager] } }`
    writeFileSync(
      join(site.directory, 'compose.yml'),
      readFromPage('compose.yml').replace('nginx:${TAG}', () => web),
    )
    site.set('ssh', valuesFor(lab, {}).login)
    for (const { name, address } of lab.hosts) site.set(`hosts.${name}`, address)
    site.set('docker.version', await findEngineVersion(lab.layout))
    site.remove('backup.restic')
    site.env['PULL_TOKEN'] = 'of-the-lab'
    site.set('stacks.shop.logins', { [images.registry]: { username: 'deploy', password: 'env:PULL_TOKEN' } })
    await providePostgres()
  })
  afterAll(async () => {
    await labDown()
    site.discard()
  })

  test('deploys the application, and releases a new tag twice', async () => {
    console.info(
      await lab
        .host('m1')
        .must(`docker version --format 'Engine {{.Server.Version}}, client {{.Client.Version}}'`),
    )
    await images.push('nginx:1.27', 'a', undefined, RANDOM_LAYER)
    await site.done('apply', '--yes')
    for (const build of ['b', 'c']) {
      await images.push('nginx:1.28', build, undefined, RANDOM_LAYER)
      await site.done('apply', '--only', 'shop_web', '--set', 'tag=1.28', '--yes')
    }
    expect(await site.done('history', '--stack', 'shop')).toContain('TAG=1.28 (--set)')
  })

  test('prune-images frees the space of two old images in both stores, and keeps the one that runs', async () => {
    const stores = { containerd: lab.host('m2'), classic: lab.host('m3') }
    const measure = async (host: LabHost): Promise<number> =>
      Number(await host.must('du -sxbc /var/lib/docker /var/lib/containerd | tail -1 | cut -f 1'))
    expect(await site.done('prune-images', '--dry-run')).not.toContain('nginx')
    // Ten more releases would do the same: drop the first ones, and the containers of their tasks.
    await lab.host('m1').must('docker config rm shop_release_1 shop_release_2')
    for (const host of lab.hosts) await host.must('docker container prune --force')
    const before = { containerd: await measure(stores.containerd), classic: await measure(stores.classic) }
    console.info(await site.done('prune-images', '--yes'))
    for (const store of ['containerd', 'classic'] as const) {
      const freed = before[store] - (await measure(stores[store]))
      console.info(`${store} store: ${freed} bytes freed`)
      expect(freed).toBeGreaterThan(2 * LAYER_BYTES)
      expect(await stores[store].must(`docker image ls --all -q ${images.registry}/nginx | wc -l`)).toBe('1')
    }
    expect(await site.done('prune-images', '--yes')).not.toContain('nginx')
  })

  test("proves the backup, and restores it after the loss of the database's node", async () => {
    await query("create table orders (item text); insert into orders values ('tea'), ('milk');")
    const backup = await site.run(['backup', 'create', '--yes'])
    expect([backup.code, backup.err]).toEqual([0, expect.stringContaining('with 2 rows')])
    await replaceDisk(lab, 'w1')
    await providePostgres()
    const status = await site.run(['status'])
    expect([status.code, status.out.split('\n')[0]]).toEqual([18, expect.stringContaining('DATA LOST')])
    await site.done('restore', '--yes-name', 'app')
    const orders = await until('the database', 30_000, () =>
      query('select item from orders').catch(() => undefined),
    )
    expect(orders).toBe('tea\nmilk')
  })
})

describe.skipIf(reason !== undefined)('the quick start for a registry', () => {
  let lab: Lab
  let site: Site
  let registry: string
  let version: string
  stopAtFirstFailure()
  const client = (line: string): Promise<string> => lab.host('c1').must(line)
  const push = (image: string): Promise<string> =>
    client(`head -c ${LAYER_BYTES} /dev/urandom >/tmp/data && tar -c -C /tmp data | docker import - ${registry}/${image} &&
docker push -q ${registry}/${image} && docker rmi ${registry}/${image}`)
  const pull = (image: string): Promise<string> =>
    client(`docker pull -q ${registry}/${image} && docker rmi ${registry}/${image}`)
  const exported = (): string => join(diskOf(lab.layout), 'export')
  const measure = async (): Promise<number> => Number.parseInt(await must(['du', '-sb', exported()]))

  beforeAll(async () => {
    await labDown()
    lab = await labUp({ hosts: ['r1', 'r2', 'r3', 'lb1', 'c1', 'nfs'], images: false })
    const members = ['r1', 'r2', 'r3'].map(name => lab.host(name))
    version = /v?(\d+\.\d+)\.\d/.exec(await client('docker-registry --version'))?.[1] ?? ''
    await Promise.all([...members, lab.host('lb1')].map(makePlain))
    const addresses = members.map(({ address }) => address).join()
    site = await placeNewPlaybook(lab, [
      'registry',
      '--replicas',
      addresses,
      '--balancers',
      lab.host('lb1').address,
    ])
    site.set('registry.version', version)
    site.set('storage.url', `nfs://${lab.host('nfs').address}/export/registry`)
    site.set('backup', { to: { directory: 'backups' }, images: { copy: true } })
    registry = `${lab.host('lb1').address}:443`
    await client(
      `sed -i 's/^{/{ "insecure-registries": ["${registry}"],/' /etc/docker/daemon.json && systemctl restart docker`,
    )
  })
  afterAll(async () => {
    await labDown()
    site.discard()
  })

  test('builds the registry, and backs it up', async () => {
    console.info(`Distribution ${version}`)
    await site.done('apply', '--yes')
    await push('team/app:1')
    await site.done('backup', 'create', '--yes')
    expect(await site.done('status')).toMatch(/^my-registry: ok/)
  })

  test('repairs a wiped member, and restores a wiped storage', async () => {
    await replaceDisk(lab, 'r2')
    await makePlain(lab.host('r2'))
    await site.done('repair', '--yes')
    await must(['find', exported(), '-mindepth', '2', '-delete'])
    const status = await site.run(['status'])
    expect([status.code, status.out.split('\n')[0]]).toEqual([18, expect.stringContaining('DATA LOST')])
    await site.done('restore', '--yes-name', 'my-registry')
    await pull('team/app:1')
  })

  test('collect keeps what has lost its tag, and --untagged frees it on version 3', async () => {
    await push('team/moved:1')
    await push('team/moved:1')
    await push('team/part:1')
    await client(`docker manifest create --insecure ${registry}/team/part:list ${registry}/team/part:1 &&
docker manifest push --insecure ${registry}/team/part:list`)
    // The first image of team/part is now only a part of a tagged list.
    await push('team/part:1')
    const isVersion3 = !version.startsWith('2.')
    if (isVersion3) {
      await push('team/deleted:1')
      await client(`curl -fsS -X DELETE http://${registry}/v2/team/deleted/manifests/1`)
    }
    const before = await measure()
    const kept = await site.run(['collect', '--yes'])
    console.info(kept.out + kept.err)
    expect([kept.code, (kept.out + kept.err).includes('RB1065')]).toEqual([0, isVersion3])
    expect(before - (await measure())).toBeLessThan(LAYER_BYTES)
    const removed = await site.run(['collect', '--untagged', '--yes'])
    const freed = before - (await measure())
    console.info(`${removed.out}${removed.err}${freed} bytes freed`)
    if (isVersion3) expect([removed.code, Math.round(freed / LAYER_BYTES)]).toEqual([0, 2])
    else expect([removed.code, removed.out + removed.err]).toEqual([12, expect.stringContaining('RB1066')])
    for (const image of ['team/app:1', 'team/moved:1', 'team/part:1', 'team/part:list']) await pull(image)
    expect(await site.done('collect', '--dry-run')).not.toContain('RB1065')
  })
})
