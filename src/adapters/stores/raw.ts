import type { Bytes, Store } from '../../run/store.ts'

/** A store backend without encryption. All methods throw StoreError. */
export interface RawStore {
  /** Writes a file. Calls `expected` after the first chunk has arrived, to get the file's approximate size. */
  put(name: string, bytes: Bytes, expected?: () => number | undefined): Promise<void>
  get(name: string): Bytes
  text: Store['text']
  folders(): Promise<readonly string[]>
  remove(folder: string): Promise<void>
}
