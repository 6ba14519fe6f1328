import { execFileSync, spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll } from 'vitest'
import { stringify } from 'yaml'
import { noSshd, type Sshd, startSshd } from '../../unit/hosts/sshd.ts'

/** The server has a copy of /etc, and its own /home and folders of runbook. They lie in $0. */
const APART = `mkdir -p /var/lib/runbook /var/log/runbook
for at in /var/lib/runbook /var/log/runbook /home /etc; do mkdir -p $0$at && mount --bind $0$at $at || exit; done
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
    writeFileSync(at('known'), server.knownHosts)
  }, 60_000)
  afterAll(() => {
    server.stop()
    rmSync(folder, { recursive: true, force: true })
  })
  /** Writes NAME.yml, and returns that file's name. */
  function writePlaybook(steps: readonly object[], name = 'site'): string {
    const h1 = { address: '127.0.0.1', port: server.port, identityFile: server.host.identityFile }
    const ssh = { user: 'root', knownHosts: [at('known')] }
    const named = steps.map((step, i) => ({ name: `Step ${i + 1}`, ...step }))
    writeFileSync(at(`${name}.yml`), stringify({ runbook: 1, name, ssh, hosts: { h1 }, steps: named }))
    return `${name}.yml`
  }
  return { folder, at, writePlaybook }
}
