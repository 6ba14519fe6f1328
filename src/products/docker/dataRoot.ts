import { embedScript } from '../../embed/script.ts'
import { scriptCommand } from '../../os/scriptCall.ts'
import { type Fact, factQuery, type Facts, lookUpAnswer } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'

export const SET_DATA_ROOT = embedScript('products/docker/dataRoot.sh')

export const ROOM_SCRIPT_NAME = 'runbook-docker-room'

/**
 * Prints the block size, the free blocks, all and free inodes, and the folder: for the engine, and for containerd, which from Engine 29
 * on also keeps the images and containers. A file system without a limit has 0 inodes.
 */
const ROOM_SCRIPT = `${SET_DATA_ROOT}
store=$(sed -n "s/^root *= *[\\"']\\([^\\"']*\\).*/\\1/p" /etc/containerd/config.toml 2>/dev/null)
set -- "\${store:-/var/lib/containerd}"
[ -d "$1" ] || shift
stat -f -c '%S %a %c %d %n' "$root" "$@"`

/** Free disk space below which a disk counts as full, because databases and logs can no longer write. */
export const DISK_FULL_MB = 200
const MIN_FREE_INODES = 1_000

type FreeSpace = { readonly path: string; readonly freeMb: number; readonly freeInodes?: number }

const isFull = ({ freeMb, freeInodes = Infinity }: FreeSpace): boolean =>
  freeMb < DISK_FULL_MB || freeInodes < MIN_FREE_INODES

export const dataRootFact: Fact<FreeSpace> = {
  name: 'docker.room',
  about:
    "The engine's data folder, or containerd's if only that is full, and the room on its disk: {path, freeMb, freeInodes?}. Used only by `status`.",
  scope: 'host',
  volatile: true,
  probe: () => scriptCommand(ROOM_SCRIPT, ROOM_SCRIPT_NAME, []),
  parse({ code, stdout }) {
    const rooms = [...stdout.matchAll(/^(\d+) (\d+) (\d+) (\d+) (.+)\n/gm)].map(
      ([, size, blocks, inodes, freeInodes, path = '']): FreeSpace => ({
        path,
        freeMb: Math.floor((Number(size) * Number(blocks)) / 2 ** 20),
        ...(inodes !== '0' && { freeInodes: Number(freeInodes) }),
      }),
    )
    return code === 0 ? (rooms.find(isFull) ?? rooms[0]) : undefined
  },
}

export function describeFullDataRoot(host: HostName, facts: Facts): string | undefined {
  const freeSpace = lookUpAnswer(factQuery(dataRootFact, host), facts)
  if (!freeSpace || !isFull(freeSpace)) return undefined
  const { path, freeMb, freeInodes = 0 } = freeSpace
  return `the disk of ${path} is full: ${freeMb < DISK_FULL_MB ? `${freeMb} MB` : `${freeInodes} inodes`} free`
}
