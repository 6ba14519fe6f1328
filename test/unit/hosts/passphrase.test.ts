import { execFile, execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { buildSshOptions } from '../../../src/workflow/observe/sshOptions.ts'
import { Unreachable } from '../../../src/hosts/session.ts'
import { connectSsh } from '../../../src/hosts/login/ssh.ts'
import type { Host } from '../../../src/plan/step.ts'
import { noSshd, type Sshd, startSshd } from './sshd.ts'
import { shipped } from '../../support/shipped.ts'

if (noSshd !== undefined) process.stdout.write(`test/unit/hosts/passphrase.test.ts is skipped: ${noSshd}\n`)

let sshd: Sshd
let keys = ''
beforeAll(async () => {
  if (noSshd !== undefined) return
  sshd = await startSshd()
  keys = join(sshd.folder, '.ssh')
  mkdirSync(keys)
  const locked = join(keys, 'id_ed25519')
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-a', '4', '-N', 'open sesame', '-f', locked])
  writeFileSync(join(sshd.folder, 'authorized_keys'), readFileSync(`${locked}.pub`), { flag: 'a' })
})
afterAll(() => {
  if (noSshd === undefined) sshd.stop()
})

/** Logs in twice with the keys in the home folder; answers whose passphrases were asked for. */
async function logIn(answer: string | undefined): Promise<string[]> {
  const { identityFile: _, ...host } = sshd.host
  const asked: string[] = []
  const connect = connectSsh({
    ...sshd.options,
    agent: false,
    home: sshd.folder,
    passphrase: file => {
      asked.push(file)
      return Promise.resolve(answer)
    },
  })
  for (const name of ['one', 'two']) await (await connect({ ...host, name })).close()
  return asked
}

test.skipIf(noSshd !== undefined)(
  'a passphrase is asked for once, and only when nothing else lets us in',
  async () => {
    expect(await logIn('open sesame')).toEqual(['~/.ssh/id_ed25519'])
    renameSync(join(sshd.folder, 'client'), join(keys, 'id_ecdsa'))
    expect(await logIn('open sesame')).toEqual([])
    renameSync(join(keys, 'id_ecdsa'), join(sshd.folder, 'client'))
  },
)

test.skipIf(noSshd !== undefined)('a wrong one, or none, is a refused login that names the key', async () => {
  for (const [answer, words] of [
    ['wrong', 'the passphrase is wrong'],
    [undefined, 'no passphrase was given'],
  ] as const) {
    const error: unknown = await logIn(answer).catch((reason: unknown) => reason)
    expect(error).toBeInstanceOf(Unreachable)
    expect(error).toMatchObject({ reason: 'auth' })
    expect(String(error)).toContain(`~/.ssh/id_ed25519: `)
    expect(String(error)).toContain(words)
  }
})

test('it comes by the reference of the playbook; without one and without a person there is none', async () => {
  const hosts: { readonly [name: string]: Host } = {}
  const io = { interactive: false, env: {} }
  const secret = (reference: string): string => `value of ${reference}`
  const spec = { connectTimeoutSeconds: 1 }
  const named = buildSshOptions(hosts, { ...spec, passphrase: { secret: 'env:P' } }, secret, io)
  expect(await named.passphrase?.('key')).toBe('value of env:P')
  expect(await buildSshOptions(hosts, spec, secret, io).passphrase?.('key')).toBeUndefined()
})

// The build replaces the library that hashes the passphrase.
test.skipIf(noSshd !== undefined)('the built program opens a key with a passphrase', async () => {
  const { address, port, user } = sshd.host
  const identityFile = join(sshd.folder, 'locked')
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-a', '4', '-N', 'open sesame', '-f', identityFile])
  writeFileSync(join(sshd.folder, 'authorized_keys'), readFileSync(`${identityFile}.pub`), { flag: 'a' })
  writeFileSync(join(sshd.folder, 'known'), sshd.knownHosts)
  const ssh = { user, identityFile, passphrase: 'env:PHRASE', knownHosts: [join(sshd.folder, 'known')] }
  const playbook = {
    runbook: 1,
    name: 'site',
    ssh,
    hosts: { a: { address, port } },
    steps: [{ name: 'Look', show: 'x' }],
  }
  writeFileSync(join(sshd.folder, 'site.yml'), JSON.stringify(playbook))
  const env = { PATH: process.env['PATH'], HOME: join(sshd.folder, 'nobody'), PHRASE: 'open sesame' }
  const { stdout } = await promisify(execFile)(process.execPath, [shipped, 'plan', 'site.yml'], {
    cwd: sshd.folder,
    env,
  })
  expect(stdout).toContain('1 host queried')
})
