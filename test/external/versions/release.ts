import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { must } from '../../lab/command.ts'
import { layout } from '../../lab/layout.ts'
import { ownMirror } from '../../lab/root.ts'

export const releases = ['bullseye', 'bookworm', 'trixie', 'sid'] as const
export type Release = (typeof releases)[number]

const packages = [
  ...['haproxy', 'nginx-light', 'libnginx-mod-stream', 'curl', 'ca-certificates', 'openssl'],
  ...['openssh-client', 'busybox-static', 'etcd-client', 'jq', 'procps', 'keepalived'],
  // What every machine has.
  ...[
    'base-files',
    'base-passwd',
    'coreutils',
    'dash',
    'findutils',
    'grep',
    'gzip',
    'mawk',
    'sed',
    'util-linux',
  ],
]

/** What installing them would do, as far as a program misses it. */
const finish = `for each in passwd group; do cp usr/share/base-passwd/$each.master etc/$each; done
echo haproxy:x:100:100::/nonexistent:/usr/sbin/nologin >>etc/passwd
echo haproxy:x:100: >>etc/group
mkdir -p etc/nginx/modules-enabled
ln -sf /usr/share/nginx/modules-available/mod-stream.conf etc/nginx/modules-enabled/50-mod-stream.conf`

/**
 * A folder with a Debian release's own programs, made once. They are only unpacked, which takes a third of the time: nothing in it is ever
 * started as a service.
 */
export async function rootOf(release: Release): Promise<string> {
  const cache = layout().cacheDirectory
  const path = join(cache, `release-${release}`)
  if (existsSync(path)) return path
  mkdirSync(cache, { recursive: true })
  rmSync(`${path}.new`, { recursive: true, force: true })
  await must([
    ...['mmdebstrap', '--quiet', '--mode=root', '--variant=extract', `--include=${packages.join(',')}`],
    '--hook-dir=/usr/share/mmdebstrap/hooks/merged-usr',
    '--aptopt=Acquire::Languages "none"',
    // A mirror may keep an older state of sid than its own date allows.
    '--aptopt=Acquire::Check-Valid-Until "false"',
    ...[release, `${path}.new`, ...(await ownMirror())],
  ])
  await must(['sh', '-ec', finish], { cwd: `${path}.new` })
  renameSync(`${path}.new`, path)
  return path
}

/** How a program of the release ended. */
export interface Ended {
  readonly code: number
  readonly stdout: string
  readonly stderr: string
}

export function inRoot(root: string, argv: readonly string[], input = ''): Ended {
  const inside = 'mount -t proc proc "$0/proc" && exec chroot "$0" "$@"'
  const { status, stdout, stderr } = spawnSync('unshare', ['--mount', 'sh', '-c', inside, root, ...argv], {
    input,
    encoding: 'utf8',
    timeout: 60_000,
    env: { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', LC_ALL: 'C' },
  })
  return { code: status ?? 137, stdout, stderr }
}
