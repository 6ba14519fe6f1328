import { appendFileSync, existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
// The command is loaded here, so that loading does not count towards the first test's time limit.
import '../../../src/cli/commands/migrate.ts'
import { exits, CommandError } from '../../../src/adapters/terminal/exit.ts'
import { createSteadyClock } from '../../../src/adapters/terminal/steadyClock.ts'
import { IMAGE, LIST, missing, RealRegistry } from '../../unit/adapters/imageCopy/real.ts'
import { TokenFront } from '../../unit/adapters/imageCopy/tokenFront.ts'
import { captureIo } from './captureIo.ts'
import { typed } from './readLine.ts'
import { OPEN_REGISTRY_ACCEPTS } from '../../support/openRegistry.ts'

if (missing !== undefined) process.stdout.write(`migrate --from is not tried: ${missing}\n`)

describe.skipIf(missing !== undefined)('migrate --from', () => {
  const folder = mkdtempSync(join(tmpdir(), 'runbook-last-push-'))
  const [old, own, front] = [new RealRegistry(), new RealRegistry(), new TokenFront()]
  const captured = captureIo(folder, { clock: createSteadyClock(), env: {} })
  beforeAll(async () => {
    await Promise.all([old.start(), own.start(), front.start()])
    front.registryPort = old.port
    const registry = { hosts: ['r1'], version: '2.8', port: own.port, externalUrl: own.url, secret: 'env:S' }
    const playbook = {
      runbook: 1,
      name: 'own',
      hosts: { r1: { address: '127.0.0.1' } },
      registry,
      accept: OPEN_REGISTRY_ACCEPTS,
    }
    writeFileSync(join(folder, 'own.yml'), JSON.stringify(playbook))
  })
  afterAll(async () => {
    front.done()
    await Promise.all([old.done(), own.done()])
    rmSync(folder, { recursive: true })
  })

  /** Returns the exit code, and all that the user gets to read. */
  async function migrate(command: string, from = old.url): Promise<{ code: number; text: string }> {
    captured.clear()
    const line = `migrate ${command.trim()} own.yml --from ${from} --yes${command.startsWith('copy') ? '' : ' --quiet-time 0'}`
    const code = await typed(line.split(' '), captured.io).catch((error: unknown) => {
      if (!(error instanceof CommandError)) throw error
      captured.err += `${error.message}\n${error.help ?? ''}`
      return exits[error.exit]
    })
    return { code, text: captured.out + captured.err }
  }
  /** Moves the tag 'prod' and deletes the image that it named, as Gitea does. */
  async function replace(registry: RealRegistry, name: string, image = {}): Promise<string> {
    const before = await registry.digest(name, 'prod')
    const digest = await registry.push(name, 'prod', image)
    await fetch(`${registry.url}/v2/${name}/manifests/${String(before)}`, { method: 'DELETE' })
    return digest
  }
  async function retag(registry: RealRegistry, name: string, digest: string): Promise<void> {
    const reply = await fetch(`${registry.url}/v2/${name}/manifests/${digest}`, {
      headers: { accept: IMAGE },
    })
    await registry.manifest(name, 'prod', IMAGE, (await reply.json()) as object)
  }
  const readBoth = (name: string) => Promise.all([old.digest(name, 'prod'), own.digest(name, 'prod')])
  async function copyFirst(name: string): Promise<string> {
    const digest = await old.push(name, 'prod')
    expect(await migrate(`copy --only ${name}`)).toMatchObject({ code: 0 })
    return digest
  }

  it('follows a tag in a registry that deletes replaced images, there and back', async () => {
    await copyFirst('forgets')
    const second = await replace(old, 'forgets')
    expect((await migrate('cutover --only forgets')).code).toBe(0)
    expect(await readBoth('forgets')).toEqual([second, second])
    const third = await replace(own, 'forgets')
    expect((await migrate('back --only forgets')).code).toBe(0)
    expect(await readBoth('forgets')).toEqual([third, third])
  })

  it.each(['copy', 'cutover'])(
    'keeps a rollback in the new registry, and does not call it verified: %s',
    async way => {
      const name = `rollback${String(way.length)}`
      const first = await old.push(name, 'v1')
      const second = await copyFirst(name)
      await retag(own, name, first)
      const { code, text } = await migrate(`${way} --only ${name}`)
      expect([code, await readBoth(name)]).toEqual([0, [second, first]])
      expect(text).toContain('1 of 2 digests verified')
      expect(text).toContain(`left as they are:\n  ${name}:prod`)
    },
  )

  it.each([
    ['cutover', 'old'],
    ['cutover', 'new'],
    ['back', 'old'],
    ['back', 'new'],
  ])('stops %s where both have moved a tag, until the user prefers the %s one', async (way, side) => {
    const name = `both${way}-${side}`
    await copyFirst(name)
    const pushed = [await old.push(name, 'prod'), await own.push(name, 'prod')]
    const { code, text } = await migrate(`${way} --only ${name}`)
    expect([code, await readBoth(name)]).toEqual([exits.failed, pushed])
    expect(text).toContain(`${name}:prod: old ${String(pushed[0]?.slice(0, 19))}`)
    expect(text).toContain(`--prefer-old ${name}:prod or --prefer-new ${name}:prod`)
    expect(text).not.toContain('now switch')

    expect((await migrate(`${way} --only ${name} --prefer-${side} ${name}:prod`)).code).toBe(0)
    const winner = pushed[side === 'old' ? 0 : 1]
    expect((await readBoth(name))[way === 'back' ? 0 : 1]).toBe(winner)
    // The decision is on record, so the opposite direction needs no flag.
    expect((await migrate(`${way === 'back' ? 'cutover' : 'back'} --only ${name}`)).code).toBe(0)
    expect(await readBoth(name)).toEqual([winner, winner])
  })

  it('overwrites nothing without a record, where the registries cannot tell', async () => {
    const stale = await copyFirst('unknown')
    const layers = [Buffer.from('last push')]
    const left = await replace(old, 'unknown', { layers })
    // Earlier versions left the old registry's last push in the new registry, without its tag.
    await own.push('unknown', 'prod', { layers })
    await retag(own, 'unknown', stale)
    for (const way of ['copy', 'cutover', 'back']) {
      const { code, text } = await migrate(`${way} --only unknown --runs-dir elsewhere`)
      expect([code, await readBoth('unknown')], way).toEqual([exits.failed, [left, stale]])
      expect(text).toContain('no record of copying this tag')
      expect(text).not.toMatch(/now switch|next:/)
    }
  })

  it('needs no record where the old registry has both images and the new one never had the later', async () => {
    await copyFirst('told')
    const second = await old.push('told', 'a-release')
    await retag(old, 'told', second)
    expect((await migrate('cutover --only told --runs-dir fresh --parallel 1')).code).toBe(0)
    expect(await readBoth('told')).toEqual([second, second])
  })

  it('records tags that agree already, but nothing in a dry run, and reads on after an unfinished line', async () => {
    await copyFirst('agreed')
    await migrate('copy --only agreed --runs-dir later --dry-run')
    expect(existsSync(join(folder, 'later'))).toBe(false)
    await migrate('copy --only agreed --runs-dir later')
    const [file = ''] = readdirSync(join(folder, 'later/ledgers'))
    appendFileSync(join(folder, 'later/ledgers', file), '{"tags":"127.')
    for (let round = 0; round < 2; round++) {
      const next = await replace(old, 'agreed')
      expect((await migrate('copy --only agreed --runs-dir later')).code).toBe(0)
      expect(await readBoth('agreed')).toEqual([next, next])
    }
  })

  it('copies with a warning where the ledger cannot be kept', async () => {
    await old.push('unkept', 'prod')
    const { code, text } = await migrate('copy --only unkept --runs-dir own.yml')
    expect(code).toBe(0)
    expect(text).toMatch(/warning: the copy history in .* cannot be used/)
  })

  it('does not overwrite a push that arrives while the layers are copied', async () => {
    await old.push('raced', 'prod')
    let raced: Promise<string> | undefined
    front.instead = ({ url = '' }, response) => {
      if (!url.includes('/blobs/')) return false
      raced ??= own.push('raced', 'prod')
      void raced.then(() => response.writeHead(307, { location: old.url + url }).end())
      return true
    }
    const { code } = await migrate('cutover --only raced', front.url)
    front.instead = () => false
    expect([code, await own.digest('raced', 'prod')]).toEqual([exits.failed, await raced])
  })

  it.each([
    ['/taem', '', "no repository below 'taem/'"],
    ['/taem', '--map team/*=x/*', "no repository below 'taem/'"],
    ['/taem', 'back', "no repository below 'taem/'"],
    ['', '--only team/web,team/aip', "--only 'team/aip' matches no image"],
    ['', '--only team/*,osp/*,x/y', "--only 'osp/*', 'x/y' match no image"],
    ['/team', '--only web', "which begin with 'team/'"],
    ['', '--only team/web --except team/web:*', 'none of the selected repositories'],
  ])('names what selects nothing: %s %s', async (path, flags, message) => {
    await Promise.all([old.push('team/web', '1'), own.push('mine', '1')])
    const { code, text } = await migrate(flags === 'back' ? flags : `cutover ${flags}`, old.url + path)
    expect([code, await own.digest('team/web', '1'), await old.digest('taem/mine', '1')]).toEqual([
      exits.usage,
      null,
      null,
    ])
    expect(text).toContain(message)
    expect(text).not.toContain('now switch')
  })

  it.each([
    ['', '--only later/*', 0, "--only 'later/*' matches no image"],
    ['', '--only nightly/app,later/app', 1, "--only 'later/app' matches no image"],
    ['/later', '', 0, "no repository below 'later/'"],
  ])('only warns of what selects nothing in a copy: %s %s', async (path, flags, images, message) => {
    await old.push('nightly/app', '1')
    const { code, text } = await migrate(`copy --json ${flags}`, old.url + path)
    expect([code, text.includes('next:')]).toEqual([0, images > 0])
    expect(JSON.parse(captured.out)).toMatchObject({ images, warnings: [expect.stringContaining(message)] })
  })

  it('tells nobody to switch while an image that can be pulled stays behind unnamed', async () => {
    await old.pushList('half', '1')
    await old.push('half', 'whole')
    const list = await fetch(`${old.url}/v2/half/manifests/1`, { headers: { accept: LIST } })
    const [lost] = ((await list.json()) as { manifests: [{ digest: string }] }).manifests
    await fetch(`${old.url}/v2/half/manifests/${lost.digest}`, { method: 'DELETE' })
    const stopped = await migrate('cutover --only half')
    const named = await migrate('cutover --only half --except half:1')
    expect([stopped.code, named.code]).toEqual([exits.failed, 0])
    expect(stopped.text).toContain('--except half:1')
    expect(stopped.text).not.toContain('now switch')
  })

  it.each([
    ['an empty list', /_catalog/, 200, '', 'lists no repository for an anonymous client'],
    ['a failed pass', /\/blobs\//, 403, '--only stays', '1 image could not be copied'],
    [
      'a pass in which every image is broken',
      /\/blobs\//,
      404,
      '--only stays',
      'no image at all can be pulled',
    ],
    ['a pass without images', /^$/, 0, '--except *', 'no image was found'],
  ])('tells nobody to switch after %s', async (_, pattern, status, flags, message) => {
    await old.push('stays', '1')
    front.instead = ({ url = '' }, response) =>
      pattern.test(url) && Boolean(response.writeHead(status).end('{"repositories":[]}'))
    const { code, text } = await migrate(`cutover ${flags}`, front.url)
    front.instead = () => false
    expect(code).not.toBe(0)
    expect(text).toContain(message)
    expect(text).not.toContain('now switch')
  })
})
