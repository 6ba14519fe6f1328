import { execFileSync } from 'node:child_process'
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir, uptime, userInfo } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { createDemoClock } from '../../support/demoClock.ts'
import { whyMissing } from '../../support/programs.ts'
import type { RunOrigin } from '../../../src/workflow/runs/runFolder.ts'
import { captureIo } from '../cli/captureIo.ts'
import { typed } from '../cli/readLine.ts'
import { noSshd, type Sshd, startSshd } from '../../unit/hosts/sshd.ts'
import { unpackReleases } from './versions.ts'
import { listStore } from '../../support/folders.ts'
import { withoutKnownRisk } from './risks.ts'

/**
 * Runs that a released version began, and whose controller was killed, are finished by this one over a real sshd. For that host, /var/lib,
 * /var/tmp and /var/log are folders in a temporary one, with what the released version had left there.
 */
const why =
  noSshd ??
  (process.platform === 'linux' && userInfo().uid === 0
    ? undefined
    : 'its hosts need namespaces: Linux and root')
if (why !== undefined) process.stdout.write(`interrupted runs of released versions are not resumed: ${why}\n`)

const folders: string[] = []
const servers: Sshd[] = []
afterAll(() => {
  for (const server of servers) server.stop()
  for (const folder of folders) rmSync(folder, { recursive: true, force: true })
})

/** A command for startSshd. @param first a script that the host runs before its sshd starts */
const isolated = (root: string, first: string): readonly string[] => [
  ...['unshare', '--mount', 'sh', '-c'],
  `for dir in lib tmp log; do mount --bind "$0/$dir" /var/$dir || exit; done
  mount -t tmpfs tmpfs /run && mkdir /run/sshd || exit
  ${first}
  exec "$@"`,
  root,
]

/** The long command and its supervisor, who go on without the controller, until the next one has taken the host and a little longer. */
const atWork = (job: string): string => `
  cd '/var/lib/runbook/jobs/${job}' && read -r boot </proc/sys/kernel/random/boot_id
  (
    read -r pid rest </proc/self/stat
    set -- $rest
    echo "$pid \${21} $boot" >sup && cp sup pid
    tries=0
    until [ -e /var/lib/runbook/lease/2.is ] || [ $((tries += 1)) -gt 600 ]; do sleep 0.1; done
    sleep 1; echo long >>/var/tmp/site/lines; touch /var/tmp/site/long; : >rc.0
  ) >/dev/null 2>&1 &
  cd /`

/** More than any system gives: the controller that was killed had a number that another process may have by now. */
const NOBODY = 99_999_999

/** Takes the host for one that was not restarted since: it knows by its boot what it was at, and when it last heard of its controller. */
function stayUp(folder: string): void {
  const beat = join(folder, 'lease/1.beat')
  const [, was = ''] = readFileSync(beat, 'utf8').trim().split(' ')
  const boot = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()
  for (const file of readdirSync(folder, { recursive: true, withFileTypes: true })) {
    const path = join(file.parentPath, file.name)
    if (file.isFile() && !file.name.endsWith('.kept'))
      writeFileSync(
        path,
        readFileSync(path, 'utf8')
          .replaceAll(was, boot)
          .replace(/pid:\[\d+\]/, readlinkSync('/proc/self/ns/pid'))
          .replace(/"pid":\d+/, `"pid":${NOBODY}`),
      )
  }
  writeFileSync(beat, `${Math.floor(uptime())} ${boot}\n`)
}

/** Moves the last run below `root` there, and serves its host. @param first as for `isolated` */
async function serveHost(root: string, first: string, originChanges: Partial<RunOrigin> = {}) {
  const run = readdirSync(join(root, '.runbook/runs')).sort().at(-1) ?? ''
  const path = join(root, '.runbook/runs', run, 'run.json')
  const origin = JSON.parse(readFileSync(path, 'utf8')) as RunOrigin
  writeFileSync(path, JSON.stringify({ ...origin, playbook: join(root, 'site.yml'), ...originChanges }))
  const sshd = await startSshd([], {}, isolated(root, first))
  servers.push(sshd)
  const captured = captureIo(root, {
    // Eight times as fast: the controller waits 10 s for what may still come about by itself.
    clock: createDemoClock(Date.now(), 8),
    redirect: {
      at: host => ({
        ...host,
        address: '127.0.0.1',
        port: sshd.port,
        identityFile: join(sshd.folder, 'client'),
      }),
      options: { knownHosts: sshd.knownHosts },
    },
  })
  return { run, output: captured }
}

