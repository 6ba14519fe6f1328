import { spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { apply } from '../../../src/cli/commands/apply.ts'
import { resume } from '../../../src/cli/commands/resume.ts'
import { sha256Hex } from '../../../src/plan/canonical.ts'
import { whyMissing } from '../../support/programs.ts'
import { noSshd, type Sshd, startSshd } from '../../unit/hosts/sshd.ts'
import { captureIo } from './captureIo.ts'

/** Each server has the folder $0 as its /mnt, a disk of 1 MB in /mnt/small, and a user `copier` who may use sudo. */
const APART = `for at in /var/lib/runbook /var/log/runbook /etc/sudoers.d $0/small; do mkdir -p $at && mount -t tmpfs -o mode=755,size=1m tmpfs $at; done
mount -o remount,size=50m /var/lib/runbook
echo 'copier ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/copier
{ cat /etc/passwd; echo 'copier:*:61234:61234::/:/bin/sh'; } >$0.passwd
mount --bind $0.passwd /etc/passwd && mount --rbind $0 /mnt && exec "$@"`
const tried = spawnSync('unshare', ['--mount', 'mount', '-t', 'tmpfs', 'tmpfs', '/mnt'])
const cannot = noSshd ?? whyMissing('sudo') ?? (tried.status === 0 ? undefined : 'root is needed')

describe.skipIf(cannot !== undefined)(
  'copy and fetch over OpenSSH, through sudo',
  { timeout: 60_000 },
  () => {
    const folder = fs.mkdtempSync(join(tmpdir(), 'runbook-copy-'))
    const at = (path: string): string => join(folder, path)
    const digestOf = (path: string): string => sha256Hex(fs.readFileSync(at(path)))
    const partOf = (path: string): string => `b/.runbook-copy-${sha256Hex(path).slice(0, 16)}`
    const content = randomBytes(3_000_001)
    const servers: Sshd[] = []
    const running = { output: 'plain', parallel: 10, runsDir: 'runs' } as const
    let head = `runbook: 1\nname: copy\nssh: { user: copier, sudo: nopasswd, knownHosts: [${at('known')}] }\nhosts:\n`

    beforeAll(async () => {
      for (const name of ['a', 'b']) {
        const server = await startSshd([], {}, ['unshare', '--mount', 'sh', '-c', APART, at(name)])
        servers.push(server)
        for (const path of [server.folder, join(server.folder, 'authorized_keys')]) fs.chmodSync(path, 0o755)
        fs.appendFileSync(at('known'), server.knownHosts)
        head += `  ${name}: { address: 127.0.0.1, port: ${server.port}, identityFile: ${server.host.identityFile} }\n`
      }
      fs.writeFileSync(at('a/dump'), content, { mode: 0o600 })
    })
    afterAll(() => {
      for (const server of servers) server.stop()
      fs.rmSync(folder, { recursive: true, force: true })
    })

    /** Returns the exit code, and what was printed and journaled. */
    async function run(step: string, dryRun = false) {
      fs.rmSync(at('runs'), { recursive: true, force: true })
      fs.writeFileSync(at('copy.yml'), `${head}steps:\n  - { name: Move, ${step} }\n`)
      const captured = captureIo(folder)
      const code = await apply({ ...running, file: 'copy.yml', yes: true, dryRun }, captured.io)
      const journal = spawnSync('sh', ['-c', 'cat runs/*/journal*'], { cwd: folder, encoding: 'utf8' }).stdout
      return { code, text: (captured.out + captured.err).replaceAll(/\s+/g, ' '), journal }
    }
    const copy = (source: string, path: string, more = '') =>
      run(`hosts: b, copy: { from: a, source: "${source}", path: "${path}"${more} }`)
    const FETCH = 'hosts: a, fetch: { source: /mnt/dump }'

    it('copies privately, and sends nothing the second time', async () => {
      expect(await copy('/mnt/dump', "/mnt/new/it's $a")).toMatchObject({ code: 0 })
      expect(digestOf("b/new/it's $a")).toBe(digestOf('a/dump'))
      expect(fs.statSync(at("b/new/it's $a"))).toMatchObject({ mode: 0o100600, uid: 0 })
      const again = await copy('/mnt/dump', "/mnt/new/it's $a", ", owner: copier, mode: '0640'")
      expect(again.journal).toContain('b already has this content')
      expect(fs.statSync(at("b/new/it's $a"))).toMatchObject({ mode: 0o100640, uid: 61234 })
      expect(fs.readdirSync(at('b/new'))).toEqual(["it's $a"])
    })

    it.each([
      ['continues', content.subarray(0, 1_000_000), true],
      ['discards', randomBytes(1_000_000), false],
    ])('%s what an interrupted copy has left', async (name, left, isContinued) => {
      fs.writeFileSync(at(partOf(`/mnt/${name}`)), left)
      const { journal } = await copy('/mnt/dump', `/mnt/${name}`)
      expect(journal.includes('resuming the copy')).toBe(isContinued)
      expect(digestOf(`b/${name}`)).toBe(digestOf('a/dump'))
    })

    it('names a missing source, and is resumed once an empty file is there', async () => {
      const { code, text } = await copy('/mnt/late', '/mnt/late')
      expect(text).toContain('/mnt/late on a cannot be used for the copy: No such file or directory')
      expect(code).toBe(15)
      fs.writeFileSync(at('a/late'), '')
      expect(await resume(running, captureIo(folder).io)).toBe(0)
      expect(fs.readFileSync(at('b/late'), 'utf8')).toBe('')
    })

    it.each([
      ['/mnt/small', '/mnt/x', '/mnt/small on a cannot be used for the copy: it is a folder'],
      ['/mnt/dump', '/mnt/small', '/mnt/small on b cannot be used for the copy: it is a folder'],
      ['/proc/version', '/mnt/x', 'it does not tell its size'],
      ['/mnt/dump', '/proc/x/y', 'could not be written into /proc/x on b: mkdir'],
      ['/mnt/dump', '/mnt/small/x', 'No space left on device'],
    ])('fails clearly from %s to %s', async (source, path, message) => {
      const { code, text } = await copy(source, path)
      expect(text).toContain(message)
      expect(code).toBe(15)
    })

    it('fetches privately, but not in a dry run, and not through a link', async () => {
      await run(FETCH, true)
      expect(fs.existsSync(at('.runbook/downloads'))).toBe(false)
      expect(await run(FETCH)).toMatchObject({ code: 0 })
      expect(digestOf('.runbook/downloads/a/mnt/dump')).toBe(digestOf('a/dump'))
      expect(fs.statSync(at('.runbook/downloads/a/mnt/dump')).mode).toBe(0o100600)
      fs.mkdirSync(at('outside'))
      for (const link of ['downloads/a/mnt/dump', 'downloads/a', 'downloads']) {
        fs.rmSync(at(`.runbook/${link}`), { recursive: true })
        fs.symlinkSync(at('outside'), at(`.runbook/${link}`))
        expect((await run(FETCH)).text).toContain(`${link} is a symbolic link`)
      }
      expect(fs.readdirSync(at('outside'))).toEqual([])
    })
  },
)
