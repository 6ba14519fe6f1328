import { randomBytes } from 'node:crypto'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { OpenImageCopy } from '../../../../src/run/images.ts'
import { createImageCopier } from '../../../../src/adapters/imageCopy/copyImages.ts'
import { createSteadyClock } from '../../../../src/adapters/terminal/steadyClock.ts'
import { missing, OCI_INDEX, RealRegistry } from './real.ts'

if (missing !== undefined) process.stdout.write(`copying images is not tried: ${missing}\n`)

const copyImages = createImageCopier(createSteadyClock())

describe.skipIf(missing !== undefined)('copying between real registries', () => {
  let old: RealRegistry
  let young: RealRegistry
  beforeEach(async () => {
    old = new RealRegistry()
    young = new RealRegistry()
    await Promise.all([old.start(), young.start()])
  })
  afterEach(async () => {
    await Promise.all([old.done(), young.done()])
  })
  const what = (more: Partial<OpenImageCopy> = {}): OpenImageCopy => ({
    copy: { url: old.url, members: [`127.0.0.1:${String(old.port)}`] },
    into: { url: young.url, members: [`127.0.0.1:${String(young.port)}`] },
    also: [],
    except: [],
    ...more,
  })

  it('brings images, lists and indexes with all they name, and has nothing to do the second time', async () => {
    const digests = {
      'team/app:1': await old.push('team/app', '1'),
      'team/app:2': await old.push('team/app', '2'),
      'team/list:latest': await old.pushList('team/list', 'latest'),
      'oci/index:v1': await old.pushList('oci/index', 'v1', OCI_INDEX),
    }
    const looked = await copyImages(what(), { look: true })
    expect(looked).toMatchObject({ repositories: 3, images: 4, same: 0, copied: 4, compared: 0, bytes: 0 })
    expect(await young.digest('team/app', '1')).toBeNull()

    const first = await copyImages(what())
    expect(first).toMatchObject({
      repositories: 3,
      images: 4,
      same: 0,
      copied: 4,
      compared: 4,
      failed: [],
      broken: [],
    })
    for (const [image, digest] of Object.entries(digests)) {
      const [repository = '', tag = ''] = image.split(':')
      expect(await young.digest(repository, tag)).toBe(digest)
      expect(await young.isWhole(repository, tag), image).toBe(true)
    }
    expect(await copyImages(what())).toMatchObject({ images: 4, same: 4, copied: 0, compared: 4, bytes: 0 })
  })

  it('follows a tag that moved, keeps what it was before, and names what only the other one has', async () => {
    const before = await old.push('team/app', 'latest')
    await copyImages(what())
    const now = await old.push('team/app', 'latest')
    await young.push('team/app', 'mine')
    expect(await copyImages(what())).toMatchObject({ copied: 1, others: ['team/app:mine'] })
    expect(await young.digest('team/app', 'latest')).toBe(now)
    expect(await young.isWhole('team/app', before)).toBe(true)
  })

  it('sends a layer of several repositories once', async () => {
    const base = randomBytes(400_000)
    for (const name of ['a/one', 'a/two', 'b/three']) await old.push(name, '1', { layers: [base] })
    const { bytes, copied } = await copyImages(what())
    expect(copied).toBe(3)
    expect(bytes).toBeLessThan(2 * base.length)
    for (const name of ['a/one', 'a/two', 'b/three']) expect(await young.isWhole(name, '1')).toBe(true)
  })

  it('brings an image without a tag where it is named, and leaves out what is not wanted', async () => {
    const untagged = await old.push('team/app', '')
    await old.push('team/app', '1')
    await old.push('team/app', '2')
    await old.push('team/old', '1')
    const done = await copyImages(
      what({ also: [`team/app@${untagged}`], except: ['team/old', 'team/app:2'] }),
    )
    expect(done).toMatchObject({ images: 2, copied: 2, compared: 2 })
    expect(await young.isWhole('team/app', untagged)).toBe(true)
    expect(await young.digest('team/app', '2')).toBeNull()
    expect(await young.digest('team/old', '1')).toBeNull()
  })
})

describe.skipIf(missing !== undefined)('the last pass', () => {
  it('begins only when the registry refuses pushes', async () => {
    const old = new RealRegistry()
    const young = new RealRegistry()
    try {
      await Promise.all([old.start(), young.start()])
      await old.push('team/app', '1')
      const what = {
        copy: { url: old.url, members: [`127.0.0.1:${String(old.port)}`] },
        into: { url: young.url, members: [`127.0.0.1:${String(young.port)}`] },
        ...{ also: [], except: [], last: true as const },
      }
      const real = createSteadyClock()
      let waits = 0
      // What is pushed while it still takes pushes has to come along.
      const clock = {
        ...real,
        now: () => real.now(),
        async sleep() {
          if (++waits > 1) return
          await old.push('team/app', 'late')
          await old.stop()
          const storage = {
            filesystem: { rootdirectory: `${old.dir}/images` },
            maintenance: { readonly: { enabled: true } },
          }
          await old.start({ storage })
        },
      }
      const done = await createImageCopier(clock)(what)
      expect(waits).toBe(1)
      expect(done).toMatchObject({ images: 2, copied: 2, compared: 2 })
      expect(await young.isWhole('team/app', 'late')).toBe(true)
    } finally {
      await Promise.all([old.done(), young.done()])
    }
  })

  it('waits for every replica, also if the first already refuses pushes', async () => {
    const [first, second, young] = [new RealRegistry(), new RealRegistry(), new RealRegistry()]
    try {
      const filesystem = { rootdirectory: `${second.dir}/images` }
      const readOnly = { storage: { filesystem, maintenance: { readonly: { enabled: true } } } }
      await Promise.all([first.start(readOnly), second.start(), young.start()])
      await second.push('team/app', '1')
      const real = createSteadyClock()
      const sleep = async (): Promise<void> => {
        await second.push('team/app', 'late')
        await second.stop()
        await second.start(readOnly)
      }
      const done = await createImageCopier({ ...real, now: () => real.now(), sleep })({
        copy: { url: first.url, members: [first, second].map(({ port }) => `127.0.0.1:${String(port)}`) },
        into: { url: young.url, members: [`127.0.0.1:${String(young.port)}`] },
        ...{ also: [], except: [], last: true as const },
      })
      expect(done).toMatchObject({ images: 2, copied: 2 })
      expect(await young.isWhole('team/app', 'late')).toBe(true)
    } finally {
      await Promise.all([first.done(), second.done(), young.done()])
    }
  })

  it('the way back waits until the target takes pushes again', async () => {
    const [old, young] = [new RealRegistry(), new RealRegistry()]
    try {
      await Promise.all([old.start(), young.start()])
      await Promise.all([old.push('team/app', 'early'), young.push('team/app', 'late')])
      const filesystem = { rootdirectory: `${old.dir}/images` }
      await old.stop()
      await old.start({ storage: { filesystem, maintenance: { readonly: { enabled: true } } } })
      const real = createSteadyClock()
      const clock = { ...real, now: () => real.now(), sleep: () => old.stop().then(() => old.start()) }
      const result = await createImageCopier(clock)({
        copy: { url: young.url, members: [`127.0.0.1:${String(young.port)}`] },
        into: { url: old.url, members: [`127.0.0.1:${String(old.port)}`] },
        ...({ also: [], except: [], reverse: true, keepNewer: true } as const),
      })
      expect(result).toMatchObject({ copied: 1, failed: [] })
      expect(await old.isWhole('team/app', 'late')).toBe(true)
    } finally {
      await Promise.all([old.done(), young.done()])
    }
  })
})
