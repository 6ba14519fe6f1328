import { guardEffects } from '../hosts/guard.ts'
import type { CopyImages } from './images.ts'
import type { Store } from './store.ts'
import type { Sessions } from './world.ts'

/**
 * Wraps sessions so that each change to a host waits until the journal is on disk.
 * Changes on many hosts share one fsync.
 * @param settled the journal's `settled` method
 */
export function syncBeforeEffects(sessions: Sessions, syncJournal: () => Promise<void>): Sessions {
  return {
    async to(name) {
      return guardEffects(await sessions.to(name), { before: syncJournal })
    },
    closeAll: () => sessions.closeAll(),
  }
}

/** Wraps a backup store so that each upload waits until the journal is on disk. */
export function syncBeforeUploads(store: Store, syncJournal: () => Promise<void>): Store {
  return {
    ...store,
    async put(name, bytes, expected) {
      await syncJournal()
      return store.put(name, bytes, expected)
    },
  }
}

/** Wraps image copying so that each copy waits until the journal is on disk. */
export function syncBeforeImageCopies(copyImages: CopyImages, syncJournal: () => Promise<void>): CopyImages {
  return async (request, options) => {
    await syncJournal()
    return copyImages(request, options)
  }
}
