import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { expect, it, onTestFinished } from 'vitest'
import { createBareSimulation } from '../../../src/os/bareHost.ts'
import { simulators } from '../../../src/procedures/catalog/simulators.ts'
import { connectSimulator } from '../../../src/simulator/connect.ts'
import { serveSimulator } from '../../../src/simulator/server.ts'
import { loadValidPlaybook } from '../../../src/workflow/observe/load.ts'
import { createDemoClock } from '../../support/demoClock.ts'
import { findProgram, whyMissing } from '../../support/programs.ts'
import { shipped } from '../../support/shipped.ts'
import { captureIo } from './captureIo.ts'

/** More than a pipe takes at once. */
const OUTPUT_BYTES = 4_000_000

/** Returns a script that prints much and then runs `bug`, in a function that is called when the host has answered. */
const plantBug = (bug: string): string => `
const all = Promise.all
Promise.all = function (promises) {
  if (new Error().stack.includes('collectHostKeys')) {
    process.stdout.write('x'.repeat(${OUTPUT_BYTES}))
    ${bug}
  }
  return all.call(this, promises)
}`
const THROWN = "throw new TypeError('planted')"
const UNHANDLED = "Promise.reject(new TypeError('planted')); return new Promise(() => {})"

/** A ProxyCommand that outlives its input, as `nc` does. */
const PROXY = `
require('fs').writeFileSync('proxied', '')
const socket = require('net').connect(process.argv[2], '127.0.0.1')
process.stdin.pipe(socket, { end: false }).pipe(process.stdout)
socket.on('close', () => process.exit())`

/** Serves a simulated host behind a relay, which knows the open connections. */
async function serveHost(transport: string) {
  const folder = mkdtempSync(join(tmpdir(), 'runbook-bug-'))
  const relay = createServer().listen(0, '127.0.0.1')
  await once(relay, 'listening')
  writeFileSync(
    join(folder, 'site.yml'),
    `runbook: 1
name: site
ssh: { transport: ${transport}, identityFile: key, knownHosts: [known], hostKeys: accept-new }
hosts:
  a: { address: 127.0.0.1, port: ${(relay.address() as AddressInfo).port} }
steps:
  - { name: maps, hosts: [a], sysctl: { name: vm.max_map_count, value: 262144 } }
`,
  )
  const { topology } = await loadValidPlaybook('site.yml', captureIo(folder).io)
  const hosts = Object.values(topology.hosts)
  const simulator = connectSimulator(
    createBareSimulation(topology),
    simulators,
    createDemoClock(Date.now(), 1),
  )
  const served = await serveSimulator(simulator, hosts)
  writeFileSync(join(folder, 'key'), served.clientKey, { mode: 0o600 })
  const [port = 0] = hosts.map(host => served.at(host).port)
  const sockets: Socket[] = []
  relay.on('connection', socket => {
    sockets.push(socket.on('error', () => undefined))
    socket.pipe(connect(port, '127.0.0.1').on('error', () => undefined)).pipe(socket)
  })
  onTestFinished(async () => {
    for (const socket of sockets) socket.destroy()
    relay.close()
    await served.close()
    rmSync(folder, { recursive: true })
  })
  return { folder, sockets }
}

it.skipIf(whyMissing('ssh') !== undefined).for([
  { kind: 'a thrown error', bug: THROWN, transport: 'ssh2', hasProxy: true },
  { kind: 'a thrown error', bug: THROWN, transport: 'openssh', hasProxy: false },
  { kind: 'an unhandled rejection', bug: UNHANDLED, transport: 'ssh2', hasProxy: false },
])('ends after $kind, with all output and no connection left: $transport', async example => {
  const { folder, sockets } = await serveHost(example.transport)
  writeFileSync(join(folder, 'bug.cjs'), plantBug(example.bug))
  writeFileSync(join(folder, 'proxy.cjs'), PROXY)
  writeFileSync(
    join(folder, 'config'),
    example.hasProxy ? `ProxyCommand "${process.execPath}" proxy.cjs %p\n` : '',
  )
  // OpenSSH ignores $HOME when it looks for its configuration.
  writeFileSync(join(folder, 'ssh'), `#!/bin/sh\nexec "${findProgram('ssh')}" -F config "$@"\n`, {
    mode: 0o755,
  })
  const child = spawn(process.execPath, ['--require', join(folder, 'bug.cjs'), shipped, 'plan', 'site.yml'], {
    cwd: folder,
    env: { PATH: `${folder}:${process.env['PATH']}`, HOME: folder },
  })
  onTestFinished(() => void child.kill())
  const exited = once(child, 'exit')
  let stderr = ''
  child.stderr.on('data', (chunk: Buffer) => (stderr += chunk.toString()))
  // Nobody reads stdout until the error is reported.
  await expect.poll(() => stderr, { timeout: 20_000 }).toMatch(/planted\n.*this is a bug in runbook/)
  expect((await text(child.stdout)).length).toBe(OUTPUT_BYTES)
  expect(await exited).toEqual([1, null])
  expect(existsSync(join(folder, 'proxied'))).toBe(example.hasProxy)
  await expect.poll(() => sockets.map(socket => socket.destroyed), { timeout: 5_000 }).toEqual([true])
})
