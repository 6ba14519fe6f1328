import { readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { whyMissing } from '../support/programs.ts'
import { must, until } from './command.ts'
import { findLostImages, type PushedImage, pushImages } from './dtrClient.ts'
import { labDown } from './harness.ts'
import { type StoredImage, storeImages } from './imageStorage.ts'
import { machineAddress } from './layout.ts'
import { whyNoLab } from './machine.ts'
import { type Minio, startMinio } from './minio.ts'
import { followAdvice } from './operator.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { DESCRIBE_UPLOADS, editCompose, FILL_UPLOADS, loadShopImages, UPLOADS } from './orderShop.ts'
import { RegistryClient } from './registryClient.ts'
import { pullTag } from './registryRequests.ts'
import { countSnapshots, countTraffic, resticPassword, useRestic } from './restic.ts'
import { loseEverything, raiseExample, type Site } from './shipped.ts'
import { diskOf } from './storage.ts'
import { listStore } from '../support/folders.ts'

const reason = (await whyNoLab()) ?? whyMissing('minio', 'mc', 'restic')
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const MB = 2 ** 20
const NIGHTS = [1, 2, 3, 4, 5, 6, 7]
/** Slow enough to be interrupted at a chosen point. The packs that are under way at that moment are lost, so they are small. */
const SLOWLY = ['--limit-upload=6000', '--pack-size=4', '--option=s3.connections=2']
const NEW_BYTES = 100 * MB

let site: Site
let minio: Minio | undefined

async function type(words: string, expectedCode = 0): Promise<string> {
  const { code, out, err } = await site.run([...words.split(' '), site.file])
  console.info(`$ runbook ${words}\n${out}${err}`)
  expect(code, out + err).toBe(expectedCode)
  return (out + err).replaceAll(/\s+/g, ' ')
}

const listSets = (): readonly string[] => listStore(join(site.directory, 'backups'))

/** Interrupts a backup when `host` has sent 80 % of the new data. The next backup may then send only the rest, and what was under way. */
async function expectOnlyTheRest(
  host: string,
  interrupt: (isDue: Promise<unknown>) => Promise<unknown>,
): Promise<void> {
  const before = await countTraffic(site, host, 'tx')
  const countSent = async (): Promise<number> => (await countTraffic(site, host, 'tx')) - before
  await interrupt(
    until(
      '80 % of the data',
      400_000,
      async () => ((await countSent()) > 0.8 * NEW_BYTES ? true : undefined),
      300,
    ),
  )
  const first = await countSent()
  await type('backup create --yes --lock-timeout 5m')
  const all = await countSent()
  console.info(
    `of ${NEW_BYTES / MB} MB, ${(first / MB).toFixed(0)} were sent before the interruption, and ${((all - first) / MB).toFixed(0)} after it`,
  )
  expect(first).toBeLessThan(NEW_BYTES)
  expect(all).toBeLessThan(1.2 * NEW_BYTES)
}

const createUntilKilled = (killWhen: Promise<unknown>) =>
  site.run(['backup', 'create', site.file, '--yes'], { killWhen })

async function killRestic(host: string): Promise<void> {
  const { code, err } = await site.lab.host(host).enter(['sh', '-c', 'kill -9 $(pidof restic)'])
  expect(code, err).toBe(0)
}

async function lowerSite(): Promise<void> {
  minio?.stop()
  minio = undefined
  await labDown()
  site.discard()
}

describe.skipIf(reason !== undefined)(
  'the open registry on NFS, with restic on MinIO',
  { timeout: 1_500_000 },
  () => {
    const images: StoredImage[] = []
    let client: RegistryClient
    stopAtFirstFailure()

    const getStorage = (): string => join(diskOf(site.lab.layout), 'export/registry')
    async function addImage(repository: string, bytes: number): Promise<void> {
      const image = { repository, tag: String(images.length), layers: 5, layerBytes: Math.floor(bytes / 5) }
      images.push(image)
      await storeImages(getStorage(), [image])
    }
    async function pullAll(): Promise<void> {
      for (const { repository, tag } of images) await pullTag(client.access, repository, tag)
      expect(await client.findLost()).toEqual([])
    }

    beforeAll(async () => {
      site = await raiseExample('registry-ha.yml', { quick: true, without: ['r3'] })
      minio = await startMinio(machineAddress(site.lab.layout), ['restic'])
      site.set('registry.hosts', ['r1', 'r2'])
      site.set('backup', { to: { directory: 'backups' }, keep: 3 })
      useRestic(site, minio, SLOWLY)
      await site.done('apply', site.file, '--yes')
      client = new RegistryClient(site, 1)
    })
    afterAll(lowerSite)

    test('night 1: the controller is killed', async () => {
      await addImage('team/large', NEW_BYTES)
      await expectOnlyTheRest('r1', createUntilKilled)
    })

    test('night 2: the link is cut, and restic is killed', async () => {
      await addImage('team/large', NEW_BYTES)
      const host = site.lab.host('r1')
      await expectOnlyTheRest('r1', async isDue => {
        const cut = isDue.then(() => host.cable('out')).then(() => sleep(20_000))
        await createUntilKilled(cut)
        await killRestic('r1')
        await host.cable('in')
      })
    })

    test('nights 3 to 7: clients push, and old sets are pruned', async () => {
      useRestic(site, minio as Minio)
      for (const night of NIGHTS.slice(2)) {
        await addImage(`team/night-${night}`, 4 * MB)
        const backUp = () => type(`backup create --yes --backup night-${night}`)
        if (night === 6) await client.during('a backup', backUp)
        else await backUp()
      }
      expect(listSets()).toEqual(['night-5', 'night-6', 'night-7'])
      expect(await countSnapshots(minio as Minio)).toEqual({ images: 3, set: 3 })
      expect(await type('backup list')).toMatch(/night-5 .*?\(4\.\d MB added to restic\)/)
      await type('backup verify --read-data 100')
    })

    test('a wrong password is named, and status does not need it', async () => {
      site.env['RESTIC_PASSWORD'] = 'another password'
      expect(await type('backup verify', 12)).toContain('backup.restic.password does not open')
      Reflect.deleteProperty(site.env, 'RESTIC_PASSWORD')
      await type('status')
      site.env['RESTIC_PASSWORD'] = resticPassword
    })

    test('one repository comes back, and only it is downloaded', async () => {
      const v2 = join(getStorage(), 'docker/registry/v2')
      const repository = join(v2, 'repositories/team/night-4')
      for (const hex of readdirSync(join(repository, '_layers/sha256')))
        rmSync(join(v2, 'blobs/sha256', hex.slice(0, 2), hex), { recursive: true })
      rmSync(repository, { recursive: true })
      const before = await countTraffic(site, 'r1', 'rx')
      const printed = await type('restore --repository team/night-4 --yes-name registry-ha')
      expect(printed).toContain('team/night-4: 1 of 1 tag can be pulled')
      expect((await countTraffic(site, 'r1', 'rx')) - before).toBeLessThan(2 * 4 * MB)
      await pullAll()
    })

    test('all hosts and the storage are lost, and every tag comes back', async () => {
      await loseEverything(site)
      await followAdvice(site)
      await pullAll()
    })
  },
)

describe.skipIf(reason !== undefined)('volumes, with restic on MinIO', { timeout: 1_500_000 }, () => {
  const ask = (sql: string): Promise<string> =>
    until('the database', 60_000, () =>
      must(['psql', `postgres://shop@${site.lab.host('w1').address}/shop`, '-qAtc', sql]).catch(
        () => undefined,
      ),
    )
  const describeData = async () => [
    await site.lab.host('w2').must(`${DESCRIBE_UPLOADS} && sha256sum large`),
    await ask("select count(*), md5(string_agg(note, '' order by note)) from orders"),
  ]
  stopAtFirstFailure()

  beforeAll(async () => {
    site = await raiseExample('volumes.yml', { unused: true, release: 'bookworm' })
    minio = await startMinio(machineAddress(site.lab.layout), ['restic'])
    site.env['SHOP_DB_PASSWORD'] = 'a-Password-of-the-lab'
    site.set('backup.keep', 3)
    useRestic(site, minio, SLOWLY)
    // The lab has no routing mesh.
    editCompose(
      site,
      '    secrets: [db_password]',
      '    ports: [{ target: 5432, published: 5432, mode: host }]\n    secrets: [db_password]',
    )
    editCompose(site, "['8000:80']", '[{ target: 80, published: 8000, mode: host }]')
    await loadShopImages(site)
    await site.done('apply', site.file, '--yes')
    await ask('create table orders as select md5(g::text) as note from generate_series(1, 5000) g')
    await site.lab.host('w2').must(`${FILL_UPLOADS} && truncate -s 10M sparse`)
  })
  afterAll(lowerSite)

  test('night 1: the controller and restic are killed', async () => {
    await site.lab.host('w2').must(`${UPLOADS} && head -c ${NEW_BYTES} /dev/urandom >large`)
    await expectOnlyTheRest('w2', async isDue => {
      await createUntilKilled(isDue)
      await killRestic('w2')
    })
  })

  test('nights 2 to 7 are pruned, and the last passes its trial', async () => {
    useRestic(site, minio as Minio)
    for (const night of NIGHTS.slice(1)) {
      await site.lab.host('w2').must(`${UPLOADS} && head -c 2M /dev/urandom >night-${night}`)
      await ask(`insert into orders values ('night ${night}')`)
      await type(`backup create --yes --backup night-${night}`)
    }
    expect(listSets()).toEqual(['night-5', 'night-6', 'night-7'])
    await type('backup trial --yes')
    expect(await type('backup list')).toMatch(/shop_orders: test-restored.*shop_uploads: test-restored/)
  })

  test('one path comes back beside the live volume, and only it is downloaded', async () => {
    const before = await countTraffic(site, 'w2', 'rx')
    const printed = await type('restore --volume uploads --path night-3 --yes-name volumes')
    expect((await countTraffic(site, 'w2', 'rx')) - before).toBeLessThan(2 * 2 * MB)
    const [volume = ''] = /shop_uploads\.restored-\w+/.exec(printed) ?? []
    await site.lab.host('w2').must(`${UPLOADS} && cmp night-3 ../../${volume}/_data/night-3`)
  })

  test('a volume is restored over the live one, and then after the loss of all hosts', async () => {
    const backedUp = await describeData()
    await site.lab.host('w2').must(`${UPLOADS} && rm large`)
    await ask('delete from orders')
    await type('restore --volume uploads,orders --yes-name volumes')
    expect(await describeData()).toEqual(backedUp)
    await loseEverything(site)
    await loadShopImages(site)
    await followAdvice(site)
    expect(await describeData()).toEqual(backedUp)
  })
})

describe.skipIf(reason !== undefined)(
  "DTR's stand-ins, with restic in a folder",
  { timeout: 3_000_000 },
  () => {
    const REPOSITORY = '/srv/restic'
    let pushed: readonly PushedImage[]
    stopAtFirstFailure()

    beforeAll(async () => {
      site = await raiseExample('dtr-ha.yml', { quick: true, without: ['m2', 'm3', 'd2', 'd3', 'w2'] })
      site.set('ucp.managers', ['m1'])
      site.set('ucp.workers', ['w1'])
      site.set('dtr.replicas', [{ host: 'd1' }])
      site.set('backup', { to: { directory: 'backups' }, images: { copy: true }, keep: 3 })
      useRestic(site, REPOSITORY)
      await site.done('apply', site.file, '--yes')
    })
    afterAll(lowerSite)

    test('seven nights leave three sets', async () => {
      for (const night of NIGHTS) {
        if (night === 2) pushed = await pushImages(site, 'w1', ['1', '2', '3'])
        await type(`backup create --yes --backup night-${night}`)
      }
      expect(listSets()).toEqual(['night-5', 'night-6', 'night-7'])
      expect(await countSnapshots(site.lab.host('d1').path(REPOSITORY))).toEqual({ images: 3, set: 3 })
    })

    test('all hosts and the storage are lost, and every tag comes back', async () => {
      const disk = join(site.directory, 'disk')
      await must(['cp', '-a', site.lab.host('d1').path(REPOSITORY), disk])
      await loseEverything(site)
      await must(['cp', '-a', disk, site.lab.host('d1').path(REPOSITORY)])
      await followAdvice(site)
      expect(await findLostImages(site.lab.host('w1'), pushed)).toEqual([])
    })
  },
)
