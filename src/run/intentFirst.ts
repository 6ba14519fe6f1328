import { guardEffects } from '../hosts/guard.ts'
import type { CopyImages } from './images.ts'
import type { Store } from './store.ts'
import type { Sessions } from './runtime.ts'

/** Wraps sessions so that no host is changed before the journal entry that announces the change is on disk. */
export function syncJournalBeforeHostChanges(sessions: Sessions, syncJournal: () => Promise<void>): Sessions {
  return {
    to: async name => guardEffects(await sessions.to(name), { before: syncJournal }),
    closeAll: () => sessions.closeAll(),
  }
}

export function syncJournalBeforeUploads(store: Store, syncJournal: () => Promise<void>): Store {
  return {
    ...store,
    async put(name, bytes, expected) {
      await syncJournal()
      return store.put(name, bytes, expected)
    },
  }
}

export function syncJournalBeforeImageCopies(
  copyImages: CopyImages,
  syncJournal: () => Promise<void>,
): CopyImages {
  return async (request, options) => {
    await syncJournal()
    return copyImages(request, options)
  }
}
