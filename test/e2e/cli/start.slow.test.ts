import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, existsSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { describe, expect, it } from 'vitest'
import { findPackageRoot } from '../../../src/adapters/terminal/package.ts'
import { shipped } from '../../support/shipped.ts'

const root = findPackageRoot()

interface Ended {
  readonly code: number
  readonly stdout: string
  readonly stderr: string
}

async function runbook(...argv: readonly string[]): Promise<Ended> {
  const env = { ...process.env, CI: 'true', NO_COLOR: '1' }
  try {
    return {
      code: 0,
      ...(await promisify(execFile)(process.execPath, [shipped, ...argv], { cwd: root, env })),
    }
  } catch (error) {
    return error as Ended
  }
}

describe('runbook', () => {
  it('calls no file or folder that is gone or of another kind a fault of its own', async () => {
    const gone = `cd "$(mktemp -d)" && rmdir "$PWD" && exec "$0" "$1" validate x.yml`
    const ended: unknown = await promisify(execFile)('sh', ['-c', gone, process.execPath, shipped]).catch(
      (error: unknown) => error,
    )
    expect(ended).toMatchObject({
      code: 64,
      stderr: expect.stringContaining('current folder no longer exists') as string,
    })
  })

  it('answers --version with the version of the package and the commit of the build', async () => {
    const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { version: string }
    const { code, stdout, stderr } = await runbook('--version')
    expect([code, stdout.split(/\s/)[0], stderr]).toEqual([0, version, ''])
    expect(stdout).toMatch(existsSync(join(root, '.git')) ? /^\S+ \([0-9a-f]{12}(-dirty)?\)\n$/ : /^\S+\n$/)
  })

  it('keeps results and messages apart', async () => {
    const good = await runbook('validate', 'playbooks/minimal.yml')
    expect(good.code).toBe(0)
    expect(good.stderr).toMatch(/^(support of .*\n){3}next: runbook plan playbooks\/minimal\.yml\n$/)
    const bad = await runbook('apply', 'nowhere.yml', '--yes')
    expect(bad).toMatchObject({ code: 10, stdout: '' })
    expect(bad.stderr).toContain("error[RB0101]: there is no file 'nowhere.yml'")
  })

  it('does not apply where nobody can say yes', async () => {
    const ended = await runbook('apply', 'playbooks/minimal.yml')
    expect(ended).toMatchObject({ code: 64, stdout: '' })
    expect(ended.stderr).toMatch(/cannot ask for confirmation.*\n.*--yes/)
  })

  it('prints no stack unless asked', async () => {
    const ended = await runbook('plan', 'playbooks/minimal.yml', '--offline', '-o', '/dev/full')
    expect(ended.code).toBe(64)
    expect(ended.stderr).not.toMatch(/^ +at /m)
  })

  it('names source lines in the stack of --debug', async () => {
    const { stderr } = await runbook('examples', '/dev/null/examples', '--debug')
    const [, file = '', line] = /^ +at copyShippedFiles \((src\/.*):(\d+):\d+\)$/m.exec(stderr) ?? []
    expect(file, stderr).toBe('src/adapters/terminal/package.ts')
    expect(readFileSync(join(root, file), 'utf8').split('\n')[Number(line) - 1]).toContain('mkdirSync(')
  })

  it('does not take a folder that may not be written for a fault of its own', async () => {
    const ended = await runbook('demo', '--keep', '/sys/runbook')
    expect(ended.code).toBe(64)
    expect(ended.stderr).toMatch(/^runbook: (EPERM|EACCES|EROFS): .*\n {2}= help: .*choose another path\n$/)
  })

  it('does not take a host that cannot be reached for a fault of its own', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'runbook-start-'))
    const file = join(folder, 'site.yml')
    writeFileSync(file, 'runbook: 1\nname: away\nhosts:\n  h1: { address: 127.0.0.1, port: 1 }\nsteps: []\n')
    const ended = await runbook('lock', 'freeze', file, '--reason', 'night')
    rmSync(folder, { recursive: true })
    expect(ended.code).toBe(11)
    expect(ended.stderr).toMatch(/^runbook: h1 \(.*127\.0\.0\.1:1\): .*\n {2}= help: [^\n]*\n$/)
    expect(ended.stderr).not.toContain('bug in runbook')
  })

  it('says so when its output finds no room', async () => {
    const full = openSync('/dev/full', 'w')
    const child = spawn(process.execPath, [shipped, 'schema', 'plan'], {
      cwd: root,
      stdio: ['ignore', full, 'pipe'],
    })
    closeSync(full)
    let stderr = ''
    child.stderr?.on('data', (text: Buffer) => (stderr += text.toString()))
    const [code] = (await once(child, 'close')) as [number]
    expect(code).toBe(64)
    expect(stderr).toMatch(
      /^runbook: the output could not be written completely: ENOSPC.*\n {2}= help: .*\n$/,
    )
  })

  it('ends quietly when nobody reads its output', async () => {
    const child = spawn(process.execPath, [shipped, 'schema', 'playbook'], { cwd: root })
    let stderr = ''
    child.stderr.on('data', (text: Buffer) => (stderr += text.toString()))
    child.stdout.destroy()
    const [code] = (await once(child, 'exit')) as [number]
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
  })
})
