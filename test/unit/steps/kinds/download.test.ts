import { createHash } from 'node:crypto'
import { execFileSync } from 'node:child_process'
import {
  chmodSync,
  chownSync,
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { createServer, type Server } from 'node:http'
import { type AddressInfo } from 'node:net'
import { tmpdir, userInfo } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { execFile } from 'node:child_process'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import { matchesSubset } from '../../../../src/plan/check.ts'
import { showValue } from '../../../../src/plan/show.ts'
import type { Command, Json } from '../../../../src/plan/step.ts'
import type { ActionSpec, DownloadSpec } from '../../../../src/playbook/steps.ts'
import { facts, made, createSetup, step, topologyOf, wrong } from '../toy.ts'

describe('what comes from the web', () => {
  let root = ''
  let server: Server
  let from = ''
  const files = new Map<string, Buffer>()
  beforeAll(async () => {
    await loadStepTools()
    root = mkdtempSync(join(tmpdir(), 'download-'))
    for (const folder of ['home', 'srv', 'made']) mkdirSync(join(root, folder))
    server = createServer((request, response) => {
      const file = files.get(request.url ?? '')
      response.writeHead(file === undefined ? 404 : 200).end(file)
    })
    await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
    from = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  })
  afterAll(() => {
    server.close()
    rmSync(root, { recursive: true })
  })

  const serve = (name: string, content: Buffer): string => {
    files.set(`/${name}`, content)
    return createHash('sha256').update(content).digest('hex')
  }
  /** A tar archive of these files. @param members what tar is told to pack; '.' also packs the folder itself */
  const archive = (
    name: string,
    texts: { readonly [path: string]: string },
    members: readonly string[] = ['.'],
  ): string => {
    const folder = join(root, 'made', name)
    for (const [path, text] of Object.entries(texts)) {
      mkdirSync(join(folder, path, '..'), { recursive: true })
      writeFileSync(join(folder, path), text, { mode: 0o755 })
    }
    execFileSync('tar', ['-czf', `${folder}.tgz`, '-C', folder, ...members])
    return serve(name, readFileSync(`${folder}.tgz`))
  }
  /** The server is here, so this process must not stand still. The home is one of its own, and no proxy is asked. */
  const run = async ({ argv }: Command) => {
    const [program = '', ...words] = argv.map(showValue)
    // Notes of root's would go to /var/lib/runbook.
    const own = words.map(word => word.replaceAll('/var/lib/runbook', `${root}/none`))
    const env = { PATH: process.env['PATH'], HOME: join(root, 'home'), no_proxy: '*' }
    return promisify(execFile)(program, own, { env }).then(
      ({ stdout, stderr }) => ({ code: 0, stdout, stderr }),
      (error: unknown) => error as { code: number; stdout: string; stderr: string },
    )
  }
  const apply = async (spec: ActionSpec): Promise<string> => {
    for (const op of made(spec).run) {
      const { code, stderr } = 'exec' in op ? await run(op.exec) : { code: 0, stderr: '' }
      if (code !== 0) return stderr
    }
    return 'done'
  }
  const holds = async (spec: ActionSpec): Promise<readonly (Json | undefined)[]> =>
    Promise.all(
      made(spec).goal.map(async ({ fact, args }) => {
        const one = facts.get(fact)
        return one?.parse(await run(one.probe(args)), args)
      }),
    )
  const download = (name: string, more: Partial<DownloadSpec> = {}): DownloadSpec => ({
    kind: 'download',
    url: `${from}/${name}`,
    path: `${root}/srv/${name}`,
    ...more,
  })

  it('replaces the old file only when it is what was meant', async () => {
    const sha256 = serve('a', Buffer.from('new'))
    const path = `${root}/srv/a`
    writeFileSync(path, 'old')
    expect(await apply(download('a', { sha256: 'ab'.repeat(32) }))).toContain(`has the sha256 ${sha256}`)
    expect(await apply(download('none'))).toContain('could not be fetched')
    expect(readFileSync(path, 'utf8')).toBe('old')
    expect(await apply(download('a', { sha256, mode: '0750' }))).toBe('done')
    expect([readFileSync(path, 'utf8'), statSync(path).mode & 0o777]).toEqual(['new', 0o750])
    expect(readdirSync(`${root}/srv`)).toEqual(['a'])
  })

  it('is not done while its mode or owner is wrong, even without a digest', async () => {
    serve('plain', Buffer.from('text'))
    const spec = download('plain', { path: `${root}/made/plain`, mode: '0600' })
    const isDone = async (wanted: DownloadSpec): Promise<boolean> => {
      const answers = await holds(wanted)
      return made(wanted).goal.every(({ is }, i) => matchesSubset(is, answers[i] ?? null))
    }
    expect(await apply(spec)).toBe('done')
    expect(await isDone(spec)).toBe(true)
    expect(await isDone({ ...spec, mode: '0644' })).toBe(false)
    expect(await isDone({ ...spec, owner: 'daemon' })).toBe(false)
  })

  it('may be one file of an archive', async () => {
    const sha256 = archive('b', { 'tool-1/tool': 'one', 'tool-1/other': 'two' })
    const spec = download('b', { sha256, extract: 'tool-1/tool' })
    expect(await holds(spec)).toEqual([null])
    expect(await apply(spec)).toBe('done')
    expect(await holds(spec)).toEqual(['same'])
    expect([readFileSync(`${root}/srv/b`, 'utf8'), statSync(`${root}/srv/b`).mode & 0o777]).toEqual([
      'one',
      0o755,
    ])
    writeFileSync(`${root}/srv/b`, 'changed')
    expect(await holds(spec)).toEqual(['other'])
    expect(await apply({ ...spec, extract: 'tool' })).toContain('the archive has no tool')
  })

  it('may be a whole archive, over what is there', async () => {
    const at = { path: `${root}/srv/app`, extract: '.' }
    const one = download('c1', { ...at, sha256: archive('c1', { 'a b': '1', 'lib/old': '1' }) })
    const two = download('c2', { ...at, sha256: archive('c2', { 'a b': '2', 'lib/new': '2' }) })
    expect(await apply(one)).toBe('done')
    writeFileSync(`${root}/srv/app/log`, 'mine')
    expect([await holds(one), await holds(two)]).toEqual([['same'], ['other']])
    expect(await apply(two)).toBe('done')
    expect(await holds(two)).toEqual(['same'])
    expect(readdirSync(`${root}/srv/app`, { recursive: true }).sort()).toEqual([
      'a b',
      'lib',
      'lib/new',
      'log',
    ])
  })

  it.each([
    ['without', ['a', 'sub']],
    ['with', ['.']],
  ])('leaves a folder its mode and owner, from an archive %s one of its own', async (how, members) => {
    const [old, fresh] = [`${root}/srv/old ${how}`, `${root}/srv/fresh ${how}`]
    mkdirSync(old)
    if (userInfo().uid === 0) chownSync(old, 1, 2)
    chmodSync(old, 0o751)
    const { uid, gid } = statSync(old)
    const packed = join(root, 'made', how)
    mkdirSync(join(packed, 'sub'), { recursive: true })
    chmodSync(join(packed, 'sub'), 0o711)
    chmodSync(packed, 0o700)
    const sha256 = archive(how, { a: '1', 'sub/b': '2' }, members)
    for (const path of [old, fresh]) {
      const spec = download(how, { path, sha256, extract: '.' })
      expect(await apply(spec)).toBe('done')
      expect(await holds(spec)).toEqual(['same'])
      expect(readdirSync(path)).toEqual(['a', 'sub'])
      expect(statSync(`${path}/sub`).mode & 0o7777).toBe(0o711)
    }
    expect(statSync(old)).toMatchObject({ uid, gid, mode: 0o40751 })
    expect(statSync(fresh)).toMatchObject({ uid: userInfo().uid, mode: 0o40755 })
  })

  it('gives a folder the mode that is asked for, also one that was there', async () => {
    const sha256 = archive('d', { a: '1' }, ['a'])
    for (const mode of ['0750', '0711']) {
      const spec = download('d', { sha256, extract: '.', mode })
      expect(await apply(spec)).toBe('done')
      expect(await holds(spec)).toMatchObject(['same', { kind: 'directory', mode }])
    }
  })

  it('is refused where it cannot be meant', () => {
    expect(wrong(download('a', { url: 'ftp://x' }))).toMatchObject([
      expect.stringContaining('steps.0.download.url'),
    ])
    expect(wrong(download('a', { sha256: 'x' }))).toMatchObject([expect.stringContaining('download.sha256')])
    expect(wrong(download('a', { extract: 'x' }))).toMatchObject([expect.stringContaining("needs 'sha256'")])
  })

  it('comes once on a pretended host', async () => {
    for (const extract of [undefined, 'tool']) {
      const spec = {
        ...download('a', { path: '/srv/a', sha256: 'ab'.repeat(32) }),
        ...(extract && { extract }),
      }
      const setup = createSetup(topologyOf([step(spec)]))
      expect((await setup.apply()).how).toEqual({ 'step.download@m1:try-it': 'changed' })
      expect((await setup.apply()).how).toEqual({ 'step.download@m1:try-it': 'already' })
    }
  })

  it('has a link that leads to it', async () => {
    const path = `${root}/srv/current`
    const link = (target: string): ActionSpec => ({ kind: 'file', path, state: 'link', target })
    expect(await holds(link('app'))).toEqual([null])
    expect(await apply(link('app'))).toBe('done')
    expect(await apply(link('other'))).toBe('done')
    expect([lstatSync(path).isSymbolicLink(), readlinkSync(path)]).toEqual([true, 'other'])
    expect(await holds(link('app'))).toEqual([{ target: 'other' }])
    mkdirSync(`${root}/srv/folder`)
    expect(await apply({ ...link('a'), path: `${root}/srv/folder` } as ActionSpec)).toContain('is a folder')
    expect(existsSync(`${root}/srv/folder/a`)).toBe(false)
    expect(wrong({ kind: 'file', path, state: 'link' })).toMatchObject([expect.stringContaining('RB0903')])
    const setup = createSetup(topologyOf([step(link('app'))]))
    expect((await setup.apply()).how).toEqual({ 'step.file@m1:try-it': 'changed' })
    expect((await setup.apply()).how).toEqual({ 'step.file@m1:try-it': 'already' })
  })
})
