import { spawn, spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { shipped } from '../../support/shipped.ts'

/** A table of processes of its own, as a container has it. */
const own = ['--pid', '--fork', '--mount-proc', '--kill-child']
const isPossible = spawnSync('unshare', [...own, 'true']).status === 0

it.skipIf(!isPossible).each([
  ['SIGTERM', 143],
  ['SIGINT', 130],
] as const)(
  '%s ends a command that is the first process of a container',
  async (signal, code) => {
    const folder = mkdtempSync(join(tmpdir(), 'runbook-first-'))
    // Connects, and never hears a greeting.
    const server = createServer(socket => void socket.on('error', () => undefined))
    await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
    const asked = new Promise(resolve => server.once('connection', resolve))
    const { port } = server.address() as AddressInfo
    writeFileSync(
      join(folder, 'x.yml'),
      `runbook: 1
name: x
ssh: { connectTimeoutSeconds: 20 }
hosts:
  a: { address: 127.0.0.1, port: ${String(port)} }
steps:
  - { name: look, hosts: [a], sysctl: { name: vm.max_map_count, value: 262144 } }
`,
    )
    const child = spawn('unshare', [...own, process.execPath, shipped, 'plan', 'x.yml'], { cwd: folder })
    let output = ''
    child.stderr.on('data', (chunk: Buffer) => (output += chunk.toString()))
    const ended = new Promise(resolve => child.once('exit', resolve))
    await Promise.race([asked, ended])
    const inside = spawnSync('pgrep', ['-P', String(child.pid)], { encoding: 'utf8' }).stdout.trim()
    // Never 0, which would be all of our own group.
    expect(inside, output).toMatch(/^[1-9]\d*$/)
    process.kill(Number(inside), signal)
    expect(await ended, output).toBe(code)
    server.close()
    rmSync(folder, { recursive: true })
  },
  30_000,
)
