// Backups with `stop: true` of Gitea and its PostgreSQL, under a client that keeps creating repositories.
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import { whyMissing } from '../support/programs.ts'
import { sleep, until } from './command.ts'
import { ForgeClient, listRepositories, placeForge } from './forge.ts'
import { labDown } from './harness.ts'
import { machineAddress } from './layout.ts'
import { whyNoLab } from './machine.ts'
import { type Minio, startMinio } from './minio.ts'
import { UPLOADS } from './orderShop.ts'
import { useRestic } from './restic.ts'
import { raiseExample, type Site } from './shipped.ts'
import { openStoreLink } from './storeLink.ts'

const reason = (await whyNoLab()) ?? whyMissing('gitea', 'git', 'restic', 'minio')
if (reason !== undefined) console.warn(`skipped: ${reason}`)

type StoreKind = 'restic' | 'a bucket' | 'a folder'

const DUMP = 'backup.data@m1:volume-shop_orders'
const COPY = 'backup.data@m1:volume-shop_uploads'

const toName = (line: string): string => line.replace(/ .*/, '')

describe.skipIf(reason !== undefined)('Gitea with PostgreSQL', () => {
  let site: Site
  let minio: Minio
  let link: Awaited<ReturnType<typeof openStoreLink>>
  let client: ForgeClient

  function useStore(kind: StoreKind): void {
    const { endpoint } = link
    const s3 = {
      endpoint,
      region: 'us-east-1',
      bucket: 'backups',
      accessKey: 'env:S3_KEY',
      secretKey: 'env:S3_SECRET',
    }
    site.set('backup', { to: kind === 'a bucket' ? { s3 } : { directory: 'backups' }, stopEngine: false })
    if (kind === 'restic') useRestic(site, { ...minio, endpoint })
  }

  async function type(...words: string[]) {
    const { code, out, err } = await site.run(words)
    console.info(`$ runbook ${words.join(' ')}\n${out}${err}`)
    return { code, text: (out + err).replaceAll(/\s+/g, ' ') }
  }
  const backUp = () => type('backup', 'create', site.file, '--yes')
  const addData = (megabytes: number) =>
    site.lab.host('m1').must(`${UPLOADS} && head -c ${megabytes}M /dev/urandom >attachment`)

  /** Restores both volumes, and lists their repositories. One that Gitea itself has left half made when it was stopped is left out. */
  async function restore() {
    const live = await listRepositories(site)
    const isWhole = (line: string) => live.onDisk.includes(line) && live.inDatabase.includes(line)
    const halfMade = new Set([...live.onDisk, ...live.inDatabase].filter(line => !isWhole(line)).map(toName))
    console.info(`half made before the restore: ${[...halfMade].join(', ') || 'none'}`)
    expect(halfMade.size).toBeLessThan(live.onDisk.length / 2)
    const { code, text } = await type(
      'restore',
      site.file,
      '--volume',
      'orders,uploads',
      '--yes-name',
      'volumes',
    )
    expect(code, text).toBe(0)
    await site.lab.host('m1').must('docker volume ls -q --filter name=.before- | xargs -r docker volume rm')
    const { onDisk, inDatabase } = await listRepositories(site)
    const counts = (line: string): boolean => !halfMade.has(toName(line))
    return { onDisk: onDisk.filter(counts), inDatabase: inDatabase.filter(counts) }
  }

  /** Restores the backup that `makeBackup` has made under the client, and compares files, database and what the client was told. */
  async function expectOneMoment(makeBackup: typeof backUp): Promise<void> {
    const [first, beganMs] = [client.created.length, Date.now()]
    const { code, text } = await client.during(makeBackup)
    expect(code, text).toBe(0)
    const { onDisk, inDatabase } = await restore()
    console.info(
      `${onDisk.length} on disk, ${inDatabase.length} in the database; down for ${client.findLongestGap(beganMs).seconds} s`,
    )
    expect(onDisk).toEqual(inDatabase)
    const names = onDisk.map(toName)
    expect(names).toContain(client.created[first]?.name)
    expect(names).not.toContain(client.created.at(-1)?.name)
  }

  /** Waits until a run that has not begun yet starts this step. */
  function awaitStep(id: string): Promise<unknown> {
    const runs = join(site.directory, '.runbook/runs')
    const earlier = readdirSync(runs)
    const hasStarted = (run: string): boolean => {
      const journal = join(runs, run, 'journal.jsonl')
      if (earlier.includes(run) || !existsSync(journal)) return false
      const events = readFileSync(journal, 'utf8').split('\n')
      return events.some(line => line.includes('"step-started"') && line.includes(id))
    }
    return until(id, 300_000, () => Promise.resolve(readdirSync(runs).find(hasStarted)), 50)
  }

  async function awaitSentBytes(bytes: number): Promise<void> {
    const wanted = link.state.sentBytes + bytes
    await until(
      `${bytes} bytes`,
      120_000,
      () => Promise.resolve(link.state.sentBytes > wanted || undefined),
      5,
    )
  }

  beforeAll(async () => {
    site = await raiseExample('volumes.yml', { unused: true, spare: ['nas'], without: ['w1', 'w2'] })
    site.remove('swarm.workers')
    minio = await startMinio(machineAddress(site.lab.layout), ['backups', 'restic'])
    Object.assign(site.env, { S3_KEY: minio.accessKey, S3_SECRET: minio.secretKey })
    link = await openStoreLink(minio.endpoint)
    client = new ForgeClient(site)
    await placeForge(site)
    await site.done('apply', site.file, '--yes')
    site.set('stacks.shop.volumes.uploads.stop', true)
  })
  afterEach(async () => {
    await link.repair()
    await addData(1)
    site.set('stacks.shop.volumes', {
      orders: { database: 'postgresql' },
      uploads: { copy: true, stop: true },
    })
  })
  afterAll(async () => {
    link.close()
    minio.stop()
    await labDown()
    site.discard()
  })

  test.each([
    ['restic', 'refuses connections', 'the store is tested', 'backup.testStore', 0],
    ['restic', 'refuses connections', 'Gitea is being stopped', 'volume.stop', 0],
    ['restic', 'hangs', 'the dump is sent', DUMP, 10_000],
    ['restic', 'refuses connections', 'the files are sent', COPY, 5e6],
    ['a bucket', 'hangs', 'the dump begins', DUMP, 0],
    ['a bucket', 'refuses connections', 'the files are sent', COPY, 12e6],
  ] as const)('Gitea is back within two minutes if %s %s when %s', async (kind, how, _, step, bytes) => {
    useStore(kind)
    await addData(60)
    const beganMs = Date.now()
    const cutting = awaitStep(step).then(async () => {
      if (bytes > 0) await awaitSentBytes(bytes)
      link.cut(how)
      return Date.now()
    })
    const { code, text } = await client.during(backUp)
    const { seconds, endMs } = client.findLongestGap(beganMs)
    const secondsAfterCut = (endMs - (await cutting)) / 1000
    console.info(`Gitea was down for ${seconds} s, until ${secondsAfterCut} s after the cut`)
    expect(code, text).toBe(15)
    if (how === 'refuses connections') expect(text).toMatch(/store error: .*refused/i)
    if (step === 'backup.testStore') expect(text).not.toContain('Stop shop_web [m1]')
    else expect(secondsAfterCut).toBeLessThan(120)
    // Only here is the dump stored already, which a resume must not use.
    if (kind !== 'restic' || step !== COPY) return
    await link.repair()
    await expectOneMoment(() => type('resume'))
  })

  const stores: readonly StoreKind[] = ['restic', 'a bucket', 'a folder']
  test.each(Array.from({ length: 10 }, (_, i) => [i + 1, stores[i % stores.length] ?? 'restic'] as const))(
    'files and database agree after backup %i, into %s',
    async (_, kind) => {
      useStore(kind)
      await expectOneMoment(backUp)
    },
  )

  test.each(['restic', 'a bucket'] as const)('a slow upload into %s is not cut off', async kind => {
    useStore(kind)
    await addData(30)
    link.state.bytesPerSecond = 250_000
    const beganMs = Date.now()
    expect((await client.during(backUp)).code).toBe(0)
    expect(client.findLongestGap(beganMs).seconds).toBeGreaterThan(120)
  })

  test.each([
    [
      'goes on while the database works',
      "do 'begin while clock_timestamp() < now() + ''100 s'' loop end loop; end'",
      0,
    ],
    ['is cut off while the database waits', 'select pg_sleep(200)', 15],
  ])('a silent dump %s', async (_, statement, exitCode) => {
    useStore('restic')
    const dump = `psql -U shop -qc "${statement}" >/dev/null && pg_dump -U shop shop`
    site.set('stacks.shop.volumes.orders', { dump, load: 'psql -U shop shop' })
    const { code, text } = await client.during(backUp)
    expect([code, text.includes('nothing was read or sent for 90 s')], text).toEqual([
      exitCode,
      exitCode !== 0,
    ])
  })

  test('without a stop they differ, as the plan says', async () => {
    useStore('restic')
    site.remove('stacks.shop.volumes.uploads.stop')
    const { code, text } = await client.during(backUp)
    expect([code, text]).toEqual([0, expect.stringContaining('were saved at different times')])
    const { onDisk, inDatabase } = await restore()
    expect(onDisk).not.toEqual(inDatabase)
  })

  test('Gitea is back within two minutes if the host with the store freezes', async () => {
    const nas = site.lab.host('nas')
    site.addHost('nas')
    site.set('backup', { to: { host: { name: 'nas', path: '/srv/backups' } }, stopEngine: false })
    const beganMs = Date.now()
    const freezing = awaitStep(DUMP).then(async () => {
      nas.freeze()
      await sleep(130_000)
      nas.thaw()
    })
    const [{ code, text }] = await Promise.all([client.during(backUp), freezing])
    const { seconds } = client.findLongestGap(beganMs)
    console.info(`Gitea was down for ${seconds} s`)
    expect([code, seconds < 120], text).toEqual([15, true])
  })
})
