import { existsSync, readFileSync } from 'node:fs'
import { cpus, loadavg, release, totalmem } from 'node:os'
import { join } from 'node:path'
import { command } from '../test/lab/command.ts'

const root = join(import.meta.dirname, '..')

export async function describeMachine(): Promise<readonly string[]> {
  const outputOf = async (argv: readonly string[]): Promise<string> => {
    try {
      const { out, err } = await command(argv)
      return `${out}${err}`.trim().split('\n')[0] ?? ''
    } catch {
      return ''
    }
  }
  const [cpu] = cpus()
  const commit = await outputOf(['git', '-C', root, 'rev-parse', '--short=12', 'HEAD'])
  const changed = await outputOf(['git', '-C', root, 'status', '--porcelain', '--', 'src', 'bench'])
  const system = existsSync('/etc/os-release')
    ? (/^PRETTY_NAME="(.*)"$/m.exec(readFileSync('/etc/os-release', 'utf8'))?.[1] ?? '')
    : ''
  return [
    `${cpus().length} processors (${cpu?.model ?? 'unknown'}), ${Math.round(totalmem() / 2 ** 30)} GiB`,
    `${system}, kernel ${release()}, load ${loadavg()[0]?.toFixed(1) ?? '?'} at the start`,
    `Node ${process.version}, ${await outputOf(['ssh', '-V'])}`,
    `runbook at ${commit}${changed === '' ? '' : ' with changes not committed'}`,
    ...(process.env['NODE_EXTRA_CA_CERTS'] === undefined
      ? []
      : ["without this machine's NODE_EXTRA_CA_CERTS, which each start of Node would read first"]),
  ]
}

/** The version of a competing tool, or the reason why the tool cannot be measured. */
export interface Peer {
  readonly version: string
  readonly missing?: string
}

const packages = ['ansible-core', 'ansible-mitogen'] as const

/** Installs Ansible and Mitogen from Debian's packages if they are missing. */
export async function installPeerTools(say: (text: string) => void): Promise<ReadonlyMap<string, Peer>> {
  const installedVersion = async (name: string): Promise<string | undefined> => {
    const { code, out } = await command(['dpkg-query', '-W', '-f', '${Status} ${Version}', name]).catch(
      () => ({
        code: 1,
        out: '',
      }),
    )
    const [, version] = /^install ok installed (\S+)/.exec(out) ?? []
    return code === 0 ? version : undefined
  }
  const wanted: string[] = []
  for (const name of packages) if ((await installedVersion(name)) === undefined) wanted.push(name)
  if (wanted.length > 0) {
    say(`installing ${wanted.join(' ')} with apt-get`)
    const install = `apt-get update -q && DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends ${wanted.join(' ')}`
    await command(['sh', '-c', install]).catch(() => undefined)
  }
  const found = new Map<string, Peer>()
  for (const name of packages) {
    const version = await installedVersion(name)
    found.set(
      name,
      version === undefined
        ? { version: '', missing: `${name} is not installed, and apt-get could not install it` }
        : { version },
    )
  }
  return found
}
