import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { createImageCopier } from '../../../../src/adapters/imageCopy/copyImages.ts'
import { createSteadyClock } from '../../../../src/adapters/terminal/steadyClock.ts'
import type { CopyOptions, OpenImageCopy } from '../../../../src/run/images.ts'
import { digestOf } from '../../products/registry/real.ts'
import { type Habit, reply, serveReferrers, startFront } from './habitFront.ts'
import { missing, OCI_IMAGE, OCI_INDEX, RealRegistry } from './real.ts'

const copyImages = createImageCopier(createSteadyClock(), 500)
const [old, young] = [new RealRegistry(), new RealRegistry()]
const toTag = (digest: string): string => digest.replace(':', '-')

async function open(registry: RealRegistry, habit?: Habit) {
  const front = await startFront(registry, habit)
  onTestFinished(front.close)
  return { ...front, registry }
}
type Side = Awaited<ReturnType<typeof open>>

const copy = (
  from: Side,
  to: Side,
  name: string,
  more: Partial<OpenImageCopy> = {},
  options: CopyOptions = {},
) =>
  copyImages(
    {
      copy: { url: from.url, members: [] },
      into: { url: to.url, members: [] },
      also: [],
      except: [],
      only: [name],
      ...more,
    },
    options,
  )

/** Lists referrers as a client does: by the API, or else by the referrers tag. */
async function readReferrers({ url }: Side, name: string, subject: string) {
  const manifests: { digest: string }[] = []
  let answer = await fetch(`${url}/v2/${name}/referrers/${subject}`)
  const hasApi = answer.ok
  if (!hasApi)
    answer = await fetch(`${url}/v2/${name}/manifests/${toTag(subject)}`, { headers: { accept: OCI_INDEX } })
  while (answer.ok) {
    manifests.push(...((await answer.json()) as { manifests: typeof manifests }).manifests)
    const [, next] = /<(.*)>/.exec(answer.headers.get('link') ?? '') ?? []
    if (next === undefined) break
    answer = await fetch(url + next)
  }
  return { hasApi, manifests: manifests.sort((a, b) => (a.digest < b.digest ? -1 : 1)) }
}

async function attach(side: Side, name: string, subject: string, artifactType: string): Promise<string> {
  const config = {
    mediaType: 'application/vnd.oci.empty.v1+json',
    size: 2,
    digest: await side.registry.blob(name, Buffer.from('{}')),
  }
  const about = { mediaType: OCI_IMAGE, size: 1, digest: subject }
  const body = JSON.stringify({
    schemaVersion: 2,
    mediaType: OCI_IMAGE,
    artifactType,
    config,
    layers: [config],
    subject: about,
  })
  const digest = digestOf(body)
  await fetch(`${side.url}/v2/${name}/manifests/${digest}`, {
    method: 'PUT',
    body,
    headers: { 'content-type': OCI_IMAGE },
  })
  const { hasApi, manifests } = await readReferrers(side, name, subject)
  const all = [...manifests, { mediaType: OCI_IMAGE, digest, size: body.length, artifactType }]
  if (!hasApi)
    await side.registry.manifest(name, toTag(subject), OCI_INDEX, {
      schemaVersion: 2,
      mediaType: OCI_INDEX,
      manifests: all,
    })
  return digest
}

/** Gives a registry DTR's lists of one repository's tags and manifests. */
const playDtr =
  (name: string, tags: Record<string, string>, untagged: readonly string[]): Habit =>
  ({ url: { pathname } }) => {
    if (pathname === `/api/${name}/tags`)
      return reply(
        200,
        Object.entries(tags).map(([name, digest]) => ({ name, digest })),
      )
    return (
      pathname.startsWith('/api/') &&
      reply(
        200,
        [...Object.values(tags), ...untagged].map(digest => ({ digest })),
      )
    )
  }
const asDtr = ({ url }: Side) => ({ copy: { url, members: [], repositories: '/api' } })

