// Helpers for bind mounts. runbook treats a bind mount as a volume, and uses its host path as the volume's name.
import { posix } from 'node:path'
import { digest } from '../../plan/canonical.ts'
import type { Mount } from '../stacks/compose/spec.ts'

/** Matches system paths, such as /proc or a socket. Services may mount them, but they hold no application data. */
const SYSTEM_PATH =
  /^\/$|^\/(dev|proc|sys|run|tmp|var\/(run|tmp|log|lib\/docker))(\/|$)|^\/etc\/(localtime|timezone)$|\.sock$/

/** Folders that a restore must not replace. */
const SYSTEM_FOLDER = /^\/(bin|boot|dev|etc|lib|proc|run|sys|usr|var|var\/lib(\/docker|\/runbook)?)?$/

export function explainUnfitFolder(path: string): string | undefined {
  if (SYSTEM_FOLDER.test(path)) return 'is a system folder of the node'
  return isFolder(path) && /[^\w./@+-]/.test(path) ? 'has a special character in its path' : undefined
}

export const isFolder = (name: string): boolean => name.startsWith('/')

/**
 * Returns the name of a mount's volume, or the host path for a bind mount. Returns '' for other mounts, such
 * as anonymous volumes.
 */
export function nameMount({ Type, Source = '' }: Pick<Mount, 'Type' | 'Source'>): string {
  if (Type === 'bind') return posix.normalize(Source).replace(/(.)\/$/, '$1')
  return Type === 'volume' ? Source : ''
}

export function mayHoldData(mount: Pick<Mount, 'Type' | 'Source' | 'ReadOnly'>): boolean {
  return mount.Type === 'bind'
    ? !mount.ReadOnly && !SYSTEM_PATH.test(nameMount(mount))
    : nameMount(mount) !== ''
}

/** Converts a volume's name or a bind mount's path to a name that is valid for a file and for a Docker volume. */
export function toPlainName(name: string): string {
  const isBindMountPath = isFolder(name)
  if (!isBindMountPath) return name
  const endOfPath = name.slice(1).replaceAll(/\W/g, '_').slice(-40)
  const shortHash = digest(name).slice(0, 6)
  return `${endOfPath}-${shortHash}`.replace(/^[_-]+/, '')
}
