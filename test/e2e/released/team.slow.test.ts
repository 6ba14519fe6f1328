import { execFileSync, spawn } from 'node:child_process'
import { existsSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { expect, it, onTestFinished } from 'vitest'
import { shipped } from '../../support/shipped.ts'
import { noServer, testServer } from '../team/server.ts'
import { unpackReleases } from './versions.ts'

if (noServer !== undefined)
  process.stdout.write(`databases of released versions are not opened: ${noServer}\n`)

const releases = unpackReleases()
const releasesWith = (path: string) => releases.filter(([, released]) => existsSync(join(released, path)))

const listChanges = (dump: string): readonly string[] =>
  [...dump.matchAll(/^(\S+)\t[A-Z]+\tchange\t/gm)].map(([, id = '']) => id)

/** Loads a dump into a new server. Returns the dump's text, and the environment and a function to run `runbook team` on it. */
async function loadDatabase(path: string, cwd: string) {
  const dump = gunzipSync(readFileSync(path)).toString()
  const server = await testServer()
  onTestFinished(() => server.end())
  // A dump may name the owner of its tables.
  execFileSync('psql', [
    server.url.replace(/runbook$/, 'postgres'),
    '--command=CREATE DATABASE runbook',
    '--command=CREATE ROLE postgres',
  ])
  execFileSync('psql', ['--quiet', '--set=ON_ERROR_STOP=1', server.url], { input: dump })
  const env = { ...process.env, RUNBOOK_TEAM_DATABASE: server.url }
  const team = (...words: readonly string[]): string =>
    execFileSync(process.execPath, [shipped, 'team', ...words], { cwd, env, encoding: 'utf8', stdio: 'pipe' })
  return { dump, env, team }
}

it.skipIf(noServer !== undefined).each(releasesWith('team/database.sql.gz'))(
  'every change in the team database of %s is listed',
  async (_, released) => {
    const { dump, team } = await loadDatabase(join(released, 'team/database.sql.gz'), released)
    const changes = listChanges(dump)
    const list = team('list')
    expect(changes.length).toBeGreaterThan(0)
    expect(changes.filter(id => !list.includes(id))).toEqual([])
  },
  120_000,
)

it.skipIf(noServer !== undefined).each(releasesWith('team/database-waiting.sql.gz'))(
  'a worker takes over the change that waits in the team database of %s',
  async (version, released) => {
    const cwd = join(released, 'team/folder')
    // The playbook's host does not exist here, so the schedules must not find the playbook.
    rmSync(join(cwd, 'site.yml'))
    const commit =
      'git init -q . && git add . && git -c user.name=t -c user.email=t@example.com commit -qm rules'
    execFileSync('sh', ['-c', commit], { cwd })
    const { dump, env, team } = await loadDatabase(join(released, 'team/database-waiting.sql.gz'), cwd)
    const [, id = ''] = /^(\S+)\tPENDING\tchange\t/m.exec(dump) ?? []
    const read = (): unknown => JSON.parse(team('show', id, '--json'))
    expect(read()).toMatchObject({ stage: 'to approve' })
    const isOfSettings = ['18ebe913', '5ce17c4f'].includes(version)
    expect(team('show', id)).toContain(isOfSettings ? '/var/tmp/settings' : '/srv/app/conf')
    const worker = spawn(process.execPath, [shipped, 'team', 'start'], { cwd, env, stdio: 'ignore' })
    onTestFinished(() => void worker.kill('SIGKILL'))
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', 'key'], { cwd })
    // The key is not bob's: the worker counts again by the stored plan, and goes on waiting.
    const { counts } = read() as { readonly counts: number }
    team('approve', id, '--as', 'bob', '--key', 'key')
    const patience = { interval: 2000, timeout: 90_000 }
    await expect.poll(read, patience).toMatchObject({ stage: 'to approve', counts: counts + 1 })
    const list = team('list')
    expect(list).toMatch(
      { '18ebe913': /^drift /m, '5ce17c4f': /^health /m }[version] ?? /^drift [^]*^monthly /m,
    )
    expect(listChanges(dump).filter(change => !list.includes(change))).toEqual([])
  },
  180_000,
)
