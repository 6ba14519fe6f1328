import type { Bytes, ExpectedSize, Store } from '../../run/store.ts'

/** A store backend without encryption. All methods throw StoreError. */
export interface RawStore {
  put(name: string, bytes: Bytes, expected?: ExpectedSize): Promise<void>
  discardUnfinished?: (name: string) => Promise<void>
  get(name: string): Bytes
  text: Store['text']
  folders(): Promise<readonly string[]>
  findArchivedFile?: Store['findArchivedFile']
  remove(folder: string): Promise<void>
}
