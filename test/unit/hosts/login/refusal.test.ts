import { chmodSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer, type Server } from 'node:net'
import { join } from 'node:path'
import ssh2 from 'ssh2'
import { afterEach, expect, test } from 'vitest'
import { createSshConfigReader } from '../../../../src/hosts/login/sshConfig.ts'
import { explainMasterFailure } from '../../../../src/hosts/login/masterFailure.ts'
import type { SshOptions } from '../../../../src/hosts/login/options.ts'
import { resolveRoute } from '../../../../src/hosts/login/route.ts'
import { connectSsh } from '../../../../src/hosts/login/ssh.ts'
import type { Host } from '../../../../src/plan/step.ts'
import { createTempFolder } from '../../../support/tempFolder.ts'

const folder = createTempFolder()
let server: Pick<Server, 'close'> | undefined
afterEach(() => void server?.close())

const options: SshOptions = {
  connectTimeoutSeconds: 5,
  host: () => undefined,
  secret: () => '',
  home: folder,
  agent: false,
}
const host = (port = 22): Host => ({
  name: 'm1',
  address: '127.0.0.1',
  port,
  user: 'root',
  roles: [],
  sudo: 'no',
})
const refusal = async (port: number): Promise<unknown> =>
  connectSsh(options)(host(port)).catch((e: unknown) => e)
const explainLog = (log: string) =>
  explainMasterFailure({ host: 'm1', where: 'm1', code: 255, late: false, log, seconds: 5 })

test('a server that keeps us out for a while is told as that, not only as MaxStartups', async () => {
  // What sshd sends in place of a greeting, from OpenSSH 9.8 on (sshd.c, drop_connection).
  const made = createServer(socket => socket.on('error', () => undefined).end('Not allowed at this time\r\n'))
  server = made
  await new Promise<void>(resolve => made.listen(0, '127.0.0.1', resolve))
  expect(await refusal((made.address() as AddressInfo).port)).toMatchObject({
    message: expect.stringContaining('Not allowed at this time') as string,
    help: expect.stringContaining('PerSourcePenalties') as string,
  })
  const output =
    'debug1: kex_exchange_identification: banner line 0: Not allowed at this time\nkex_exchange_identification: Connection closed by remote host\n'
  const failed = explainLog(output)
  expect(failed.help).toContain('PerSourcePenalties')
})

test("an expired account is not blamed on the network by the system's ssh", () => {
  const output = `debug1: Authenticating to 192.0.2.1:22 as 'ops'
Connection closed by 192.0.2.1 port 22
`
  const stderr = 'Your account has expired; please contact your system administrator.\n'
  const exit = { host: 'm1', where: 'm1', code: 255, late: false, log: output, stderr, seconds: 5 }
  const failed = explainMasterFailure(exit)
  expect(failed.message).toMatch(/during the login: .*the server said: "Your account has expired/)
  expect(failed.help).toContain('an expired or locked account')
})

test('a server whose algorithms this transport does not know: the other transport does', async () => {
  const key = ssh2.utils.generateKeyPairSync('ed25519').private
  const made = new ssh2.Server(
    { hostKeys: [key], algorithms: { kex: ['diffie-hellman-group1-sha1'] } },
    client => client.on('error', () => undefined),
  )
  server = made
  await new Promise<void>(resolve => made.listen(0, '127.0.0.1', resolve))
  expect(await refusal((made.address() as AddressInfo).port)).toMatchObject({
    message: expect.stringMatching(/no matching key exchange/) as string,
    help: expect.stringContaining('ssh.transport: openssh') as string,
  })
})

test.each([
  ['Bad configuration option: usekeychain', 'IgnoreUnknown usekeychain'],
  ['Bad owner or permissions on /root/.ssh/config', 'cp -r'],
])('where ssh says "%s", the advice is of use there', async (output, help) => {
  const program = join(folder, 'ssh')
  writeFileSync(program, `#!/bin/sh\necho "${output}" >&2\nexit 255\n`)
  chmodSync(program, 0o755)
  const failed = await resolveRoute(
    host(),
    { ...options, config: createSshConfigReader({ program }) },
    folder,
  ).catch((error: unknown) => error)
  expect(failed).toMatchObject({
    message: expect.stringContaining(output) as string,
    help: expect.stringContaining(help) as string,
  })
  const master = explainLog(output)
  expect(master.help).toContain(help)
})

test('%k is the name as it was asked for, unless there is an alias', async () => {
  const config = {
    originalHost: 'm1',
    hostname: '192.0.2.1',
    port: 22,
    identityFiles: ['/keys/%k'],
    identitiesOnly: false,
    certificateFiles: [],
    userKnownHostsFiles: [],
    globalKnownHostsFiles: [],
    hostKeys: 'strict' as const,
    unsupportedSettings: [],
  }
  const named = { ...host(), address: 'm1' }
  const keys = async (more: object) =>
    (await resolveRoute(named, { ...options, config: () => Promise.resolve({ ...config, ...more }) }, folder))
      .identities
  expect(await keys({})).toEqual([{ file: '/keys/m1', wanted: false }])
  expect(await keys({ hostKeyAlias: 'alias' })).toEqual([{ file: '/keys/alias', wanted: false }])
})
