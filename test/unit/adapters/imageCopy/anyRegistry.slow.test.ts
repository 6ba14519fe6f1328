import { randomBytes } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest'
import type { OpenImageCopy, OpenImageRegistry } from '../../../../src/run/images.ts'
import { createImageCopier } from '../../../../src/adapters/imageCopy/copyImages.ts'
import { createSteadyClock } from '../../../../src/adapters/terminal/steadyClock.ts'
import { digestOf } from '../../products/registry/real.ts'
import { HarborMock } from '../../workflow/migrate/harborMock.ts'
import { missing, RealRegistry } from './real.ts'
import { tokenAuth, TokenFront } from './tokenFront.ts'

const copyImages = createImageCopier(createSteadyClock(), 500)
const login = { username: 'admin', password: 'pass word' }

describe.skipIf(missing !== undefined)('a registry outside of any playbook', () => {
  const [source, target, guarded] = [new RealRegistry(), new RealRegistry(), new RealRegistry()]
  /** `front` and `harbor` serve the images of `target`; `sourceFront` those of `source`. */
  const [front, harbor, sourceFront] = [new TokenFront(), new HarborMock(), new TokenFront()]
  const large = randomBytes(17 * 1024 * 1024)
  beforeAll(async () => {
    await Promise.all([front.start(), harbor.start(), sourceFront.start()])
    const storage = { filesystem: { rootdirectory: join(target.dir, 'images') } }
    await Promise.all([source.start(), target.start(), guarded.start({ ...tokenAuth(front.url), storage })])
    Object.assign(front, { registryPort: guarded.port, createsOnPush: true })
    harbor.registryPort = target.port
    sourceFront.registryPort = source.port
    await source.push('large/app', '1', { layers: [large] })
    const layers = [randomBytes(100)]
    for (const name of ['a/one', 'a/two', 'b/three']) await source.push(name, '1', { layers })
  })
  afterEach(() => {
    for (const server of [front, sourceFront]) Object.assign(server, { instead: () => false, seen: [] })
    vi.unstubAllEnvs()
  })
  afterAll(async () => {
    for (const server of [front, harbor, sourceFront]) server.done()
    await Promise.all([source.done(), target.done(), guarded.done()])
  })
  const remote = ({ url }: { readonly url: string }, access: Partial<OpenImageRegistry> = { login }) => ({
    url,
    members: [],
    ...access,
  })
  const plan = (more: Partial<OpenImageCopy>): OpenImageCopy => ({
    copy: remote(source),
    into: remote(front),
    also: [],
    except: [],
    ...more,
  })
  const count = (pattern: RegExp): number => front.seen.filter(line => pattern.test(line)).length

  it('gets renamed repositories with the same digests, and mounts their common layers', async () => {
    const what = plan({ map: ['a/*=team/a-*', '*=team/*'], except: ['large/*'] })
    expect(await copyImages(what)).toMatchObject({ repositories: 3, copied: 3, compared: 3, failed: [] })
    expect(await target.digest('team/a-one', '1')).toBe(await source.digest('a/one', '1'))
    expect(await target.isWhole('team/b/three', '1')).toBe(true)
    expect(count(/^PUT .*blobs\/uploads/)).toBe(2)
    expect(await copyImages(what)).toMatchObject({ same: 3, copied: 0 })
  })

  it('is not connected to anew after each HEAD request', async () => {
    const ports = new Set<number | undefined>()
    sourceFront.instead = ({ socket }) => ports.add(socket.remotePort).size === 0
    await copyImages(plan({ copy: remote(sourceFront) }), { look: true, parallel: 1 })
    expect(sourceFront.seen.filter(line => line.startsWith('HEAD'))).toHaveLength(4)
    expect(ports.size).toBeLessThanOrEqual(2)
  })

  it('is refused before any copy if two repositories would become one', async () => {
    await expect(copyImages(plan({ map: ['a/one=x/y', 'a/two=x/y'] }))).rejects.toThrow(
      'a/one and a/two would both be named x/y',
    )
    expect(count(/^(PUT|POST)/)).toBe(0)
  })

  it('gets a large layer in chunks, also when a download and a chunk break', async () => {
    let [downloads, chunks] = [0, 0]
    const ranges: unknown[] = []
    sourceFront.instead = ({ url, headers }, response) => {
      if (url?.endsWith(digestOf(large)) !== true) return false
      ranges.push(headers.range)
      if (downloads++ > 0) return false
      response
        .writeHead(200, { 'content-length': large.length })
        .write(large.subarray(0, 1000), () => setTimeout(() => response.destroy(), 100))
      return true
    }
    front.instead = message => {
      if (message.method !== 'PATCH' || ++chunks !== 2) return false
      message.destroy()
      return true
    }
    const done = await copyImages(plan({ copy: remote(sourceFront), only: ['large/app'] }))
    expect(done).toMatchObject({ copied: 1, failed: [] })
    expect(ranges).toEqual([undefined, 'bytes=1000-'])
    expect(chunks).toBe(3)
    expect(await target.isWhole('large/app', '1')).toBe(true)
  })

  it('gets a large layer in one request if it takes no chunks', async () => {
    front.instead = (message, response) => {
      if (message.method !== 'PATCH') return false
      message.resume().on('end', () => response.writeHead(405).end())
      return true
    }
    expect(await copyImages(plan({ only: ['large/app'], map: ['*=whole/*'] }))).toMatchObject({
      copied: 1,
      failed: [],
    })
    expect(await target.isWhole('whole/large/app', '1')).toBe(true)
  })

  it('is left alone for as long as Retry-After says, beyond the patience for failures', async () => {
    const times: number[] = []
    front.instead = (message, response) => {
      if (times.length === 0 && message.method !== 'PUT') return false
      if (times.push(Date.now()) > 1) return false
      message.resume().on('end', () => response.writeHead(429, { 'retry-after': '1' }).end())
      return true
    }
    expect(await copyImages(plan({ only: ['a/one'], map: ['*=busy/*'] }))).toMatchObject({
      copied: 1,
      failed: [],
    })
    const [refusedAt = 0] = times
    expect(times.filter(time => time > refusedAt + 500 && time < refusedAt + 990)).toEqual([])
    expect(times.at(-1)).toBeGreaterThan(refusedAt + 990)
  })

  it.each(['admin', '<token>'])(
    'asks the credential helper again when the login of %s has expired',
    async username => {
      const answer = (secret: string): string =>
        `echo '${JSON.stringify({ Username: username, Secret: secret })}'`
      const script = `#!/bin/sh\n[ "$1 $(cat)" = "get ${front.member}" ] || exit 1\nif rm "$0.asked" 2>/dev/null; then ${answer('pass word')}; else touch "$0.asked"; ${answer('expired')}; fi\n`
      writeFileSync(join(source.dir, 'docker-credential-cloud'), script, { mode: 0o755 })
      vi.stubEnv('PATH', `${source.dir}:${process.env['PATH'] ?? ''}`)
      const what = plan({
        into: remote(front, { helper: 'cloud' }),
        only: ['a/one'],
        map: [`*=cloud${String(username.length)}/*`],
      })
      expect(await copyImages(what)).toMatchObject({ copied: 1, failed: [] })
    },
  )

  it('takes a bearer token as it is', async () => {
    const query = 'scope=repository:token/a/one:pull,push'
    const reply = await fetch(`${front.url}/auth/token?${query}`, {
      headers: { authorization: `Basic ${btoa('admin:pass word')}` },
    })
    const { token } = (await reply.json()) as { readonly token: string }
    const what = (given: string) =>
      plan({ into: remote(front, { token: given }), only: ['a/one'], map: ['*=token/*'] })
    expect(await copyImages(what(token))).toMatchObject({ copied: 1, failed: [] })
    await expect(copyImages(what('wrong'))).rejects.toThrow('rejected the token')
  })

  it('is not taken for empty if it has no catalog', async () => {
    sourceFront.instead = ({ url = '' }, response) =>
      url.startsWith('/v2/_catalog') && Boolean(response.writeHead(404).end())
    await expect(copyImages(plan({ copy: remote(sourceFront) }))).rejects.toMatchObject({
      help: expect.stringContaining('--only') as string,
    })
    expect(
      await copyImages(plan({ copy: remote(sourceFront), only: ['a/two'] }), { look: true }),
    ).toMatchObject({ images: 1 })
  })

  it('gets private projects if it is Harbor, and gives back what was pushed since without replacing newer tags', async () => {
    const there = plan({ into: remote(harbor), map: ['a/*=dock/a-*', '*=pier/*'], except: ['large/*'] })
    expect(await copyImages(there, { look: true })).toMatchObject({ copied: 3, failed: [] })
    expect(harbor.list('/projects')).toEqual([])
    const ledger = { runsDir: source.dir }
    expect(await copyImages(there, { ledger })).toMatchObject({ copied: 3, compared: 3, failed: [] })
    expect(harbor.list('/projects').map(({ metadata }) => metadata)).toEqual([
      { public: 'false' },
      { public: 'false' },
    ])

    const moved = await target.push('dock/a-one', '1')
    const [overtaken, newest] = [await target.push('dock/a-two', '1'), await source.push('a/two', '1')]
    let late: Promise<string> | undefined
    const onState = (): void => void (late ??= target.push('pier/b/three', 'late'))
    const back = {
      ...there,
      copy: there.into,
      into: there.copy,
      reverse: true,
      keepNewer: true,
      quietSeconds: 1,
      allowPublic: ['*'],
    } as const
    const conflicts = [{ image: 'a/two:1' }]
    expect(await copyImages(back, { onState, ledger })).toMatchObject({ copied: 2, failed: [], conflicts })
    const decided = { ...back, preferOld: ['a/two:1'], quietSeconds: 0 }
    expect(await copyImages(decided, { ledger })).toMatchObject({ failed: [], kept: ['a/two:1'] })
    expect(await source.digest('a/one', '1')).toBe(moved)
    expect(await source.digest('a/two', '1')).toBe(newest)
    expect(await source.isWhole('a/two', overtaken)).toBe(true)
    expect(await source.digest('b/three', 'late')).toBe(await late)
    expect(harbor.violations).toEqual([])
  })
})
