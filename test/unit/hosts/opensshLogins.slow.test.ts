import { execFileSync } from 'node:child_process'
import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, describe, expect, test } from 'vitest'
import { connectSsh } from '../../../src/hosts/login/ssh.ts'
import { one, opensshServers, why, withoutKey } from './opensshServers.ts'
import { noSshd, type Sshd } from './sshd.ts'

describe.skipIf(noSshd !== undefined)('keys of a real OpenSSH server and its users', () => {
  let sshd: Sshd
  const { sessions, server, open } = opensshServers()
  beforeAll(async () => {
    sshd = await server()
  })

  test('a wrong host key: both fingerprints, and nothing is sent', async () => {
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', join(sshd.folder, 'other')])
    const other = readFileSync(join(sshd.folder, 'other.pub'), 'utf8')
    const error = await why(open({ knownHosts: `[127.0.0.1]:${String(sshd.port)} ${other}` }))
    expect(error.reason).toBe('hostkey')
    for (const file of ['other.pub', 'host.pub']) {
      const print =
        execFileSync('ssh-keygen', ['-lf', join(sshd.folder, file)], { encoding: 'utf8' }).split(' ')[1] ??
        '?'
      expect(error.message).toContain(print)
    }
  })

  test('a refused key: which were tried, and what the server takes', async () => {
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', join(sshd.folder, 'stranger')])
    const error = await why(open({}, { identityFile: join(sshd.folder, 'stranger') }))
    expect(error.reason).toBe('auth')
    expect(error.message).toMatch(/tried .*stranger \(SHA256:[^)]+\); the server accepts publickey/)
  })

  test('a refused key before the right one costs neither the login nor its shell', async () => {
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', join(sshd.folder, 'earlier')])
    const privateKeys = ['earlier', 'client'].map(name => readFileSync(join(sshd.folder, name), 'utf8'))
    const connect = connectSsh({ ...sshd.options, privateKeys, agent: false })
    const session = await connect(withoutKey(sshd.host))
    sessions.push(session)
    expect(await one(session, 'echo in')).toBe('in\n')
    // A shell that nobody asked for is given up after 30 s, and then it works all the same.
  }, 15_000)

  test('keys of every kind, encrypted too, and through an agent', async () => {
    const kinds = [
      ['rsa', ['-t', 'rsa', '-b', '3072'], ''],
      ['ecdsa', ['-t', 'ecdsa'], ''],
      ['locked', ['-t', 'ed25519', '-a', '4'], 'open sesame'],
    ] as const
    for (const [name, args, passphrase] of kinds) {
      const file = join(sshd.folder, `key-${name}`)
      execFileSync('ssh-keygen', ['-q', ...args, '-N', passphrase, '-f', file])
      writeFileSync(join(sshd.folder, 'authorized_keys'), readFileSync(`${file}.pub`), { flag: 'a' })
      const session = await open({ passphrase: () => Promise.resolve(passphrase) }, { identityFile: file })
      expect(await one(session, 'echo in')).toBe('in\n')
      await session.close()
    }
    const agent = join(sshd.folder, 'agent')
    const pid = /SSH_AGENT_PID=(\d+)/.exec(
      execFileSync('ssh-agent', ['-s', '-a', agent], { encoding: 'utf8' }),
    )?.[1]
    try {
      const add = (name: string): void => {
        execFileSync('ssh-add', ['-q', join(sshd.folder, name)], {
          env: { ...process.env, SSH_AUTH_SOCK: agent },
        })
      }
      add('key-rsa')
      add('client')
      // The file is encrypted, but the agent holds its key: nobody is asked for anything.
      const file = join(sshd.folder, 'key-locked')
      const withFile = await open({ agent }, { identityFile: file }).catch((error: unknown) => error)
      expect(withFile).toMatchObject({
        reason: 'auth',
        message: expect.stringContaining('no passphrase was given') as string,
      })
      execFileSync('ssh-keygen', ['-q', '-p', '-P', 'open sesame', '-N', '', '-f', file])
      add('key-locked')
      execFileSync('ssh-keygen', ['-q', '-p', '-P', '', '-N', 'open sesame', '-f', file])
      expect(await one(await open({ agent }, { identityFile: file }), 'echo in')).toBe('in\n')
      expect(await one(await open({ agent }, { identityFile: `${file}.pub` }), 'echo in')).toBe('in\n')
      // Without its public half beside it, too, which stands in the file itself.
      rmSync(`${file}.pub`)
      expect(await one(await open({ agent }, { identityFile: file }), 'echo in')).toBe('in\n')
      const host = withoutKey(sshd.host)
      const session = await connectSsh({ ...sshd.options, agent, home: sshd.folder })(host)
      sessions.push(session)
      expect(await one(session, 'echo in')).toBe('in\n')

      // A server hangs up after some keys that it does not take: those of the files in question go first.
      execFileSync('ssh-add', ['-q', '-D'], { env: { ...process.env, SSH_AUTH_SOCK: agent } })
      for (const name of ['other-1', 'other-2', 'other-3']) {
        execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', join(sshd.folder, name)])
        add(name)
      }
      add('client')
      const home = join(sshd.folder, 'home')
      mkdirSync(join(home, '.ssh'), { recursive: true })
      copyFileSync(join(sshd.folder, 'client.pub'), join(home, '.ssh/id_ed25519.pub'))
      const few = await server(['MaxAuthTries 2', `AuthorizedKeysFile ${sshd.folder}/authorized_keys`])
      const among = await connectSsh({ ...few.options, agent, home })({ ...host, port: few.port })
      sessions.push(among)
      expect(await one(among, 'echo in')).toBe('in\n')
    } finally {
      process.kill(Number(pid))
    }
  })

  test('the host key on file decides which one the server shows', async () => {
    execFileSync('ssh-keygen', ['-q', '-t', 'rsa', '-N', '', '-f', join(sshd.folder, 'host-rsa')])
    const two = await server([`HostKey ${join(sshd.folder, 'host-rsa')}`])
    const [type, key] = readFileSync(join(sshd.folder, 'host-rsa.pub'), 'utf8').split(' ')
    const session = await open(
      { knownHosts: `[127.0.0.1]:${String(two.port)} ${type ?? ''} ${key ?? ''}` },
      {},
      two,
    )
    expect(await one(session, 'echo in')).toBe('in\n')

    // In whatever order ssh-keyscan wrote them, the host is known by the same key, or by the one that a plan saw.
    const lines = [two.knownHosts, `[127.0.0.1]:${String(two.port)} ${type ?? ''} ${key ?? ''}\n`]
    for (const knownHosts of [lines.join(''), lines.toReversed().join('')])
      expect(await (await open({ knownHosts }, {}, two)).hostKey?.()).toMatch(/^ssh-ed25519 /)
    const observed = (await session.hostKey?.()) ?? ''
    const pins = { [two.host.name]: observed }
    expect(await (await open({ knownHosts: lines.join(''), pins }, {}, two)).hostKey?.()).toBe(observed)
    const other = await why(open({ pins }, {}, two))
    expect(other.message).toContain('a key of another type, ssh-rsa')
  })
})
