/** What a copy has to prove beyond equal digests: that the target stores the images, who can see them, and what stays behind. */
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { createImageCopier } from '../../../../src/adapters/imageCopy/copyImages.ts'
import { createSteadyClock } from '../../../../src/adapters/terminal/steadyClock.ts'
import {
  type CopyOptions,
  type CopyResult,
  findCopyFailure,
  type OpenImageCopy,
  type OpenImageRegistry,
} from '../../../../src/run/images.ts'
import { findViolations } from '../../workflow/migrate/harborApi.ts'
import { direct, type Habit, open, reply } from './habitFront.ts'
import { missing, OCI_INDEX, RealRegistry } from './real.ts'

const copyImages = createImageCopier(createSteadyClock(), 500)
const [old, young] = [new RealRegistry(), new RealRegistry()]
const isSwitch = true
const containing = (text: string) => expect.stringContaining(text) as string

const copy = (
  from: OpenImageRegistry,
  into: OpenImageRegistry,
  name: string,
  more: Partial<OpenImageCopy> = {},
  options?: CopyOptions,
) => copyImages({ copy: from, into, also: [], except: [], only: [name], ...more }, options)
const stopsSwitch = (result: CopyResult): boolean => findCopyFailure(result, true) !== undefined

/** Answers the paths of Harbor's API, given without query, with a list or a status. Other lists are empty. */
const openHarbor = (answers: Record<string, object | number>, habit: Habit = () => false) =>
  open(young, call => {
    const { method, url } = call
    const [, path] = url.pathname.split('/api/v2.0/')
    if (path === undefined) return habit(call)
    if (path === 'ping') return new Response('Pong')
    const answer = method === 'GET' ? (answers[path] ?? []) : 200
    const response = typeof answer === 'number' ? { status: answer } : { status: 200, body: answer }
    expect.soft(findViolations({ method, url, body: undefined }, response)).toEqual([])
    return reply(response.status, response.body)
  })

/** Gives the old registry DTR's API for one repository. */
async function openDtr(name: string, answers: Record<string, object | number> = {}, visibility = 'private') {
  const [namespace, short] = name.split('/')
  const repository = { namespace, name: short, visibility }
  const all = { '/api': { repositories: [repository] }, [`/api/${name}`]: repository, ...answers }
  const front = await open(old, ({ url: { pathname } }) => {
    const answer: object | number | undefined =
      all[pathname] ?? (pathname.startsWith('/api') ? [] : undefined)
    return answer !== undefined && (typeof answer === 'number' ? reply(answer) : reply(200, answer))
  })
  return { ...front, repositories: '/api' }
}

