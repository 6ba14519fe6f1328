import { randomBytes } from 'node:crypto'
import { readdirSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { testImageFact, memberFact, usersFact } from '../../../../src/products/registry/facts.ts'
import { collectScript, garbageFact } from '../../../../src/products/registry/garbage.ts'
import { testImage } from '../../../../src/products/registry/image.ts'
import { registryPaths } from '../../../../src/products/registry/paths.ts'
import {
  memberScript,
  pushScript,
  readScript,
  usersScript,
} from '../../../../src/products/registry/scripts.ts'
import { bench } from '../../procedures/sh.ts'
import { digestOf, Members, missing } from './real.ts'

if (missing !== undefined) process.stdout.write(`real registries are not tried: ${missing}\n`)

/** Two members of the worked example, as their hosts would run them. */
describe.skipIf(missing !== undefined)('real registries over one folder', () => {
  const members = new Members()
  // As systemd runs a command: with the variables of a file, and no user to change to.
  const sh = bench({
    'systemd-run': `while :; do case $1 in
--property=EnvironmentFile=*) set -a; . "\${1#*=*=}"; set +a ;; --*) ;; *) break ;; esac; shift; done; exec "$@"`,
  })
  const port = (host: string): string => String(members.ports.get(host))
  const login = 'user = "alice:al\\"ice $1"\n'

  beforeAll(async () => {
    for (const host of ['r1', 'r2']) {
      await members.write(host)
      await members.start(host)
    }
  })
  afterAll(async () => {
    sh.done()
    await members.done()
  })

  const observe = async (host: string, scheme = 'https') => {
    const exit = await sh.run(members.on(host, memberScript), [port(host), scheme])
    return memberFact.parse(
      { ...exit, code: exit.code ?? undefined },
      { port: 1, scheme: 'https', version: '2.8' },
    )
  }

  it('take pushes of which each request reaches another member, and give them whole by digest', async () => {
    const digests = await Promise.all(Array.from({ length: 10 }, (_, i) => members.push(`turn/${String(i)}`)))
    for (const [i, digest] of digests.entries())
      for (const host of ['r1', 'r2'])
        expect(await members.hasWhole(host, `turn/${String(i)}`, String(digest))).toBe(true)
  })

  it('tell what they are, and whether they have read their files as they are now', async () => {
    const well = { asWanted: true, loaded: true, readOnly: false, code: 401, serves: true }
    expect(await observe('r1')).toMatchObject(well)
    await members.write('r1')
    // New salts for the same passwords.
    expect(await observe('r1')).toMatchObject({ ...well, loaded: false })
    await members.stop('r1')
    expect(await observe('r1')).toMatchObject({ code: 0, serves: false })
    await members.start('r1')
    expect(await observe('r1')).toMatchObject(well)
  })

  it('serve by TLS while the playbook already says plain HTTP', async () => {
    expect(await observe('r1', 'http')).toMatchObject({ code: 401, serves: true })
  })

  it('know their users by bcrypt', async () => {
    const file = members.on('r1', registryPaths.users)
    const same = async (names: readonly string[], passwords: string) => {
      const exit = await sh.run(usersScript, [file, ...names], passwords)
      return usersFact.parse({ ...exit, code: exit.code ?? undefined }, {})
    }
    expect(await same(['alice', 'ci'], 'al"ice $1\nci\n')).toBe('same')
    expect(await same(['alice', 'ci'], 'al"ice $1\nother\n')).toBe('other')
    expect(await same(['alice'], 'al"ice $1\n')).toBe('other')
    expect(await same(['alice', 'ci'], 'a\nb\nci\n')).toBeUndefined()
    expect((await members.ask('r1', 'GET', '/v2/', { password: 'other' })).status).toBe(401)
  })

  it('show by a test image that one sees what was pushed through the other', async () => {
    const { tag, config, configDigest, manifest, digest } = testImage('site', 'r1')
    const looked = async (host: string) => {
      const exit = await sh.run(
        members.on(host, readScript),
        [port(host), 'https', digest, configDigest],
        login,
      )
      return testImageFact.parse({ ...exit, code: exit.code ?? undefined }, {})
    }
    expect(await looked('r2')).toBe('absent')
    const words = [port('r1'), 'https', tag, config, configDigest, manifest]
    expect(await sh.run(pushScript, words, login)).toMatchObject({ code: 0 })
    expect([await looked('r1'), await looked('r2')]).toEqual(['whole', 'whole'])
  })

  it('lose no push that was acknowledged when one is killed and comes back', async () => {
    const pushes = Array.from({ length: 15 }, async (_, i) => {
      await new Promise(resolve => setTimeout(resolve, i * 20))
      const name = `kill/${String(i)}`
      // What is cut off is tried again, as clients do.
      for (let tries = 0; tries < 5; tries += 1) {
        const digest = await members.push(name).catch(() => 0)
        if (typeof digest === 'string') return [name, digest] as const
      }
      throw new Error(`${name} was never taken`)
    })
    await new Promise(resolve => setTimeout(resolve, 200))
    await members.stop('r2')
    const all = await Promise.all(pushes)
    await members.start('r2')
    for (const [name, digest] of all) expect(await members.hasWhole('r2', name, digest)).toBe(true)
  })

  it('lose no push that was acknowledged while garbage is collected, and the garbage goes', async () => {
    const orphan = randomBytes(2000)
    const begun = await members.ask('r1', 'POST', '/v2/orphan/blobs/uploads/')
    const { pathname, search } = new URL(begun.location, 'https://registry.example.com')
    const digest = digestOf(orphan)
    await members.ask('r2', 'PUT', `${pathname}${search}&digest=${digest}`, { body: orphan })
    const hasOrphan = async () => (await members.ask('r1', 'HEAD', `/v2/orphan/blobs/${digest}`)).status
    expect(await hasOrphan()).toBe(200)
    const [, , dryRun] = garbageFact.probe({ uid: '0', inContainer: false }).argv
    const listed = await sh.run(members.on('r1', dryRun as string), ['0'])
    const forecast = garbageFact.parse({ ...listed, code: listed.code ?? undefined }, undefined)
    expect(forecast?.digests).toContain(digest)
    expect(await hasOrphan()).toBe(200)
    let isOver = false
    const taken: (readonly [name: string, digest: string])[] = []
    let refused = 0
    const pushing = Array.from({ length: 3 }, async (_, client) => {
      for (let i = 0; !isOver; i += 1) {
        const name = `collect/${String(client)}-${String(i)}`
        const output = await members.push(name).catch(() => 0)
        if (typeof output === 'string') taken.push([name, output])
        else refused += 1
      }
    })
    const restart = async (isReadOnly: boolean): Promise<void> => {
      for (const host of ['r1', 'r2']) {
        await members.write(host, { isReadOnly })
        await members.stop(host, 'SIGTERM')
        await members.start(host)
      }
    }
    await restart(true)
    const collected = await sh.run(members.on('r1', collectScript), ['0'])
    expect(collected.code).toBe(0)
    expect(collected.stdout).toMatch(/^deleted [1-9]\d* of \d+ blobs/)
    const before = taken.length
    await restart(false)
    while (taken.length < before + 3) await new Promise(resolve => setTimeout(resolve, 20))
    isOver = true
    await Promise.all(pushing)
    expect(refused).toBeGreaterThan(0)
    for (const [name, one] of taken) expect(await members.hasWhole('r2', name, one), name).toBe(true)
    expect(await hasOrphan()).toBe(404)
  })

  it('refuse each other’s uploads where each has a secret of its own', async () => {
    await members.stop('r2')
    await members.write('r2', { secret: 'its own' })
    await members.start('r2')
    expect(await members.push('alone/1')).toBe(404)
    await members.stop('r2')
    await members.write('r2')
    await members.start('r2')
    expect(await members.push('alone/1')).toMatch(/^sha256:/)
  })
})

describe.skipIf(missing !== undefined)('a real mirror', () => {
  const [origin, mirror] = [new Members(), new Members()]
  afterAll(async () => {
    await Promise.all([origin.done(), mirror.done()])
  })

  it('gives the images of another registry, also when that is gone, and takes no pushes', async () => {
    await origin.write('o1', { change: ({ certificates: _, users: __, ...open }) => open })
    await origin.start('o1')
    const digest = String(await origin.push('library/app'))
    const url = `http://127.0.0.1:${String(origin.ports.get('o1'))}`
    await mirror.write('r1', { change: spec => ({ ...spec, mirrorOf: { url } }) })
    await mirror.start('r1')
    expect(await mirror.hasWhole('r1', 'library/app', digest)).toBe(true)
    // It fetches what it keeps once more, behind the answer: manifest, configuration and layer.
    const kept = () =>
      readdirSync(mirror.images, { recursive: true, encoding: 'utf8' }).filter(path =>
        /blobs.*data$/.test(path),
      ).length
    await expect.poll(kept, { timeout: 20_000 }).toBe(3)
    await origin.stop('o1')
    expect(await mirror.hasWhole('r1', 'library/app', digest)).toBe(true)
    expect(await mirror.push('library/app')).toBe(405)
  })
})