interface Case {
  readonly name: string
  readonly at: 'in-window' | 'after-window'
  /** Steps that had come to their end. */
  readonly ended: readonly string[]
  /** The host was not restarted since. */
  readonly isUp?: true
  readonly isAtWork?: true
  /** Takes the run for one that an older minor version began. */
  readonly isOlder?: true
}
const short = ['1', '2', '3', '4', '5', '6']
const cases: readonly Case[] = [
  { name: 'among short steps', at: 'in-window', ended: short.slice(0, 3), isUp: true },
  { name: 'in a long step that ended with its host', at: 'after-window', ended: short },
  {
    name: 'in a long step that is still at work',
    at: 'after-window',
    ended: short,
    isUp: true,
    isAtWork: true,
  },
  {
    name: 'by a version before the first release',
    at: 'after-window',
    ended: [...short, 'long'],
    isOlder: true,
  },
]

const releases = unpackReleases()
const releasesWith = (run: string) =>
  releases.filter(([, released]) => existsSync(join(released, 'interrupted', run)))

describe.skipIf(why !== undefined).each(releasesWith('in-window'))('a run of %s', (_, released) => {
  it.concurrent.each(cases)(
    'that was interrupted $name is finished, with each effect once',
    async ({ at, ended, isUp, isAtWork, isOlder }) => {
      const root = mkdtempSync(join(tmpdir(), 'runbook-released-'))
      folders.push(root)
      cpSync(join(released, 'interrupted', at), root, { recursive: true })
      const site = join(root, 'tmp/site')
      for (const folder of ['lib', 'log', 'tmp/site']) mkdirSync(join(root, folder), { recursive: true })
      execFileSync('tar', ['-xzf', join(root, 'host-folder.tar.gz'), '-C', join(root, 'lib')])
      if (isUp) stayUp(join(root, 'lib/runbook'))
      for (const one of ended) writeFileSync(join(site, one), '')
      writeFileSync(join(site, 'lines'), ended.map(one => `${one}\n`).join(''))
      if (at === 'after-window') writeFileSync(join(site, 'settings'), 'kept\n')

      const jobs = readdirSync(join(root, 'lib/runbook/jobs'))
      const long = jobs.find(job => job.includes('long')) ?? ''
      const { run, output } = await serveHost(
        root,
        isAtWork ? atWork(long) : '',
        isOlder && { tool: '0.0.9' },
      )
      const resume = (...flags: readonly string[]): Promise<number> =>
        typed(['resume', run, '--output', 'plain', ...flags], output.io)
      let isRefused = false
      const code = await resume().catch((error: unknown) => {
        // No test shows what steps meant before the first release, so it makes a new plan of what is left.
        expect(error).toMatchObject({ exit: 'stale' })
        isRefused = true
        return resume('--replan', '--yes')
      })
      expect(code, output.out + output.err).toBe(0)
      expect(isRefused).toBe(isOlder === true)
      expect(readFileSync(join(site, 'lines'), 'utf8').trim().split('\n')).toEqual([...short, 'long', 'last'])
      expect(readFileSync(join(site, 'settings'), 'utf8')).toBe('kept\n')
    },
    120_000,
  )
})

it.skipIf(why !== undefined).each(releasesWith('owed'))(
  'a restart that a run of %s still owed is done, once',
  async (_, released) => {
    const root = mkdtempSync(join(tmpdir(), 'runbook-released-'))
    folders.push(root)
    cpSync(join(released, 'interrupted/owed'), root, { recursive: true })
    for (const folder of ['lib', 'log', 'tmp']) mkdirSync(join(root, folder))
    execFileSync('tar', ['-xzf', join(root, 'host-folder.tar.gz'), '-C', join(root, 'lib')])
    writeFileSync(join(root, 'tmp/long'), 'done\n')
    const ownEtc = `mkdir /run/upper /run/work && echo port=8080 >/run/upper/app.conf &&
    mount -t overlay -o lowerdir=/etc,upperdir=/run/upper,workdir=/run/work overlay /etc || exit`
    const { run, output } = await serveHost(root, ownEtc)
    expect(await typed(['resume', run, '--output', 'plain'], output.io), output.out + output.err).toBe(0)
    expect(readFileSync(join(root, 'tmp/restarts'), 'utf8')).toBe('restarted\n')
    expect(existsSync(join(root, 'lib/runbook/owed/owed/restart@a/settings'))).toBe(false)
  },
  120_000,
)