describe.skipIf(missing !== undefined)('between real registries', () => {
  beforeAll(() => Promise.all([old.start(), young.start()]))
  afterAll(() => Promise.all([old.done(), young.done()]))

  describe('a target that only seems to have the images', () => {
    beforeAll(() => old.push('seems/app', '1'))
    const readFromOld: Habit = ({ method, url, kind }) =>
      ['GET', 'HEAD'].includes(method) &&
      kind !== '' &&
      reply(307, undefined, { location: old.url + url.pathname })
    const refusedAs = (text: string) => ({ same: 0, compared: 0, failed: [{ why: containing(text) }] })

    it('is refused if it is a proxy cache of Harbor, also in a dry run', async () => {
      const projects = [{ name: 'seems-too' }, { name: 'seems', registry_id: 1 }]
      const harbor = await openHarbor({ projects }, readFromOld)
      expect(await copy(direct(old), harbor, 'seems/app', {}, { look: true })).toMatchObject(
        refusedAs('proxy cache'),
      )
    })

    it("is refused if only its API is Harbor's, and the rest is led to the source", async () => {
      const toOld: Habit = ({ url }) =>
        reply(307, undefined, { location: old.url + url.pathname + url.search })
      const harbor = await openHarbor(
        { projects: [{ name: 'seems' }] },
        call => call.kind !== '' && toOld(call),
      )
      expect(await copy(direct(old), harbor, 'seems/app')).toMatchObject(refusedAs('same storage'))
    })

    it('is refused if it is a pull-through mirror', async () => {
      const mirror = new RealRegistry()
      onTestFinished(() => mirror.done())
      await mirror.start({ proxy: { remoteurl: old.url } })
      expect(await copy(direct(old), direct(mirror), 'seems/app')).toMatchObject(refusedAs('mirror'))
    })

    it('is refused if it is the source under another name, in both directions, but gets no push in a dry run', async () => {
      const alias = await open(old)
      await copy(direct(old), alias, 'seems/app', {}, { look: true })
      expect(alias.seen.filter(line => !/^(GET|HEAD)/.test(line))).toEqual([])
      for (const way of [{}, { reverse: true, isSwitch } as const])
        expect(await copy(direct(old), alias, 'seems/app', way)).toMatchObject(refusedAs('same storage'))
    })

    it("is refused if it is a registry of its own on the source's storage", async () => {
      const simulator = new RealRegistry()
      onTestFinished(() => simulator.done())
      await simulator.start({ storage: { filesystem: { rootdirectory: join(old.dir, 'images') } } })
      expect(await copy(direct(old), direct(simulator), 'seems/app')).toMatchObject(refusedAs('same storage'))
    })

    it('is refused at a cutover if it takes pushes and fetches the rest from the source', async () => {
      const virtual = await open(young, readFromOld)
      expect(await copy(direct(old), virtual, 'seems/app', { isSwitch })).toMatchObject(
        refusedAs('does not store'),
      )
    })

    it('that refuses the test push gives a warning, and stops only a cutover', async () => {
      await old.push('closed/app', '1')
      await copy(direct(old), direct(young), 'closed/app')
      const closed = await open(young, ({ method }) => method === 'POST' && reply(405))
      expect(await copy(direct(old), closed, 'closed/app')).toMatchObject({
        same: 1,
        warnings: [containing('cannot tell')],
      })
      expect(await copy(direct(old), closed, 'closed/app', { isSwitch })).toMatchObject(
        refusedAs('cannot tell'),
      )
    })

    it('is not suspected of what the ledger saw pushed there, and proves the rest once', async () => {
      await old.push('known/app', '1')
      const target = await open(young)
      const countWrites = async (runsDir: string, way = {}): Promise<readonly number[]> => {
        target.seen.length = 0
        const ledger = { runsDir: join(old.dir, runsDir) }
        expect(await copy(direct(old), target, 'known/app', way, { ledger })).toMatchObject({ compared: 1 })
        return [/^POST/, /^PUT.*manifests/].map(call => target.seen.filter(line => call.test(line)).length)
      }
      await countWrites('first')
      expect(await countWrites('first')).toEqual([0, 0])
      expect(await countWrites('second', { isSwitch })).toEqual([1, 1])
      expect(await countWrites('second', { isSwitch })).toEqual([1, 0])
    })
  })

  describe('a private image', () => {
    const project = (name: string, isPublic: boolean) => ({
      projects: [{ name, metadata: { public: String(isPublic) } }],
    })
    const exposed = { copied: 0, failed: [{ why: containing('--allow-public') }] }

    it("enters Harbor's public project only if it is named, and is warned of while it is there", async () => {
      await old.push('library/base', '1')
      const [dtr, harbor] = [await openDtr('library/base'), await openHarbor(project('library', true))]
      expect(await copy(dtr, harbor, 'library/base')).toMatchObject(exposed)
      expect(harbor.seen.filter(line => !/^(GET|HEAD)/.test(line))).toEqual([])
      expect(await copy(dtr, harbor, 'library/base', { allowPublic: ['library/*'] })).toMatchObject({
        copied: 1,
      })
      expect(await copy(dtr, harbor, 'library/base')).toMatchObject({
        same: 1,
        warnings: [containing('is public')],
      })
      await old.push('library/base', '2')
      expect(await copy(await openDtr('library/base', {}, 'public'), harbor, 'library/base')).toMatchObject({
        copied: 1,
        failed: [],
      })
    })

    it("does not enter DTR's public repository on the way back", async () => {
      await young.push('back/app', '1')
      const [harbor, dtr] = [
        await openHarbor(project('back', false)),
        await openDtr('back/app', {}, 'public'),
      ]
      expect(await copy(harbor, dtr, 'back/app', { reverse: true })).toMatchObject(exposed)
      expect(await old.digest('back/app', '1')).toBeNull()
    })

    it.each([
      ['reads', 'lets anybody pull', exposed],
      ['hides', 'hides its repositories behind 404', { copied: 1 }],
      ['open', 'has no logins', exposed],
    ])('is judged by an anonymous client (%s) where the registry %s', async (kind, _, result) => {
      const name = `${kind}/app`
      await old.push(name, '1')
      const target = await open(young, ({ authorization, method, repository }) => {
        if (authorization !== undefined || repository === '' || kind === 'open') return false
        return kind === 'hides' ? reply(404) : method !== 'GET' && reply(401)
      })
      expect(await copy(await openDtr(name), target, name)).toMatchObject(result)
    })

    it('is taken for private if its registry hides it behind 404', async () => {
      await old.push('library/hidden', '1')
      const source = await open(
        old,
        ({ authorization, repository }) =>
          authorization === undefined && reply(repository === '' ? 401 : 404),
      )
      const harbor = await openHarbor(project('library', true))
      expect(await copy(source, harbor, 'library/hidden')).toMatchObject(exposed)
    })

    it("is copied with a warning of a project's members, and of rules that replicate", async () => {
      await old.push('shared/app', '1')
      const dtr = await openDtr('shared/app')
      const rule = (name: string, side: string, url: string, type: string) => ({
        name,
        enabled: true,
        trigger: { type },
        [side]: { id: 1, url },
      })
      const harbor = await openHarbor({
        ...project('shared', false),
        'projects/shared/members': ['admin', 'ann', 'bob'].map(name => ({ entity_name: name })),
        'replication/policies': [
          rule('in', 'src_registry', dtr.url, 'scheduled'),
          rule('out', 'dest_registry', 'https://hub.example.com', 'event_based'),
          rule('idle', 'dest_registry', 'https://hub.example.com', 'manual'),
        ],
      })
      expect((await copy(dtr, harbor, 'shared/app')).warnings).toEqual([
        expect.stringMatching(/'in' .* may overwrite/),
        expect.stringMatching(/'out' .* forwards matching images to hub.example.com/),
        expect.stringMatching(/project shared .*: bob$/),
      ])
    })
  })

  describe('what can be pulled and stays behind stops a switch, until it is named', () => {
    async function expectStranded(
      run: (more: Partial<OpenImageCopy>) => Promise<CopyResult>,
      image: string,
      why: string,
    ) {
      const result = await run({})
      expect(result).toMatchObject({ failed: [], broken: [], stranded: [{ image, why: containing(why) }] })
      expect(findCopyFailure(result, false)).toBeUndefined()
      const [, advised = ''] = /--except '?([^' ]+)/.exec(findCopyFailure(result, true)?.help ?? '') ?? []
      expect([advised, stopsSwitch(await run({ except: [advised] }))]).toEqual([image, false])
    }

    it('an index that has lost one platform, whose other images arrive', async () => {
      await old.pushList('part/app', '1', OCI_INDEX)
      const index = await fetch(`${old.url}/v2/part/app/manifests/1`, { headers: { accept: OCI_INDEX } })
      const [lost, whole] = ((await index.json()) as { manifests: { digest: string }[] }).manifests.map(
        ({ digest }) => digest,
      )
      const remove = (digest = '') =>
        fetch(`${old.url}/v2/part/app/manifests/${digest}`, { method: 'DELETE' })
      await remove(lost)
      await expectStranded(
        more => copy(direct(old), direct(young), 'part/app', more),
        'part/app:1',
        'linux/amd64',
      )
      expect(await young.isWhole('part/app', whole ?? '')).toBe(true)
      const pinned = `part/app@${String(await old.digest('part/app', '1'))}`
      const copyForService = ({ except = [] }: Partial<OpenImageCopy>) =>
        copy(direct(old), direct(young), 'part/app', { also: [pinned], except: ['part/app:1', ...except] })
      await expectStranded(copyForService, pinned, 'linux/amd64')
      await remove(whole)
      const elsewhere = await copy(direct(old), direct(young), 'part/app', { map: ['*=none/*'] })
      expect([elsewhere.broken.length, elsewhere.stranded]).toEqual([1, undefined])
    })

    it('a build cache of buildx, where the target does not take it', async () => {
      const types = ['application/vnd.oci.image.layer.v1.tar+gzip', 'application/vnd.buildkit.cacheconfig.v0']
      const manifests = []
      for (const mediaType of types)
        manifests.push({
          mediaType,
          size: mediaType.length,
          digest: await old.blob('cache/app', Buffer.from(mediaType)),
        })
      await old.manifest('cache/app', 'warm', OCI_INDEX, {
        schemaVersion: 2,
        mediaType: OCI_INDEX,
        manifests,
      })
      const refusing = await open(
        young,
        ({ method, kind }) => method === 'PUT' && kind === 'manifests' && reply(400),
      )
      for (const target of [await openHarbor({}), refusing])
        await expectStranded(
          more => copy(direct(old), target, 'cache/app', more),
          'cache/app:warm',
          'build cache',
        )
      expect(await copy(direct(old), direct(young), 'cache/app')).toMatchObject({ copied: 1, compared: 1 })
    })

    it.each([
      [{ entries: { shop: [{ version: '1.2.3' }] } }, 'team/deploy:shop-1.2.3.tgz'],
      [403, 'team/deploy:*.tgz'],
    ])("MSR's Helm charts: %j", async (index, image) => {
      const dtr = await openDtr('team/deploy', { '/charts/team/deploy/index.yaml': index })
      await expectStranded(more => copy(dtr, direct(young), 'team/deploy', more), image, 'Helm chart')
    })

    it('an image without a tag that the target refuses', async () => {
      const digest = await old.push('bare/app', '')
      const dtr = await openDtr('bare/app', { '/api/bare/app/manifests': [{ digest }] })
      const target = await open(
        young,
        ({ method, reference }) => method === 'PUT' && reference === digest && reply(400),
      )
      await expectStranded(
        more => copy(dtr, target, 'bare/app', { ...more, allowPublic: ['*'] }),
        `bare/app@${digest}`,
        '400',
      )
    })

    it.each([
      ['whose repositories it may not list', { 'projects/mine/repositories': 403 }, 'app/*'],
      ['that it is not shown', { projects: [] }, 'app/*'],
      [
        'whose artifacts it may not list',
        { 'projects/mine/repositories/web/artifacts': 403 },
        'app/web@sha256:*',
      ],
    ])('a project of Harbor on the way back, for a login %s', async (_, answers, image) => {
      await young.push('mine/web', '1')
      const harbor = await openHarbor({
        projects: [
          { name: 'mine', repo_count: 1 },
          { name: 'theirs', repo_count: 1 },
        ],
        'projects/mine/repositories': [{ name: 'mine/web' }],
        'projects/theirs/repositories': 403,
        ...answers,
      })
      const dtr = await openDtr('app/web')
      const back = { reverse: true, map: ['app/*=mine/*'], preferNew: ['*'] } as const
      await expectStranded(more => copy(harbor, dtr, '*', { ...back, ...more }), image, 'may not list')
    })
  })

  it("a robot that may not list a project is warned, and finds its repositories in Harbor's overall list", async () => {
    await young.push('robot/app', '1')
    const harbor = await openHarbor({
      projects: [{ name: 'robot', repo_count: 1 }],
      'projects/robot/repositories': 403,
      'projects/robot/repositories/app/artifacts': 403,
      repositories: [{ name: 'robot/app' }, { name: 'other/app' }],
    })
    const back = await copy(harbor, direct(old), '*', { allowPublic: ['*'], except: ['*@*'] })
    expect([back.copied, stopsSwitch(back)]).toEqual([1, false])
    expect((await copy(direct(old), harbor, 'robot/app')).warnings).toEqual([containing('migrate back')])
  })

  it('manifests arrive in the order of their pushes, however long their layers take', async () => {
    const untagged = await old.push('order/app', '')
    const tags = []
    for (const [day, name] of ['1.9', '1.10', '1.11'].entries())
      tags.push({
        name,
        digest: await old.push('order/app', name),
        updatedAt: `2025-01-0${day + 1}T00:00:00Z`,
      })
    const dtr = await openDtr('order/app', {
      '/api/order/app/tags': tags,
      '/api/order/app/manifests': [{ digest: untagged }],
    })
    const slowest = tags[0]?.digest
    const target = await open(young, async ({ reference }) => {
      if (reference === slowest) await new Promise(resolve => setTimeout(resolve, 200))
      return undefined
    })
    await copy(dtr, target, 'order/app', { allowPublic: ['*'] })
    const arrivals = target.seen.flatMap(line => /^PUT .*\/manifests\/(.*)/.exec(line)?.[1] ?? [])
    expect(arrivals).toEqual([untagged, '1.9', '1.10', '1.11'])
  })

  it('a catalog with a low limit is read in smaller pages', async () => {
    const small = new RealRegistry()
    onTestFinished(() => small.done())
    await small.start({ catalog: { maxentries: 2 } })
    for (const name of ['a', 'b', 'c']) await small.push(`small/${name}`, '1', { layers: [] })
    expect(await copy(direct(small), direct(young), '*', {}, { look: true })).toMatchObject({
      repositories: 3,
    })
  })

  it('a listed tag without a manifest is named', async () => {
    for (const tag of ['1', 'gone']) await old.push('dangling/app', tag)
    const source = await open(old, ({ reference }) => reference === 'gone' && reply(404))
    expect(await copy(source, direct(young), 'dangling/app')).toMatchObject({
      copied: 1,
      broken: [{ image: 'dangling/app:gone' }],
    })
  })

  it("a tag of cosign gets no referrers tag, although Harbor's referrers API lists it", async () => {
    const image = await young.push('signed/app', '1')
    const tag = image.replace(':', '-')
    const digest = await young.push('signed/app', `${tag}.sig`)
    const harbor = await openHarbor(
      {},
      ({ kind, reference }) =>
        kind === 'referrers' && reply(200, { manifests: reference === image ? [{ digest }] : [] }),
    )
    expect(await copy(harbor, direct(old), 'signed/app', { allowPublic: ['*'] })).toMatchObject({
      copied: 2,
      failed: [],
    })
    expect([await old.digest('signed/app', `${tag}.sig`), await old.digest('signed/app', tag)]).toEqual([
      digest,
      null,
    ])
  })
})
