import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { expect, it } from 'vitest'
import { listenerFact, listenerScript } from '../../../../src/os/listener.ts'

function findListener(port: number) {
  const { status, stdout, stderr } = spawnSync('sh', ['-c', listenerScript, 'x', String(port)], {
    encoding: 'utf8',
  })
  return listenerFact.parse({ code: status ?? undefined, stdout, stderr }, { port })
}

const isLinux = process.platform === 'linux'
if (!isLinux) process.stdout.write('listeners are not looked up: this machine has no /proc\n')

it.skipIf(!isLinux)('names the program that listens on a port, and tells a free port', async () => {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  expect(findListener(port)).toMatchObject({ program: readFileSync('/proc/self/comm', 'utf8').trim() })
  await once(server.close(), 'close')
  expect(findListener(port)).toBeNull()
})

it('does not take a port for free when the host could not tell', () => {
  expect(listenerFact.parse({ code: 1, stdout: '', stderr: '' }, { port: 1 })).toBeUndefined()
})
