import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { identityToRecipient } from 'age-encryption'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { generateAgeIdentity } from '../../src/adapters/stores/age.ts'
import { command, until } from './command.ts'
import { labDown, labUp } from './harness.ts'
import { hostDirectory, spelled } from './layout.ts'
import { whyNoLab } from './machine.ts'
import { type Minio, startMinio } from './minio.ts'
import { DESCRIBE_UPLOADS, editCompose, FILL_UPLOADS, loadShopImages, UPLOADS } from './orderShop.ts'
import { removeTree } from './root.ts'
import { raiseExample, type Site } from './shipped.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

describe.skipIf(reason !== undefined)("an application's data on a real swarm", () => {
  let site: Site
  let minio: Minio
  let uploads: string
  /** The last row that the database had acknowledged when the last backup began, and a checksum up to it. */
  let backedUp: { readonly last: number; readonly sum: string }
  let acknowledged = 0
  let databaseHost = 'w1'

  const ask = async (sql: string): Promise<string | undefined> => {
    const address = site.lab.host(databaseHost).address
    const { code, out } = await command([
      'psql',
      `postgres://shop@${address}/shop?connect_timeout=2`,
      '-qAtc',
      sql,
    ])
    return code === 0 ? out.trim() : undefined
  }
  const sumUpTo = (last: number) =>
    until('the database', 60_000, () =>
      ask(`select count(*), md5(string_agg(n || note, '' order by n)) from orders where n <= ${last}`),
    )
  const type = async (...words: string[]): Promise<string> => {
    const { code, out, err } = await site.run(words)
    console.info(`$ runbook ${words.join(' ')}\n${out}${err}`)
    expect(code, out + err).toBe(0)
    return (out + err).replaceAll(/\s+/g, ' ')
  }

  /** Runs something while a client tries again and again. */
  async function beside<Result>(tryOnce: () => Promise<void>, work: Promise<Result>): Promise<Result> {
    const state = { isOver: false }
    const tries = (async () => {
      while (!state.isOver) await tryOnce().then(() => sleep(300))
    })()
    return work.finally(() => {
      state.isOver = true
      return tries
    })
  }

  async function insertRow(): Promise<void> {
    const row = await ask('insert into orders (note) values (md5(random()::text)) returning n')
    if (row !== undefined) acknowledged = Number(row)
  }

  async function backUp(): Promise<void> {
    await insertRow()
    backedUp = { last: acknowledged, sum: await sumUpTo(acknowledged) }
    expect(await beside(insertRow, type('backup', 'create', site.file, '--yes'))).toMatch(
      /in the backup: volume shop_orders \([\d,]+ rows\), volume shop_uploads \(9 files\)/,
    )
  }

  /** Restores, while a client sees to it that the database never answers without its rows. */
  async function restore(...words: string[]): Promise<string> {
    const early: string[] = []
    const observe = async (): Promise<void> => {
      const rows = await ask("select coalesce(to_regclass('orders')::text, 'no table')")
      if (rows === 'no table') early.push(rows)
    }
    const output = await beside(observe, type(...words, '--yes-name', 'volumes'))
    expect([early, await sumUpTo(backedUp.last)]).toEqual([[], backedUp.sum])
    expect(await type('plan', site.file)).toContain('no changes')
    return output
  }

  async function followStatus(): Promise<string> {
    const { out, err } = await site.run(['status', site.file, '--verbose'])
    console.info(out)
    expect(out).toContain('DATA LOST')
    return restore(...(/^next: runbook (restore .*)$/m.exec(out + err)?.[1] ?? '').split(' '))
  }

  async function replaceMachines(...names: string[]): Promise<void> {
    const { layout } = site.lab
    await Promise.all(names.map(name => site.lab.host(name).kill()))
    for (const name of names) await removeTree(hostDirectory(layout, name))
    await labUp({ hosts: layout.hosts.map(spelled), images: false })
    await loadShopImages(site, names)
  }

  beforeAll(async () => {
    site = await raiseExample('volumes.yml', { unused: true, release: 'bookworm' })
    minio = await startMinio('127.0.0.1', ['backups'])
    const identity = await generateAgeIdentity()
    writeFileSync(join(site.directory, 'key'), identity, { mode: 0o600 })
    Object.assign(site.env, {
      SHOP_DB_PASSWORD: 'a-Password-of-the-lab',
      S3_KEY: minio.accessKey,
      S3_SECRET: minio.secretKey,
    })
    site.set('backup.encrypt', { recipients: [await identityToRecipient(identity)], identity: 'file:key' })
    // The lab has no routing mesh.
    editCompose(
      site,
      '    secrets: [db_password]',
      '    ports: [{ target: 5432, published: 5432, mode: host }]\n    secrets: [db_password]',
    )
    editCompose(site, "['8000:80']", '[{ target: 80, published: 8000, mode: host }]')
    await loadShopImages(site)
    await type('apply', site.file, '--yes')
    const create =
      'create table orders (n serial primary key, note text); insert into orders (note) select md5(g::text) from generate_series(1, 50000) g'
    await until('the database', 60_000, () => ask(create))
    await site.lab.host('w2').must(FILL_UPLOADS)
    uploads = await site.lab.host('w2').must(DESCRIBE_UPLOADS)
  })
  afterAll(async () => {
    minio.stop()
    await labDown()
    site.discard()
  })

  test('a table is dropped: the next backup set is marked, and the one before brings it back', async () => {
    await backUp()
    await ask('drop table orders')
    expect(await type('backup', 'create', site.file, '--yes')).toContain(
      'is marked as suspect, because volume shop_orders has 0 rows',
    )
    expect(await type('restore', site.file, '--volume', 'orders', '--yes-name', 'volumes')).toMatch(
      /the old data is now in volume shop_orders\.before-\d/,
    )
    expect(await sumUpTo(backedUp.last)).toBe(backedUp.sum)
  })

  test('a dump that fails half way makes no backup set, and a killed copy is resumed with its service', async () => {
    site.set('stacks.shop.volumes.orders', {
      dump: 'pg_dump -U shop shop | head -n 100; exit 3',
      load: 'psql',
    })
    const failed = await site.run(['backup', 'create', site.file, '--yes'])
    expect([failed.code, failed.out]).toEqual([15, expect.stringContaining('the dump command ended with 3')])
    site.set('stacks.shop.volumes.orders', { database: 'postgresql' })
    site.set('stacks.shop.volumes.uploads.stop', true)
    expect(
      (
        await site.run(['backup', 'create', site.file, '--yes'], {
          killAt: /runbook-volume-copy|Copy volume.*begins/,
        })
      ).code,
    ).toBeUndefined()
    expect((await site.run(['status', site.file])).out).toContain('Nobody can use web')
    await type('resume')
    expect(await site.lab.host('w2').must('curl -s 127.0.0.1:8000')).toBe('hello')
    expect(await type('plan', site.file)).toContain('no changes')
  })

  test('everything is lost, and comes back from MinIO', async () => {
    site.set('backup.to', {
      s3: {
        endpoint: minio.endpoint,
        region: 'us-east-1',
        bucket: 'backups',
        accessKey: 'env:S3_KEY',
        secretKey: 'env:S3_SECRET',
      },
    })
    await backUp()
    await replaceMachines('m1', 'w1', 'w2')
    await followStatus()
    expect(await site.lab.host('w2').must(DESCRIBE_UPLOADS)).toBe(uploads)
  })

  test('the database moves to the manager, and is restored there with the swarm', async () => {
    editCompose(site, 'node.hostname == w1', 'node.hostname == m1')
    expect((await site.run(['apply', site.file, '--yes'])).code).toBe(12)
    await backUp()
    databaseHost = 'm1'
    await restore('restore', site.file, '--volume', 'shop_orders', '--to', 'm1')
    await backUp()
    await replaceMachines('m1')
    expect(await followStatus()).toContain('unchanged: volume shop_uploads')
  })

  test('uploads that have moved since the backup stay where they are when the swarm is restored', async () => {
    editCompose(site, 'node.hostname == w2', 'node.hostname == w1')
    await restore('restore', site.file, '--volume', 'shop_uploads', '--to', 'w1')
    await site.lab.host('w1').must(`${UPLOADS} && echo newer >index.html`)
    await replaceMachines('m1')
    expect(await followStatus()).toContain('Keep the newer copy of volume shop_uploads [w1]')
    expect(await site.lab.host('w1').must('curl -s 127.0.0.1:8000')).toBe('newer')
  })
})
