import { randomBytes } from 'node:crypto'
import { readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { OpenImageCopy } from '../../../../src/run/images.ts'
import { createImageCopier } from '../../../../src/adapters/imageCopy/copyImages.ts'
import { parseAuthChallenge } from '../../../../src/adapters/imageCopy/login.ts'
import { createSteadyClock } from '../../../../src/adapters/terminal/steadyClock.ts'
import { missing, RealRegistry } from './real.ts'
import { tokenAuth, TokenFront } from './tokenFront.ts'

const copyImages = createImageCopier(createSteadyClock(), 3000)

describe.skipIf(missing !== undefined)('a registry with tokens and an API of its own', () => {
  /** Nobody has to log in here; its images are those of the one behind the front. */
  let back: RealRegistry
  let guarded: RealRegistry
  let front: TokenFront
  let young: RealRegistry
  beforeEach(async () => {
    back = new RealRegistry()
    guarded = new RealRegistry()
    front = new TokenFront()
    young = new RealRegistry()
    await front.start()
    const storage = { filesystem: { rootdirectory: join(back.dir, 'images') }, delete: { enabled: true } }
    await Promise.all([back.start(), guarded.start({ ...tokenAuth(front.url), storage }), young.start()])
    front.registryPort = guarded.port
    front.repositories.push('team/app', 'team/web', 'ops/tools', 'empty/one')
  })
  afterEach(async () => {
    front.done()
    await Promise.all([back.done(), guarded.done(), young.done()])
  })
  const old = (password = 'pass word'): OpenImageCopy['copy'] => ({
    url: front.url,
    members: [front.member],
    login: { username: 'admin', password },
    repositories: '/api/v0/repositories',
  })
  const open = (): OpenImageCopy['into'] => ({ url: young.url, members: [`127.0.0.1:${String(young.port)}`] })
  const there = (): OpenImageCopy => ({ copy: old(), into: open(), also: [], except: [], allowPublic: ['*'] })

  it('copies from every page of its list, with a token for each repository', async () => {
    for (const name of ['team/app', 'team/web', 'ops/tools']) await back.push(name, '1')
    expect(await copyImages(there())).toMatchObject({ repositories: 4, images: 3, copied: 3, failed: [] })
    expect(await young.isWhole('ops/tools', '1')).toBe(true)
    expect(front.seen.filter(line => line.includes('pageStart=2'))).toHaveLength(1)
    expect(front.seen.some(line => line.includes('_catalog'))).toBe(false)
  })

  it('fetches another token when one has ended', async () => {
    for (const tag of ['1', '2', '3']) await back.push('team/app', tag)
    // The registry's clock is ahead: a token ends before the time that it came with.
    let ended = false
    front.instead = (message, response) => {
      if (ended || message.method !== 'GET' || message.url?.includes('/manifests/') !== true) return false
      ended = true
      const scope = 'repository:team/app:pull'
      const challenge = `Bearer realm="${front.url}/auth/token",service="front",scope="${scope}",error="invalid_token"`
      response.writeHead(401, { 'www-authenticate': challenge }).end('{}')
      return true
    }
    expect(await copyImages(there())).toMatchObject({ images: 3, compared: 3, failed: [] })
    const tokens = front.seen.filter(line => line.includes(encodeURIComponent('repository:team/app:pull')))
    expect(tokens.length).toBeGreaterThan(1)
  })

  it('says that the login is not known, and never the password', async () => {
    const error: unknown = await copyImages({ ...there(), copy: old('wrong word') }).catch(
      (one: unknown) => one,
    )
    expect(String(error)).toMatch(
      /rejected the login of 'admin' with status 401 UNAUTHORIZED: incorrect username/,
    )
    expect(JSON.stringify(error) + String(error)).not.toContain('wrong word')
  })

  it('makes the repositories that it misses on the way back', async () => {
    await young.push('team/new', '1')
    await young.push('team/app', '1')
    const back = { copy: open(), into: old(), also: [], except: [] }
    expect(await copyImages(back, { look: true })).toMatchObject({ copied: 2 })
    expect(front.repositories).not.toContain('team/new')
    expect(await copyImages(back)).toMatchObject({ copied: 2, compared: 2, failed: [] })
    expect(front.repositories).toContain('team/new')
  })

  it('begins an upload again that broke, and waits where it is told to', async () => {
    const layer = randomBytes(3_000_000)
    await young.push('team/app', '1', { layers: [layer] })
    const faults = { broken: 0, busy: 0 }
    front.instead = (message, response) => {
      if (
        message.method === 'PUT' &&
        message.url?.includes('/blobs/uploads/') === true &&
        faults.broken < 2
      ) {
        faults.broken++
        message.once('data', () => message.destroy())
        return true
      }
      if (message.method === 'HEAD' && faults.busy < 1) {
        faults.busy++
        response.writeHead(429, { 'retry-after': '1' }).end()
        return true
      }
      return false
    }
    const done = await copyImages({ copy: open(), into: old(), also: [], except: [] })
    expect(done).toMatchObject({ copied: 1, failed: [] })
    expect(faults).toEqual({ broken: 2, busy: 1 })
    expect(await back.isWhole('team/app', '1')).toBe(true)
  })

  it('tells images that nobody can pull from those that could not be copied, and goes on with the others', async () => {
    await back.push('team/app', 'whole')
    const layer = randomBytes(5000)
    await back.push('team/app', 'broken', { layers: [layer] })
    await back.push('team/web', 'refused')
    const blobs = join(back.dir, 'images/docker/registry/v2/blobs/sha256')
    const gone = (await import('../../products/registry/real.ts')).digestOf(layer).slice('sha256:'.length)
    expect(readdirSync(join(blobs, gone.slice(0, 2)))).toContain(gone)
    rmSync(join(blobs, gone.slice(0, 2), gone), { recursive: true })
    front.instead = (message, response) => {
      if (message.url?.startsWith('/v2/team/web/manifests/sha256') !== true) return false
      response.writeHead(403).end('{"errors":[{"code":"DENIED","message":"not for you"}]}')
      return true
    }
    const done = await copyImages(there())
    expect(done).toMatchObject({ images: 3, copied: 1, compared: 1 })
    expect(done.broken).toEqual([
      { image: 'team/app:broken', why: expect.stringContaining("is missing the image's layer") as string },
    ])
    expect(done.failed).toEqual([
      { image: 'team/web:refused', why: expect.stringContaining('403') as string },
    ])
    expect(done.failed[0]?.why).toContain('DENIED: not for you')
  })
})

describe('a challenge', () => {
  it('is read with commas in its parts', () => {
    expect(
      parseAuthChallenge(
        'Bearer realm="https://r/auth",service="a, b",scope="repository:team/app:pull,push"',
      ),
    ).toEqual({
      scheme: 'bearer',
      realm: 'https://r/auth',
      service: 'a, b',
      scope: 'repository:team/app:pull,push',
    })
    expect(parseAuthChallenge('Negotiate')).toBeUndefined()
    expect(parseAuthChallenge(null)).toBeUndefined()
  })
})