describe.skipIf(missing !== undefined)('between real registries', () => {
  beforeAll(() => Promise.all([old.start(), young.start()]))
  afterAll(() => Promise.all([old.done(), young.done()]))

  it.each([
    ['api', 'api'],
    ['api', 'tag'],
    ['tag', 'api'],
    ['tag', 'tag'],
  ])('referrers go from %s to %s, and both sides may add more', async (fromForm, toForm) => {
    const name = `${fromForm}/${toForm}`
    const from = await open(old, fromForm === 'api' ? serveReferrers() : undefined)
    const to = await open(young, toForm === 'api' ? serveReferrers() : undefined)
    const index = await old.pushList(name, '1', OCI_INDEX)
    const listed = await fetch(`${old.url}/v2/${name}/manifests/1`, { headers: { accept: OCI_INDEX } })
    const [{ digest: child }] = ((await listed.json()) as { manifests: [{ digest: string }] }).manifests
    const sbom = await attach(from, name, index, 'a/sbom')
    for (const subject of [index, child, sbom]) await attach(from, name, subject, 'a/signature')
    const readAll = (side: Side) =>
      Promise.all(
        [index, child, sbom].map(async subject => (await readReferrers(side, name, subject)).manifests),
      )
    expect(await copy(from, to, name)).toMatchObject({ failed: [] })
    expect(await readAll(to)).toEqual(await readAll(from))

    await Promise.all([attach(from, name, index, 'a/here'), attach(to, name, index, 'a/there')])
    expect((await copy(from, to, name, {}, { look: true })).copied).toBeGreaterThan(0)
    for (const done of [await copy(from, to, name), await copy(to, from, name), await copy(from, to, name)])
      expect([done.failed, done.conflicts]).toEqual([[], undefined])
    expect(await readAll(to)).toEqual(await readAll(from))
    expect((await readAll(to))[0]).toHaveLength(4)
    expect([(await copy(from, to, name)).copied, (await copy(to, from, name)).copied]).toEqual([0, 0])
  })

  it('an image comes along if a signature or --only names it', async () => {
    const [from, to] = [await open(old), await open(young)]
    const [signed, named] = [await old.push('signed', 'prod'), await old.push('signed', '')]
    for (const tag of ['prod', `${toTag(signed)}.sig`, `${toTag(named)}.att`, `sha256-${'0'.repeat(64)}.sig`])
      await old.push('signed', tag)
    expect(await copy(from, to, `signed@${named}`)).toMatchObject({ images: 2, compared: 2 })
    expect([await young.isWhole('signed', named), await young.digest('signed', 'prod')]).toEqual([true, null])
    expect(await copy(from, to, 'signed')).toMatchObject({ images: 6, compared: 6, failed: [], broken: [] })
    expect(await young.isWhole('signed', signed)).toBe(true)
    await expect(copy(from, to, `signed@sha256:${'0'.repeat(63)}1`)).rejects.toThrow('matches no image')
  })

  it('images that DTR lists without a tag come along, or are named', async () => {
    const [taken, refused, unwanted] = [
      await old.push('d/a', ''),
      await old.push('d/a', ''),
      await old.push('d/a', ''),
    ]
    const from = await open(
      old,
      playDtr('d/a', { 1: await old.push('d/a', '1') }, [taken, refused, unwanted]),
    )
    const to = await open(
      young,
      ({ method, reference }) => method === 'PUT' && reference === refused && reply(400),
    )
    const done = await copy(from, to, 'd/a', { ...asDtr(from), except: [`d/a@${unwanted}`] })
    expect(done).toMatchObject({ images: 2, compared: 2, failed: [], left: [{ image: `d/a@${refused}` }] })
    expect([await young.isWhole('d/a', taken), await young.digest('d/a', unwanted)]).toEqual([true, null])
  })

  it('an empty repository is asked for neither manifests nor small blobs, but for large ones', async () => {
    const large = randomBytes(100_000)
    await old.push('d/new', '1', { layers: [randomBytes(3000), large] })
    await young.blob('d/new', large)
    const [from, to] = [await open(old), await open(young)]
    expect((await copy(from, to, 'd/new')).bytes).toBeLessThan(large.length)
    expect(to.seen.filter(line => line.startsWith('HEAD '))).toEqual([
      `HEAD /v2/d/new/blobs/${digestOf(large)}`,
      'HEAD /v2/d/new/manifests/1',
    ])
    expect(await young.isWhole('d/new', '1')).toBe(true)
  })

  it('a small layer of several repositories is linked into each only once', async () => {
    const shared = randomBytes(3000)
    for (const name of ['e/a', 'e/b'])
      for (const tag of ['1', '2', '3']) await old.push(name, tag, { layers: [shared] })
    // The later tags come late, when the other repository has the layer too.
    const from = await open(old, ({ reference }) => sleep(200 * (Number(reference) || 0), undefined))
    const to = await open(young)
    expect(await copy(from, to, 'e/*')).toMatchObject({ copied: 6 })
    // Six configurations, the layer's upload, and one link.
    expect(to.seen.filter(line => /^POST .*\/blobs\/uploads\//.test(line))).toHaveLength(8)
  })

  it('a later pass asks for no tag that lists and ledger vouch for, and finds the one that has moved', async () => {
    const tags = { 1: await old.push('d/b', '1'), 2: await old.push('d/b', '2') }
    const [from, to] = [await open(old, playDtr('d/b', tags, [])), await open(young)]
    const pass = async (more: object) => {
      for (const { seen } of [from, to]) seen.length = 0
      const done = await copy(from, to, 'd/b', asDtr(from), { ledger: { runsDir: old.dir, ...more } })
      return {
        ...done,
        asked: [...from.seen, ...to.seen].filter(line => /\/manifests\/\d$/.test(line)).length,
      }
    }
    const verified = new Map<string, string>()
    await pass({ verified })
    expect(await pass({ verified })).toMatchObject({ asked: 0, same: 2, compared: 2 })
    expect(await pass({ isTrusted: true })).toMatchObject({ asked: 0, same: 2, compared: 0 })
    expect(await pass({})).toMatchObject({ asked: 2, same: 2, compared: 2 })
    tags[2] = await old.push('d/b', '2')
    expect(await pass({ verified })).toMatchObject({ same: 1, copied: 1 })
    expect(await young.digest('d/b', '2')).toBe(tags[2])
    await young.push('d/b', '1')
    await pass({ verified: new Map() })
    expect(await pass({ isTrusted: true })).toMatchObject({ same: 1, kept: ['d/b:1'] })
  })

  it('a copy that ends just after it has moved a tag is not taken for a push to the target', async () => {
    let isCut = false
    const from = await open(old)
    const to = await open(
      young,
      async ({ method, kind, pass }) =>
        isCut && method === 'PUT' && kind === 'manifests' && (await pass()).ok && reply(403),
    )
    const pass = async () => {
      await old.push('cut', 'latest')
      return copy(from, to, 'cut', {}, { ledger: { runsDir: old.dir } })
    }
    await pass()
    isCut = true
    expect((await pass()).failed).toHaveLength(1)
    isCut = false
    expect(await pass()).toMatchObject({ copied: 1, compared: 1 })
  })

  it('Harbor is asked for pages of artifacts, and for no tag', async () => {
    const [digest, untagged] = [await old.push('h/a/b', '1'), await old.push('h/a/b', '')]
    const from = await open(old, ({ url: { pathname } }) => {
      if (pathname.endsWith('/ping')) return new Response('Pong')
      const artifacts = [
        { digest, tags: [{ name: '1' }] },
        { digest: untagged, tags: null },
      ]
      return (
        pathname.startsWith('/api/') &&
        reply(200, pathname.endsWith('/h/repositories/a%252Fb/artifacts') ? artifacts : [])
      )
    })
    const to = await open(young)
    expect(await copy(from, to, 'h/a/b')).toMatchObject({ copied: 2 })
    from.seen.length = 0
    expect(await copy(from, to, 'h/a/b')).toMatchObject({ same: 2 })
    expect(from.seen.filter(line => line.endsWith('/manifests/1'))).toEqual([])
  })
})
