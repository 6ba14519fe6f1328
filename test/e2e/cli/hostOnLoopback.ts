import { execFileSync, spawnSync } from 'node:child_process'
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll } from 'vitest'
import { stringify } from 'yaml'
import { noSshd, type Sshd, startSshd } from '../../unit/hosts/sshd.ts'

/** The server has a copy of /etc, and its own /home, /var/log and /var/lib/runbook. They lie in $0. */
const APART = `mkdir -p /var/lib/runbook
for at in /var/lib/runbook /var/log /home /etc; do mkdir -p $0$at && mount --bind $0$at $at || exit; done
exec "$@"`

const canMount = spawnSync('unshare', ['--mount', 'mount', '-t', 'tmpfs', 'tmpfs', '/mnt']).status === 0
export const noHostOnLoopback = noSshd ?? (canMount ? undefined : 'root is needed')

/** Starts a real host for the tests of a `describe` block. Its /etc and /home are below `folder`. */
export function useHostOnLoopback() {
  const folder = mkdtempSync(join(tmpdir(), 'runbook-host-'))
  const at = (path: string): string => join(folder, path)
  let server: Sshd
  beforeAll(async () => {
    execFileSync('cp', ['-a', '/etc', folder])
    server = await startSshd([], {}, ['unshare', '--mount', 'sh', '-c', APART, folder])
    for (const path of [server.folder, join(server.folder, 'authorized_keys')]) chmodSync(path, 0o755)
    writeFileSync(at('known'), server.knownHosts)
  }, 60_000)
  afterAll(() => {
    server.stop()
    rmSync(folder, { recursive: true, force: true })
  })
  /** Writes NAME.yml, and returns that file's name. */
  function writePlaybook(steps: readonly object[], name = 'site', login: object = { user: 'root' }): string {
    const h1 = { address: '127.0.0.1', port: server.port, identityFile: server.host.identityFile }
    const ssh = { ...login, knownHosts: [at('known')] }
    const named = steps.map((step, i) => ({ name: `Step ${i + 1}`, ...step }))
    writeFileSync(at(`${name}.yml`), stringify({ runbook: 1, name, ssh, hosts: { h1 }, steps: named }))
    return `${name}.yml`
  }
  const readLoginKey = (): string => readFileSync(`${server.host.identityFile}.pub`, 'utf8').trim()
  return { folder, at, writePlaybook, readLoginKey }
}
