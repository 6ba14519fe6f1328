import { embedScript } from '../../embed/script.ts'
import { scriptCommand, createScriptProbe } from '../../os/scriptCall.ts'
import { type Fact, factQuery, type Facts, lookUpAnswer } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { Exit } from '../../plan/exit.ts'

export const SET_DATA_ROOT = embedScript('products/docker/dataRoot.sh')

export const ROOM_SCRIPT_NAME = 'runbook-docker-room'

const PRINT_ROOM = "stat -f -c '%S %a %c %d %b %n'"

/**
 * Script that prints the disk usage of Docker's data folder, of its volumes folder, and of containerd's data folder.
 * From Engine 29 on, containerd's folder also holds the images and containers.
 * Columns: block size, free blocks, total inodes, free inodes, total blocks, path. 0 total inodes means that there is no limit.
 */
const ROOM_SCRIPT = `${SET_DATA_ROOT}
store=$(sed -n "s/^root *= *[\\"']\\([^\\"']*\\).*/\\1/p" /etc/containerd/config.toml 2>/dev/null)
set -- "\${store:-/var/lib/containerd}"
[ -d "$1" ] || shift
[ ! -d "$root/volumes" ] || set -- "$@" "$root/volumes"
${PRINT_ROOM} "$root" "$@"`

/** Free disk space below which a disk counts as full, because databases and logs can no longer write. */
export const DISK_FULL_MB = 200
const MIN_FREE_INODES = 1_000

type FreeSpace = {
  readonly path: string
  readonly freeMb: number
  readonly freeInodes?: number
  readonly sizeMb?: number
}

const isFull = ({ freeMb, freeInodes = Infinity }: FreeSpace): boolean =>
  freeMb < DISK_FULL_MB || freeInodes < MIN_FREE_INODES

export const dataRootFact: Fact<FreeSpace> = {
  name: 'docker.room',
  about:
    "The path and free space of Docker's data folder: {path, freeMb, freeInodes?, sizeMb?}. If the folder of the volumes or of containerd is fuller, reports that folder instead. Used only by `status`.",
  scope: 'host',
  volatile: true,
  probe: () => scriptCommand(ROOM_SCRIPT, ROOM_SCRIPT_NAME, []),
  parse: parseFullestDisk,
}

function parseFullestDisk({ code, stdout }: Exit): FreeSpace | undefined {
  const rooms = [...stdout.matchAll(/^(\d+) (\d+) (\d+) (\d+) (?:(\d+) )?(.+)\n/gm)].map(
    ([, size, blocks, inodes, freeInodes, allBlocks, path = '']): FreeSpace => ({
      path,
      freeMb: Math.floor((Number(size) * Number(blocks)) / 2 ** 20),
      ...(inodes !== '0' && { freeInodes: Number(freeInodes) }),
      ...(allBlocks && { sizeMb: Math.floor((Number(size) * Number(allBlocks)) / 2 ** 20) }),
    }),
  )
  return code === 0 ? (rooms.find(isFull) ?? rooms.toSorted((a, b) => a.freeMb - b.freeMb)[0]) : undefined
}

/** Prints the disk usage of a folder. It has a timeout, so that a hanging file server does not block the host's other queries. */
const FOLDER_ROOM_SCRIPT = `case $1 in /*) ;; *)
${SET_DATA_ROOT}
set -- "$root/$1" ;; esac
timeout -s KILL 2 ${PRINT_ROOM} "$1" || exit 1`

export const folderRoomFact: Fact<{ readonly room?: FreeSpace }> = {
  name: 'os.room',
  about:
    "The free space on the disk of args {path}, which may be relative to the engine's data folder: {room}, or {} if the folder cannot be read.",
  scope: 'host',
  volatile: true,
  probe: createScriptProbe(FOLDER_ROOM_SCRIPT, 'runbook-folder-room', ['path']),
  parse(exit) {
    const room = parseFullestDisk(exit)
    return room ? { room } : {}
  },
}

const LARGEST_SCRIPT = `cd "$1" && sizes=$(timeout -s KILL 3 du -xsm -- *)
[ $? -gt 1 ] || printf '%s\\n' "$sizes" | sort -rn | head -n 3`

export const largestFoldersFact: Fact<readonly string[]> = {
  name: 'os.largest',
  about:
    "The three largest entries of args {path}, such as 'volumes 900 MB'. Empty if measuring takes more than 3 seconds.",
  scope: 'host',
  volatile: true,
  probe: createScriptProbe(LARGEST_SCRIPT, 'runbook-folder-largest', ['path']),
  parse: ({ stdout }) =>
    [...stdout.matchAll(/^([1-9]\d*)\t(.+)$/gm)].map(([, mb, name]) => `${name} ${mb} MB`),
}

export function describeFullDataRoot(host: HostName, facts: Facts): string | undefined {
  const freeSpace = lookUpAnswer(factQuery(dataRootFact, host), facts)
  if (!freeSpace || !isFull(freeSpace)) return undefined
  const { path, freeMb, freeInodes = 0 } = freeSpace
  return `the disk of ${path} is full: ${freeMb < DISK_FULL_MB ? `${freeMb} MB` : `${freeInodes} inodes`} free`
}
