import { execFileSync } from 'node:child_process'
import * as fs from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { describe, expect, it, onTestFinished } from 'vitest'
import { apply } from '../../../src/cli/commands/apply.ts'
import { sha256Hex } from '../../../src/plan/canonical.ts'
import { captureIo } from './captureIo.ts'
import { noHostOnLoopback, useHostOnLoopback } from './hostOnLoopback.ts'

const RUNNING = { output: 'plain', parallel: 1, runsDir: 'runs', yes: true, dryRun: false } as const
const SECRET = '${{ secret("env:TOKEN") }}'

describe.skipIf(noHostOnLoopback !== undefined)('a step that names no mode', { timeout: 120_000 }, () => {
  const { folder, at, writePlaybook } = useHostOnLoopback()
  const describeFile = (name: string): string => {
    const { mode, uid, gid } = fs.statSync(at(name))
    return `${(mode & 0o7777).toString(8)} ${uid}:${gid}`
  }
  function makeOld(name: string, mode: string): string {
    if (!fs.existsSync(at(name))) fs.writeFileSync(at(name), 'old\n')
    fs.chownSync(at(name), 1, 2)
    fs.chmodSync(at(name), mode)
    return at(name)
  }
  async function run(steps: readonly object[]) {
    const captured = captureIo(folder, { env: { TOKEN: 'a-long-secret' } })
    const code = await apply({ ...RUNNING, file: writePlaybook(steps) }, captured.io)
    return { code, text: (captured.out + captured.err).replaceAll(/\s+/g, ' ') }
  }

  it('keeps the owner and mode of what exists, and gives the default to what is new', async () => {
    const server = createServer((_, response) => response.end('new\n'))
    await new Promise<void>(resolve => void server.listen(0, '127.0.0.1', resolve))
    onTestFinished(() => void server.close())
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
    fs.writeFileSync(at('text'), 'new\n')
    fs.writeFileSync(at('binary'), Buffer.of(0xff, 0xfe, 0xfd))
    execFileSync('tar', ['-czf', 'text.tar.gz', '--mode=644', 'text'], { cwd: folder })
    const kinds: Record<string, (path: string) => object> = {
      content: path => ({ file: { path, content: 'new\n' } }),
      large: path => ({ file: { path, content: 'new\n'.repeat(80_000) } }),
      validated: path => ({
        file: { path, content: 'new\n', validate: { argv: ['test', '-s', '${{ file }}'] } },
      }),
      upload: path => ({ file: { path, source: 'binary' } }),
      extract: path => ({ file: { path, source: 'text.tar.gz', extract: 'text' } }),
      template: path => ({ template: { path, source: 'text', variables: { unused: SECRET } } }),
      download: path => ({ download: { path, url, sha256: sha256Hex('new\n') } }),
      copy: path => ({ copy: { path, from: 'h1', source: at('text') } }),
    }
    fs.mkdirSync(at('old-folder'))
    fs.mkdirSync(at('programs'))
    for (const name of ['old-program', 'new-program'])
      fs.writeFileSync(at(`programs/${name}`), 'new\n', { mode: 0o755 })
    makeOld('old-program', '700')
    const { code, text } = await run([
      ...Object.entries(kinds).flatMap(([name, step]) => [
        step(makeOld(`old-${name}`, '750')),
        step(at(`new-${name}`)),
      ]),
      { file: { path: makeOld('old-folder', '700'), state: 'directory', group: 'root' } },
      { file: { path: folder, source: 'programs' } },
      { copy: { path: makeOld('itself', '644'), from: 'h1', source: at('itself') } },
    ])
    expect(code, text).toBe(0)
    for (const name of Object.keys(kinds)) {
      expect(fs.readFileSync(at(`old-${name}`)), name).toEqual(fs.readFileSync(at(`new-${name}`)))
      expect(describeFile(`old-${name}`), name).toBe('750 1:2')
      expect(describeFile(`new-${name}`), name).toBe(name === 'copy' ? '600 0:0' : '644 0:0')
    }
    expect(['old-program', 'new-program'].map(describeFile)).toEqual(['700 1:2', '755 0:0'])
    expect(['old-folder', 'itself'].map(describeFile)).toEqual(['700 1:0', '644 1:2'])
  })

  it('closes a file with a secret to other users, and never opens it', async () => {
    const modes = { 644: '600', 755: '700', 640: '640', 400: '400' }
    const steps = Object.keys(modes).map(mode => ({ file: { path: makeOld(mode, mode), content: SECRET } }))
    const described = Object.values(modes).map(mode => `${mode} 1:2`)
    expect(await run(steps)).toMatchObject({ code: 0 })
    expect(Object.keys(modes).map(describeFile)).toEqual(described)
    fs.chmodSync(at('644'), 0o644)
    expect(await run(steps)).toMatchObject({ code: 0 })
    expect(Object.keys(modes).map(describeFile)).toEqual(described)
  })

  it('does not copy over a symbolic link', async () => {
    fs.symlinkSync(makeOld('target', '644'), at('link'))
    const { code, text } = await run([{ copy: { path: at('link'), from: 'h1', source: '/etc/passwd' } }])
    expect(code).toBe(15)
    expect(text).toContain('is a symbolic link')
    expect(fs.readFileSync(at('link'), 'utf8')).toBe('old\n')
  })
})
