/**
 * Handles a shared storage folder that every registry host has to mount, including the case that the mount is missing on a host.
 */
import { embedScript } from '../../embed/script.ts'
import { createScriptProbe } from '../../os/scriptCall.ts'
import type { Fact } from '../../plan/fact.ts'
import { quote } from '../../plan/quote.ts'

const GUARD_UNIT = 'runbook-share-guard.service'

/** The files of a small systemd service, the share guard, which stops a DTR replica while its shared storage is not mounted. */
export const guardPaths = {
  script: '/etc/runbook/share-guard.sh',
  unit: `/etc/systemd/system/${GUARD_UNIT}`,
  link: `/etc/systemd/system/docker.service.wants/${GUARD_UNIT}`,
  /**
   * A file with three lines: the storage folder, the path of this host's marker file, and the mount point of the shared storage.
   */
  settings: '/etc/runbook/share-guard',
  /** A file that lists the containers which the guard has stopped, and must start again once the storage is mounted. */
  stopped: '/etc/runbook/share-guard.stopped',
} as const

const WRITTEN_BY = '# Written by runbook. Changes made here are replaced by the next apply.'

export const guardScript = `${WRITTEN_BY}\n${embedScript('products/storage/guard.sh', { guardPaths })}\n`

/**
 * Docker deliberately does not depend on this unit. The host's other containers and its role as a swarm manager should keep
 * working when the shared storage is missing.
 */
export const guardUnit = `${WRITTEN_BY}
[Unit]
Description=Keeps the DTR replica from serving without its shared storage
After=docker.service
PartOf=docker.service

[Service]
ExecStart=/bin/sh ${guardPaths.script}

[Install]
WantedBy=docker.service
`

export const enableGuardScript = embedScript('products/storage/enableGuard.sh', { guardPaths, GUARD_UNIT })

/** The script goes last: as long as it exists, a later run knows that the removal is unfinished. */
export const removeGuardScript = `[ -e ${guardPaths.script} ] || exit 0
systemctl stop ${GUARD_UNIT} 2>/dev/null
rm -f ${guardPaths.link} ${guardPaths.unit} ${guardPaths.settings} ${guardPaths.stopped} && systemctl daemon-reload && rm -f ${guardPaths.script}`

export const stopReplicaScript = `${embedScript('products/storage/stopServing.sh')}
names=$(list_serving "$1")
[ -z "$names" ] || docker stop $names`

export const mountShareScript = embedScript('products/storage/mountShare.sh')

export const copyLocalFilesScript = embedScript('products/storage/copyLocalFiles.sh')

/**
 * A registry may have written files to the local disk while the shared storage was not mounted. This script copies those files
 * from underneath the mount into the shared storage. Arguments: FOLDER CLUSTER HOST.
 */
export const rescueScript = `folder=$1 marker=$1/.runbook-$2.$3
${embedScript('products/storage/findMount.sh')}
[ "$point" = / ] || beneath_mount ${quote(copyLocalFilesScript)}`

const UNREADABLE = 32

export const readShareScript = `[ -z "\${silent_storage-}" ] || exit ${UNREADABLE}
${embedScript('products/storage/listMounts.sh')}
mounts=$([ -z "$4" ] || list_mounts "$4") timeout -s KILL 10 sh -c ${quote(embedScript('products/storage/readShare.sh', { guardPaths }))} "$0" "$@" || exit ${UNREADABLE}`

export type ShareView = {
  /** The registry hosts whose marker files this host can see in the storage folder. */
  readonly sees: { readonly [host: string]: true }
  readonly isMountPoint: boolean
  /** True if the storage folder belongs on a file system that is currently not mounted. */
  readonly lacksMount: boolean
  /** True if the missing file system is declared in /etc/fstab or in a systemd mount unit, so that it can be mounted. */
  readonly canMount: boolean
  /** True if the folder contains image layers, but not the marker file that this host wrote to the shared storage. */
  readonly hasUnmarkedFiles: boolean
  /**
   * True if the registry's container sees different files than the host, as when the storage was mounted
   * after the container started.
   */
  readonly isContainerUnshared: boolean
  /**
   * True if the registry has written files to the local disk that are now hidden underneath the mount. Absent if that is unknown.
   */
  readonly hidesFiles?: boolean
  readonly isGuarded: boolean
}

export const shareFact: Fact<ShareView> = {
  name: 'storage.share',
  subject: (_, host) => `the storage folder on ${host}`,
  about:
    'The state of the storage folder on a host and inside its registry container, args {folder, cluster, host, container}: {sees: {host: true}, isMountPoint, lacksMount, canMount, hasUnmarkedFiles, isContainerUnshared, hidesFiles, isGuarded}. Null if the folder is missing or unreadable. Files hidden by the mount are read in a separate mount namespace.',
  scope: 'cluster',
  probe: createScriptProbe(readShareScript, 'runbook-share-read', ['folder', 'cluster', 'host', 'container']),
  parse({ code, stdout }) {
    if (code === UNREADABLE) return null
    const lines = stdout.trimEnd().split('\n')
    if (code !== 0 || lines.at(-1) !== 'end') return undefined
    const has = (word: string): boolean => lines.some(line => line.split(' ')[0] === word)
    const hosts = [...stdout.matchAll(/^sees (\S+)$/gm)].map(([, host = '']) => host)
    return {
      sees: Object.fromEntries(hosts.map(host => [host, true])),
      isMountPoint: has('mountpoint'),
      lacksMount: has('declared') || has('missing'),
      canMount: has('declared'),
      hasUnmarkedFiles: has('files'),
      isContainerUnshared: has('unshared'),
      ...((has('hidden=yes') || has('hidden=no')) && { hidesFiles: has('hidden=yes') }),
      isGuarded: has('guarded'),
    }
  },
}
