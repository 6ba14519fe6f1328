import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, renameSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { downloadFromDebian } from './archive.ts'
import { must } from './command.ts'
import type { Layout, RpmManager } from './layout.ts'
import { forgetOthers, removeTree } from './root.ts'

const scripts = ['rpmRoot.sh', 'mount.nfs'].map(name => join(import.meta.dirname, 'host', name))

const packages = [
  ...[
    'dnf',
    'python3-dateutil',
    'python3-dbus',
    'zypper',
    'rpm',
    'createrepo-c',
    'gpg',
    'gpg-agent',
    'firewalld',
    'nftables',
  ],
  ...['chrony', 'tzdata', 'keepalived', 'logrotate', 'prometheus-node-exporter'],
]

/** Returns the root file system of hosts with dnf or zypper, made once from that of Debian 12 by host/rpmRoot.sh. */
export async function rpmRootFileSystem(
  of: Layout,
  debianRoot: string,
  say: (text: string) => void,
): Promise<string> {
  const recipe = [debianRoot, ...packages, ...scripts.map(path => readFileSync(path, 'utf8'))].join('\n')
  const path = join(
    of.cacheDirectory,
    `root-rpm-${createHash('sha256').update(recipe).digest('hex').slice(0, 12)}`,
  )
  if (existsSync(path)) return path
  say('making the root file system of hosts with dnf and zypper')
  const making = `${path}.new`
  await removeTree(making)
  await must(['cp', '-a', debianRoot, making])
  const debs = join(making, 'debs')
  mkdirSync(debs)
  await must(['sh', '-ec', downloadFromDebian(debianRoot, packages)], { cwd: debs })
  // Debian does not install dnf's plugins beside zypper, since both have a program needs-restarting.
  await must(['sh', '-ec', 'apt-get download -q dnf-plugins-core; mv dnf-plugins-core_*.deb plugins'], {
    cwd: debs,
  })
  await must(['cp', ...scripts, debs])
  const inside = 'mount -t proc proc "$0/proc" && exec chroot "$0" bash /debs/rpmRoot.sh'
  await must(['unshare', '--mount', '--net', '--pid', '--fork', 'sh', '-c', inside, making], {
    env: { PATH: '/usr/local/sbin:/usr/sbin:/usr/bin:/sbin:/bin', HOME: '/root' },
    timeoutMs: 1_200_000,
  })
  renameSync(making, path)
  await forgetOthers(of, 'root-rpm-', path)
  return path
}

const systems = {
  dnf: {
    osRelease: 'ID="rocky"\nID_LIKE="rhel centos fedora"\nVERSION_ID="9.4"\n',
    lacks: ['usr/bin/zypper', 'etc/zypp'],
  },
  zypper: {
    osRelease: 'ID="sles"\nID_LIKE="suse"\nVERSION_ID="15.6"\n',
    lacks: ['usr/bin/dnf', 'etc/yum.repos.d'],
  },
}

/** Gives a new host its family's os-release, and hides the other family's package manager. @param upper the host's overlay folder */
export async function chooseManager(upper: string, manager: RpmManager): Promise<void> {
  const { osRelease, lacks } = systems[manager]
  writeFileSync(join(upper, 'etc/os-release'), osRelease)
  if (manager === 'dnf') harden(upper)
  for (const path of lacks.map(name => join(upper, name))) {
    mkdirSync(dirname(path), { recursive: true })
    // overlayfs hides the lower file behind a character device 0/0.
    await must(['mknod', path, 'c', '0', '0'])
  }
}

const HARDENED_MOUNTS = `[Unit]
Description=Mount options of the CIS benchmark and the STIG
DefaultDependencies=no
Before=sysinit.target
[Service]
Type=oneshot
ExecStart=/bin/sh -ec 'for at in /var/tmp /home; do mount --bind $$at $$at; done; \\
  for at in /tmp /dev/shm /var/tmp /home; do mount -o remount,bind,noexec,nosuid,nodev $$at; done'
`

/** Red Hat's own `secure_path`, which has no /usr/local, and what the benchmarks add. */
const HARDENED_SUDOERS = `Defaults secure_path=/sbin:/bin:/usr/sbin:/usr/bin
Defaults use_pty, logfile=/var/log/sudo.log, timestamp_timeout=0, umask=0077, umask_override
`

function harden(upper: string): void {
  const units = join(upper, 'etc/systemd/system')
  for (const folder of [join(units, 'sysinit.target.wants'), join(upper, 'etc/sudoers.d')])
    mkdirSync(folder, { recursive: true })
  writeFileSync(join(units, 'lab-mounts.service'), HARDENED_MOUNTS)
  symlinkSync('../lab-mounts.service', join(units, 'sysinit.target.wants/lab-mounts.service'))
  writeFileSync(join(upper, 'etc/sudoers.d/hardened'), HARDENED_SUDOERS, { mode: 0o440 })
}
