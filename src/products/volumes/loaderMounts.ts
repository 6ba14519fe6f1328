// A dump is loaded by a temporary copy of the service, the loader. This file chooses the loader's mounts so that it cannot write
// to anything that the real service uses.
import type { Mount } from '../stacks/compose/spec.ts'
import { nameMount } from './folders.ts'

export type LoaderVolumes = {
  readonly volume: string
  /** The new volume that receives the restored data. It is mounted in place of `volume`. */
  readonly staging: string
  readonly disposable: readonly string[]
  /**
   * True to mount the new volume with `NoCopy`, so that Docker does not change its owner to the owner of the folder in the image.
   */
  readonly keepsOwner?: true
}

/**
 * Matches folders for sockets and logs. The temporary service that loads a dump gets empty volumes there, because a database
 * server must be able to write to these folders, and a shared socket would connect to the live server.
 */
const SCRATCH_FOLDER = /^(\/var)?\/(run(?!\/secrets)|tmp|log)(\/|$)/

/**
 * Returns the mounts for the temporary service that loads a dump. `volume` is replaced with the new volume,
 * and other mounts become read-only. Mounts for disposable data, sockets and logs are replaced with anonymous
 * volumes instead, so that they stay writable.
 */
export function listLoaderMounts(
  mounts: readonly Mount[],
  { volume, staging, disposable, keepsOwner }: LoaderVolumes,
): readonly Mount[] {
  return mounts.map(mount => {
    const { Source, Target = '', ReadOnly } = mount
    if (nameMount(mount) === volume)
      return {
        ...(mount.Type === 'volume' && mount),
        Type: 'volume',
        Source: staging,
        Target,
        ...(keepsOwner && { VolumeOptions: { NoCopy: true } }),
      }
    // Mounting a socket read-only does not protect it: Docker's socket, for example, still accepts commands.
    const canChangeLiveData = Source && (!ReadOnly || Target.endsWith('.sock'))
    if (!canChangeLiveData) return mount
    const isScratch = disposable.includes(nameMount(mount)) || SCRATCH_FOLDER.test(Target)
    return isScratch ? { Type: 'volume', Target } : { ...mount, ReadOnly: true }
  })
}
