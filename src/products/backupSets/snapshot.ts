// A backup can store large data in a restic repository. The backup's own folder then contains just a small "pointer file", which
// names the restic snapshot.
import { digest } from '../../plan/canonical.ts'
import { showValue } from '../../plan/show.ts'
import type { Op } from '../../plan/step.ts'
import type { ResticSpec } from '../../playbook/restic.ts'

/** Describes a restic snapshot. A backup stores this description as JSON in place of the data. */
export interface Snapshot {
  readonly id: string
  /**
   * restic's id for the snapshot's content. Unlike `id`, it stays the same when the snapshot is copied. Older backups lack it.
   */
  readonly tree?: string
  /**
   * What the snapshot contains at `path`:
   * - file: a single file, such as a database dump
   * - folder: the folder of a volume
   * - images: an archive of a registry's link files, which is stored together with the registry's blobs
   */
  readonly kind: 'file' | 'folder' | 'images'
  readonly path: string
  /** The size of the data. */
  readonly bytes: number
  /** How much this snapshot added to the size of the restic repository, after compression. */
  readonly addedBytes: number
}

const POINTER_ENDING = '.restic.json'

/** Returns the name of the file that refers to a restic snapshot. For example, 'images.tar' becomes 'images.restic.json'. */
export const namePointerFile = (file: string): string => file.replace(/\.\w+$/, POINTER_ENDING)

export const isPointerFile = (file: string): boolean => file.endsWith(POINTER_ENDING)

/** Removes the extension from a backup file's name, so that 'images.tar' and 'images.restic.json' both become 'images'. */
export const stripFileEnding = (file: string): string => file.replace(/(\.restic\.json|\.\w+)$/, '')

/**
 * Returns the path of the backup file that an operation downloads, or undefined if it downloads none.
 * For data in restic, this is the path of the file that refers to the snapshot.
 */
export function findDownloadedFile(op: Op): string | undefined {
  if ('fetch' in op) return op.fetch
  const pointerPath = 'exec' in op ? op.exec.env?.['RB_RESTIC_POINTER'] : undefined
  return typeof pointerPath === 'string' ? pointerPath : undefined
}

/**
 * Returns a short id for a restic repository, to be saved in backups and on hosts.
 * The id is a hash, because the repository's location may be a secret.
 */
export const identifyRepository = ({ repository }: ResticSpec): string =>
  digest(showValue(repository)).slice(0, 12)
