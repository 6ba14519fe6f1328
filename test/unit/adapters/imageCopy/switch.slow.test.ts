/** What a cutover and the way back owe to clients: images that can be pulled, nothing revived, and no stray password. */
import { randomBytes } from 'node:crypto'
import { readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { createImageCopier } from '../../../../src/adapters/imageCopy/copyImages.ts'
import { createSteadyClock } from '../../../../src/adapters/terminal/steadyClock.ts'
import type { CopyOptions, OpenImageCopy, OpenImageRegistry } from '../../../../src/run/images.ts'
import { digestOf } from '../../products/registry/real.ts'
import { direct, type Habit, open, reply } from './habitFront.ts'
import { LIST, missing, RealRegistry } from './real.ts'

const copyImages = createImageCopier(createSteadyClock(), 500)
const [old, young] = [new RealRegistry(), new RealRegistry()]
const cutover = { isSwitch: true } as const
const back = { isSwitch: true, reverse: true, keepNewer: true } as const
const containing = (text: string) => expect.stringContaining(text) as string

const copy = (
  from: OpenImageRegistry,
  into: OpenImageRegistry,
  name: string,
  more: Partial<OpenImageCopy> = {},
  ledger: Partial<CopyOptions['ledger']> = {},
) =>
  copyImages(
    { copy: from, into, also: [], except: [], only: [name], ...more },
    { ledger: { runsDir: old.dir, verified: new Map(), ...ledger } },
  )

const remove = ({ dir }: RealRegistry, path: string): void =>
  rmSync(join(dir, 'images/docker/registry/v2', path), { recursive: true })
const loseBlob = (registry: RealRegistry, digest: string): void =>
  remove(registry, `blobs/sha256/${digest.slice(7, 9)}/${digest.slice(7)}`)

/**
 * Harbor with immutable tags. Its database has the tags, and only manifests and layers come from the storage.
 * @see https://github.com/goharbor/harbor/blob/v2.13.5/src/server/registry/manifest.go
 */
function openHarbor(habit: Habit = () => false) {
  const tags = new Map<string, string>()
  return open(young, async call => {
    const { url, method, kind, reference, body } = call
    const answer = await habit(call)
    if (answer) return answer
    if (url.pathname.endsWith('/ping')) return new Response('Pong')
    const artifacts = [...tags].map(([name, digest]) => ({ digest, tags: [{ name }] }))
    if (url.pathname.startsWith('/api/'))
      return reply(200, url.pathname.endsWith('/artifacts') ? artifacts : [])
    if (kind === 'tags') return reply(200, { tags: [...tags.keys()] })
    if (kind !== 'manifests' || reference.includes(':')) return false
    if (method === 'PUT' && tags.has(reference)) return reply(412)
    if (method === 'PUT') tags.set(reference, digestOf(body))
    else url.pathname = url.pathname.replace(/[^/]+$/, tags.get(reference) ?? 'unknown')
    return false
  })
}

describe.skipIf(missing !== undefined)('between real registries', () => {
  beforeAll(() => Promise.all([old.start(), young.start()]))
  afterAll(() => Promise.all([old.done(), young.done()]))

  it('the way back keeps a tag that a client pushes to the target while the layers are copied', async () => {
    await young.push('overtaken', '1')
    let pushed: Promise<string> | undefined
    const target = await open(old, async ({ kind }) => {
      if (kind === 'blobs/uploads') await (pushed ??= old.push('overtaken', '1'))
      return false as const
    })
    const result = await copy(direct(young), target, 'overtaken', { reverse: true, keepNewer: true })
    expect(await old.digest('overtaken', '1')).toBe(await pushed)
    expect(result).toMatchObject({ copied: 0, failed: [] })
  })

  describe('a target that lists images', () => {
    it.each([
      ['copy', {}],
      ['cutover', cutover],
    ])('gets them again from a %s if its storage has lost them', async (kind, way) => {
      const name = `lost/${kind}`
      const digests = [await old.push(name, '1'), await old.push(name, '2')]
      const harbor = await openHarbor()
      await copy(direct(old), harbor, name)
      remove(young, `repositories/${name}`)
      expect(await copy(direct(old), harbor, name, way)).toMatchObject({
        copied: 2,
        failed: [],
        warnings: [containing(`lists images of ${name} that it cannot serve`)],
      })
      for (const digest of digests) expect(await young.isWhole(name, digest)).toBe(true)
    })

    it("is asked for a shared layer once, and gets a lost layer of an image's second platform again", async () => {
      const [shared, own] = [randomBytes(100), randomBytes(100)]
      await old.push('part/app', '1', { layers: [shared] })
      await old.pushList('part/app', '2', LIST, [shared, own])
      const harbor = await openHarbor()
      await copy(direct(old), harbor, 'part/app')
      loseBlob(young, digestOf(own))
      expect(await copy(direct(old), harbor, 'part/app', cutover)).toMatchObject({ same: 1, copied: 1 })
      expect(await young.isWhole('part/app', '2')).toBe(true)
      expect(harbor.seen.filter(line => line === `GET /v2/part/app/blobs/${digestOf(shared)}`)).toHaveLength(
        1,
      )
    })

    it("is not believed when its cache of blobs answers, as Harbor's Redis does", async () => {
      const cached = new RealRegistry()
      onTestFinished(() => cached.done())
      const filesystem = { rootdirectory: join(cached.dir, 'images') }
      const config = { storage: { filesystem, cache: { blobdescriptor: 'inmemory' } } }
      await cached.start(config)
      const layer = randomBytes(100)
      const digest = await old.push('cached/app', '1', { layers: [layer] })
      const run = () => copy(direct(old), direct(cached), 'cached/app', cutover)
      await run()
      loseBlob(cached, digestOf(layer))
      expect(await run()).toMatchObject({ copied: 1, failed: [] })
      expect(await cached.isWhole('cached/app', '1')).toBe(true)
      // Distribution does not write a manifest that its cache knows.
      loseBlob(cached, digest)
      expect(await run()).toMatchObject({ compared: 0, failed: [{ why: containing('Redis') }] })
      await cached.stop()
      await cached.start(config)
      expect(await run()).toMatchObject({ compared: 1, failed: [] })
    })

    it('is followed to its bucket', async () => {
      await old.push('bucket/app', '1')
      const bucket = await open(young, () => reply(404))
      const harbor = await openHarbor(
        ({ kind, url }) => kind === 'blobs' && reply(307, undefined, { location: bucket.url + url.pathname }),
      )
      await copy(direct(old), direct(young), 'bucket/app')
      expect(await copy(direct(old), harbor, 'bucket/app', cutover)).toMatchObject({
        compared: 0,
        failed: [{ why: containing('does not serve its layer') }],
      })
    })

    it('is asked for one image of a repository in the last pass, and for all if that one is lost', async () => {
      for (const tag of ['1', '2', '3']) await old.push('twice/app', tag)
      const [harbor, verified] = [await openHarbor(), new Map<string, string>()]
      const pass = () => copy(direct(old), harbor, 'twice/app', cutover, { verified })
      await pass()
      harbor.seen.length = 0
      expect(await pass()).toMatchObject({ same: 3 })
      expect(harbor.seen.filter(line => /^GET .*\/manifests\//.test(line))).toHaveLength(1)
      remove(young, 'repositories/twice/app')
      expect(await pass()).toMatchObject({ copied: 3, failed: [] })
    })

    it('has to serve its own later push of a tag', async () => {
      await old.push('later/app', '1')
      await copy(direct(old), direct(young), 'later/app')
      const layer = randomBytes(100)
      await young.push('later/app', '1', { layers: [layer] })
      loseBlob(young, digestOf(layer))
      expect(await copy(direct(old), direct(young), 'later/app', cutover)).toMatchObject({
        failed: [{ why: containing(digestOf(layer)) }],
      })
    })

    it('is warned of if a policy keeps clients from pulling them', async () => {
      await old.push('policy/app', '1')
      let isBlocked = false
      const harbor = await openHarbor(({ kind }) => isBlocked && kind === 'manifests' && reply(412))
      await copy(direct(old), harbor, 'policy/app')
      isBlocked = true
      expect(await copy(direct(old), harbor, 'policy/app', cutover)).toMatchObject({
        same: 1,
        warnings: [containing('keeps clients from pulling')],
      })
    })
  })

  describe('a faulty registry', () => {
    const other = { 'docker-content-digest': digestOf('other') }
    const corrupt =
      (part: string): Habit =>
      async ({ method, kind, pass }) =>
        method === 'GET' && kind === part && new Response(`${await (await pass()).text()} `)
    const converts: Habit = ({ method, kind }) =>
      method === 'PUT' && kind === 'manifests' && reply(201, undefined, other)
    const moves: Habit = ({ method, reference }) =>
      method === 'HEAD' && reference === '1' && reply(200, undefined, other)

    it.each([
      ['sends a corrupt layer', corrupt('blobs'), undefined, 'broken', 'corrupt data'],
      ['sends a corrupt manifest', corrupt('manifests'), undefined, 'broken', 'corrupt manifest'],
      ['converts the manifest', undefined, converts, 'failed', 'changed from'],
      ['has another image under the pushed tag', undefined, moves, 'failed', 'after the copy'],
    ])('gets no image verified if it %s', async (what, ofSource, ofTarget, list, why) => {
      const name = what.replaceAll(' ', '-')
      await old.push(name, '1')
      const result = await copy(await open(old, ofSource), await open(young, ofTarget), name)
      expect(result).toMatchObject({ compared: 0, [list]: [{ why: containing(why) }] })
    })

    it.each([
      ['loses the second page of its tags', { tags: ['1'] }, 'answers 404'],
      ['answers with no list of tags', {}, 'is not a list'],
    ])('is not taken for copied if it %s', async (_, page, message) => {
      const link = { link: '</v2/paged/tags/2>; rel="next"' }
      const source = await open(old, ({ kind, reference }) =>
        kind === 'tags' ? (reference === 'list' ? reply(200, page, link) : reply(404)) : false,
      )
      await expect(copy(source, direct(young), 'paged')).rejects.toThrow(message)
    })

    it('keeps a tag that it lists but does not let this login read', async () => {
      const [theirs] = [await young.push('unread', '1'), await old.push('unread', '1')]
      const target = await open(
        young,
        ({ method, reference }) => method === 'HEAD' && reference === '1' && reply(403),
      )
      await copy(direct(old), target, 'unread')
      expect(await young.digest('unread', '1')).toBe(theirs)
    })

    it('gets an image again that it has deleted with the move of its tag', async () => {
      const pinned = await old.push('forgets', '1')
      await copy(direct(old), direct(young), 'forgets')
      await old.push('forgets', '1')
      const target = await open(young, ({ method, reference }) => {
        if (method === 'PUT' && reference === '1') remove(young, 'repositories/forgets/_manifests')
        return false
      })
      await copy(direct(old), target, 'forgets')
      expect(await young.isWhole('forgets', pinned)).toBe(true)
    })
  })

  describe('the end of the pushes', () => {
    function copyInNoTime(from: OpenImageRegistry, more: object, onSleep: () => unknown = () => undefined) {
      let nowMs = 0
      const sleep = async (ms: number): Promise<void> => {
        nowMs += ms * 100
        if (ms > 0) await onSleep()
      }
      const request = { copy: from, into: direct(young), also: [], except: [], only: ['quiet'], ...more }
      return createImageCopier({ now: () => nowMs, sleep })(request)
    }

    it.each([
      ['takes pushes', false, 'still accepts pushes'],
      ['fails the test push', true, 'answers 503'],
    ])('has not come while a replica %s', async (_, fails, message) => {
      await old.push('quiet', '1')
      const front = await open(old, ({ method }) => fails && method === 'POST' && reply(503))
      const source = { ...front, members: [new URL(front.url).host] }
      await expect(copyInNoTime(source, { last: true })).rejects.toThrow(message)
    })

    it('is a whole quiet time after the latest push', async () => {
      await old.push('quiet', '1')
      const late = ['2', '3']
      await copyInNoTime(
        direct(old),
        { quietSeconds: 1 },
        () => late[0] && old.push('quiet', late.shift() ?? ''),
      )
      expect(await young.isWhole('quiet', '3')).toBe(true)
    })
  })

  describe('the way back', () => {
    const dropTag = (name: string, tag: string) => remove(old, `repositories/${name}/_manifests/tags/${tag}`)
    const goBack = (name: string, more = {}, ledger = {}) =>
      copy(direct(young), direct(old), name, { ...back, ...more }, ledger)

    it('leaves a tag that the old registry has dropped, unless it was pushed again or is named', async () => {
      for (const tag of ['pruned', 'again', 'kept']) await old.push('drop/app', tag)
      await copy(direct(old), direct(young), 'drop/app')
      for (const tag of ['pruned', 'again']) dropTag('drop/app', tag)
      const again = await young.push('drop/app', 'again')
      const result = await goBack('drop/app', { preferNew: ['*:*'] })
      expect(result).toMatchObject({ images: 2, copied: 1, dropped: ['drop/app:pruned'] })
      expect([await old.digest('drop/app', 'pruned'), await old.digest('drop/app', 'again')]).toEqual([
        null,
        again,
      ])
      expect(await goBack('drop/app', { preferNew: ['drop/app:pruned'] })).toMatchObject({ copied: 1 })
    })

    it("reads release 0.2.0's ledger, and brings an image that a service uses", async () => {
      const runsDir = join(young.dir, 'runs')
      const digest = await old.push('early/app', '1')
      await copy(direct(old), direct(young), 'early/app', {}, { runsDir })
      const [file = ''] = readdirSync(join(runsDir, 'ledgers'))
      const tags = [old, young].map(({ port }) => `127.0.0.1:${String(port)}/early/app:1`).sort()
      writeFileSync(
        join(runsDir, 'ledgers', file),
        JSON.stringify({ tags: tags.join(' '), digest, isEqual: true }),
      )
      remove(old, 'repositories/early/app')
      expect(await goBack('early/app', { also: [`early/app@${digest}`] }, { runsDir })).toMatchObject({
        copied: 1,
      })
      expect([await old.digest('early/app', '1'), await old.isWhole('early/app', digest)]).toEqual([
        null,
        true,
      ])
    })

    it("needs no ledger to leave a tag for which DTR's limit would delete a later one", async () => {
      const artifacts: object[] = []
      for (const day of ['1', '2', '3']) {
        const tags = [{ name: day, push_time: `2025-01-0${day}T00:00:00Z` }]
        artifacts.push({ digest: await young.push('limit/app', day, { layers: [] }), tags })
      }
      await old.push('limit/app', '2', { layers: [] })
      const harbor = await openHarbor(({ url: { pathname }, kind, pass }) =>
        kind === '' ? pathname.endsWith('/artifacts') && reply(200, artifacts) : pass(),
      )
      const dtr = await open(
        old,
        ({ url: { pathname } }) =>
          pathname.startsWith('/api') && reply(200, pathname.endsWith('/app') ? { tagLimit: 1 } : []),
      )
      const result = await copy(harbor, { ...dtr, repositories: '/api' }, 'limit/app', back)
      expect(result).toMatchObject({ same: 1, copied: 1, dropped: ['limit/app:1'] })
    })

    it('enters a public repository only with --allow-public, even if that was migrated', async () => {
      const isRead = (method: string) => ['GET', 'HEAD'].includes(method)
      const source = await open(
        old,
        ({ method, authorization }) => !isRead(method) && !authorization && reply(401),
      )
      const target = await open(young, ({ authorization }) => !authorization && reply(401))
      await old.push('public/moved', '1')
      await copy(source, target, 'public/moved')
      expect(await copy(target, source, 'public/moved', back)).toMatchObject({ same: 1, failed: [] })
      await young.push('public/moved', '2')
      expect(await copy(target, source, 'public/moved', back)).toMatchObject({
        failed: [{ why: containing('--allow-public public/moved') }],
      })
      expect(
        await copy(target, source, 'public/moved', { ...back, allowPublic: ['public/*'] }),
      ).toMatchObject({
        copied: 1,
        failed: [],
      })
    })
  })

  describe("a token service under the old registry's name", () => {
    async function openPair(service: string, path: string, token: () => Response) {
      await old.push('realm/app', '1')
      const source = await open(old)
      const challenge = { 'www-authenticate': `Bearer realm="${source.url}${path}",service="${service}"` }
      const target = await open(young, ({ url, authorization }) =>
        url.pathname === path ? token() : !authorization && reply(401, undefined, challenge),
      )
      onTestFinished(() => expect(source.seen.filter(line => line.includes(path))).toEqual([]))
      return [source, target] as const
    }

    it("is asked at Harbor's address, and stops a cutover to another name", async () => {
      const [dtr, harbor] = await openPair('harbor-registry', '/service/token', () =>
        reply(200, { token: 't' }),
      )
      expect(await copy(dtr, harbor, 'realm/app', cutover)).toMatchObject({
        copied: 1,
        warnings: expect.arrayContaining([containing(`${dtr.url}/service/token`)]) as string[],
      })
      await expect(copy(dtr, harbor, 'realm/app', { ...cutover, changesName: true })).rejects.toMatchObject({
        help: containing('--keep-name'),
      })
    })

    it('is named if the new registry does not have it', async () => {
      const [source, target] = await openPair('other', '/auth', () => reply(404))
      await expect(copy(source, target, 'realm/app')).rejects.toThrow(
        `${source.url}/auth as its token service`,
      )
    })
  })
})
