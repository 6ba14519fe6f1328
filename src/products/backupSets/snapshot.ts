// A part of a backup set that lies in a restic repository. The set has only a small file that points to it.
import { digest } from '../../plan/canonical.ts'
import { showValue } from '../../plan/show.ts'
import type { Op } from '../../plan/step.ts'
import type { ResticSpec } from '../../playbook/restic.ts'

/** The content of a pointer file. */
export interface Snapshot {
  readonly id: string
  /** The id of the content, which a copy of the snapshot has too. Older sets lack it. */
  readonly tree?: string
  /** The kind of content at `path`: a file such as a dump, a volume's folder, or the archive of links beside a registry's blobs. */
  readonly kind: 'file' | 'folder' | 'images'
  readonly path: string
  /** The size of the data. */
  readonly bytes: number
  /** The growth of the repository by this snapshot, after compression. */
  readonly addedBytes: number
}

const POINTER_ENDING = '.restic.json'

/** Returns the name of the pointer file that takes the place of an archive or a dump. */
export const namePointerFile = (file: string): string => file.replace(/\.\w+$/, POINTER_ENDING)

export const isPointerFile = (file: string): boolean => file.endsWith(POINTER_ENDING)

/** Returns a part's file name without its ending, which differs between sets with and without restic. */
export const stripFileEnding = (file: string): string => file.replace(/(\.restic\.json|\.\w+)$/, '')

/** Returns the path in the store of the archive, dump or pointer whose data an op downloads, or undefined for other ops. */
export function findDownloadedFile(op: Op): string | undefined {
  if ('fetch' in op) return op.fetch
  const pointerPath = 'exec' in op ? op.exec.env?.['RB_RESTIC_POINTER'] : undefined
  return typeof pointerPath === 'string' ? pointerPath : undefined
}

/** Returns the name by which backup sets and hosts remember a repository. Its location may be a secret. */
export const identifyRepository = ({ repository }: ResticSpec): string =>
  digest(showValue(repository)).slice(0, 12)