it.skipIf(why !== undefined).each(releasesWith('cleanup'))(
  'a rescue in which a run of %s was interrupted is finished, and then its group begins again',
  async (_, released) => {
    const root = mkdtempSync(join(tmpdir(), 'runbook-released-'))
    folders.push(root)
    cpSync(join(released, 'interrupted/cleanup'), root, { recursive: true })
    const site = join(root, 'tmp/site')
    for (const folder of ['lib', 'log', 'tmp/site']) mkdirSync(join(root, folder), { recursive: true })
    execFileSync('tar', ['-xzf', join(root, 'host-folder.tar.gz'), '-C', join(root, 'lib')])
    writeFileSync(join(site, 'closed'), '')
    writeFileSync(join(site, 'lines'), 'close\n')
    const { run, output } = await serveHost(root, '')
    const resume = (): Promise<number> => typed(['resume', run, '--output', 'plain'], output.io)
    const readLines = (): string => readFileSync(join(site, 'lines'), 'utf8').trim().replaceAll('\n', ' ')
    expect(await resume(), output.out + output.err).toBe(15)
    expect(readLines()).toBe('close back open')
    writeFileSync(join(site, 'allowed'), '')
    expect(await resume(), output.out + output.err).toBe(0)
    expect(readLines()).toBe('close back open close switch open')
  },
  120_000,
)

it
  .skipIf(why !== undefined)
  .each(releases.filter(([, released]) => existsSync(join(released, 'notes/undo'))))(
  'a run of %s is rolled back by the notes on its host, whose freeze still holds',
  async (_, released) => {
    const root = mkdtempSync(join(tmpdir(), 'runbook-released-'))
    folders.push(root)
    cpSync(join(released, 'notes/undo'), root, { recursive: true })
    for (const folder of ['lib', 'log', 'tmp']) mkdirSync(join(root, folder))
    execFileSync('tar', ['-xzf', join(root, 'host-folder.tar.gz'), '-C', join(root, 'lib')])
    execFileSync('tar', ['-xzf', join(root, 'host-files.tar.gz'), '-C', root])
    // A freeze of an earlier boot counts as old as this machine's uptime, which may be past its end.
    const boot = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8')
    writeFileSync(join(root, 'lib/runbook/lease/2.beat'), `${Math.floor(uptime())} ${boot}`)
    const ownFiles = `mkdir /run/upper /run/work && mount --bind "$0/srv" /srv &&
    mount -t overlay -o lowerdir=/etc,upperdir=/run/upper,workdir=/run/work overlay /etc && groupadd released || exit`
    const { run, output } = await serveHost(root, ownFiles)
    const rollBack = (...flags: readonly string[]): Promise<number> =>
      typed(['rollback', run, '--yes', '--output', 'plain', ...flags], output.io)
    await expect(rollBack()).rejects.toThrow(/frozen by root@(vm|ops).*(audit|release)/)
    expect(await rollBack('--despite-freeze', 'test'), output.out + output.err).toBe(0)
    expect(readFileSync(join(root, 'srv/app/conf'), 'utf8')).toBe('a=1\nswap on\n')
  },
  120_000,
)

/** Stands in for systemd, with one unit that is active while a file exists. */
const SYSTEMCTL = `#!/bin/sh
state=inactive; [ ! -e /srv/app/db.up ] || state=active
case $1 in
  start) : >/srv/app/db.up ;;
  stop) rm -f /srv/app/db.up ;;
  is-active) [ "$2" = --quiet ] || echo $state; [ $state = active ] ;;
  show) if [ "$2" = --value ]; then echo loaded; else printf 'LoadState=loaded\\nActiveState=%s\\n' $state; fi ;;
esac
`

/** Serves the host of the declared service `db`, with the files that it had in `hostFolder`. Returns a function that runs commands. */
async function serveDatabase(released: string, folder: string, hostFolder = 'backups-restic') {
  const root = mkdtempSync(join(tmpdir(), 'runbook-released-'))
  folders.push(root)
  cpSync(join(released, folder), root, { recursive: true })
  const source = join(released, hostFolder)
  for (const name of ['lib', 'log', 'tmp', 'sbin']) mkdirSync(join(root, name))
  execFileSync('tar', ['-xzf', join(source, 'host-folder.tar.gz'), '-C', join(root, 'lib')])
  execFileSync('tar', ['-xzf', join(source, 'host-files.tar.gz'), '-C', root])
  if (existsSync(join(source, 'repository')))
    cpSync(join(source, 'repository'), join(root, 'srv/ops/backups-restic/repository'), { recursive: true })
  writeFileSync(join(root, 'sbin/systemctl'), SYSTEMCTL, { mode: 0o755 })
  if (existsSync(join(root, 'backup.agekey'))) chmodSync(join(root, 'backup.agekey'), 0o600)
  const { output } = await serveHost(
    root,
    'mount --bind "$0/srv" /srv && mount --bind "$0/sbin" /usr/local/sbin || exit',
  )
  const io = { ...output.io, env: { RESTIC_PASSWORD: 'throw-away' } }
  const run = async (line: string): Promise<void> => {
    const code = await typed(line.split(' '), io)
    expect(withoutKnownRisk(code, output.err), output.out + output.err).toBe(0)
  }
  return { root, run, readRows: () => readFileSync(join(root, 'srv/app/db/rows'), 'utf8') }
}

it
  .skipIf((why ?? whyMissing('restic')) !== undefined)
  .each(releases.filter(([, released]) => existsSync(join(released, 'backups-restic'))))(
  'a service is restored from the real restic repository of %s',
  async (version, released) => {
    const { root, run, readRows } = await serveDatabase(released, 'backups-restic')
    const [first = ''] = listStore(join(root, 'backups')).sort()
    // Later versions keep the sets' own files in the repository too, so they are restored without the store.
    if (version !== '86ba71fe') {
      rmSync(join(root, 'backups'), { recursive: true })
      await run('backup fetch site.yml --yes')
    }
    await run('backup verify site.yml --backup second')
    await run(`restore site.yml --service db --backup ${first} --yes-name site`)
    expect(readRows()).toBe('tea\nmilk\n')
  },
  120_000,
)

it
  .skipIf(why !== undefined)
  .each(releases.filter(([, released]) => existsSync(join(released, 'backups-encrypted'))))(
  'a service is restored from the encrypted backup set of %s',
  async (_, released) => {
    const { root, run, readRows } = await serveDatabase(released, 'backups-encrypted')
    writeFileSync(join(root, 'srv/app/db/rows'), 'newer than the set\n')
    await run('restore site.yml --service db --backup first --yes-name site')
    expect(readRows()).toBe('tea\nmilk\n')
  },
  120_000,
)

/** Copies a run's folder, with its host's own folder and the host's files in /var/tmp. */
function copyWithHostFiles(source: string): string {
  const root = mkdtempSync(join(tmpdir(), 'runbook-released-'))
  folders.push(root)
  cpSync(source, root, { recursive: true })
  for (const folder of ['lib', 'log']) mkdirSync(join(root, folder))
  execFileSync('tar', ['-xzf', join(root, 'host-folder.tar.gz'), '-C', join(root, 'lib')])
  execFileSync('tar', ['-xzf', join(root, 'host-files.tar.gz'), '--strip-components=1', '-C', root])
  return root
}

async function resumeLastRun(root: string): Promise<void> {
  const { run, output } = await serveHost(root, '')
  expect(await typed(['resume', run, '--output', 'plain'], output.io), output.out + output.err).toBe(0)
}

describe.skipIf(why !== undefined).each([
  ['registered', 'its registered outputs and its answer', 'read\nlong\n0/16B3748 a throw-away\n'],
  ['procedure', 'its start time', 'begin 20270108-163820\nlong\nend 20270108-163820 0/16B3748\n'],
  ['edited', "its first run's values", 'begin 20270108-163927\nlong\nend 20270108-163927 0/16B3748\n'],
])('the run in interrupted/%s goes on with %s', (name, _, lines) => {
  it.each(releasesWith(name))('as %s left it', async (_version, released) => {
    const root = copyWithHostFiles(join(released, 'interrupted', name))
    await resumeLastRun(root)
    expect(readFileSync(join(root, 'tmp/site/lines'), 'utf8')).toBe(lines)
  })
})

it.skipIf(why !== undefined).each(releases.filter(([, released]) => existsSync(join(released, 'ci'))))(
  'a failed run that `ci apply` of %s began is finished',
  async (_, released) => {
    const root = copyWithHostFiles(join(released, 'ci'))
    const checkOut = 'git clone -q repository.bundle job && git -C job show 34f32368:site.yml >site.yml'
    execFileSync('sh', ['-c', checkOut], { cwd: root, stdio: 'pipe' })
    writeFileSync(join(root, 'tmp/site/allowed'), '')
    await resumeLastRun(root)
    expect(readdirSync(join(root, 'tmp/site')).sort()).toEqual(['allowed', 'settings', 'switched'])
  },
)

it
  .skipIf(why !== undefined)
  .each(releases.filter(([, released]) => existsSync(join(released, 'backups-in-use'))))(
  'a restore of %s that was killed is finished, and its backup is no longer in use',
  async (_, released) => {
    const { root, run, readRows } = await serveDatabase(released, 'backups-in-use', 'backups-in-use')
    // The note has expired since it was written.
    const note = join(root, 'backups/first/in-use.json')
    writeFileSync(
      note,
      readFileSync(note, 'utf8').replace(/"untilMs":\d+/, `"untilMs":${Date.now() + 86_400_000}`),
    )
    await run('resume')
    expect(readRows()).toBe('tea\nmilk\n')
    expect(JSON.parse(readFileSync(note, 'utf8'))).toMatchObject({ readers: [] })
  },
)
