import type { Bytes } from '../../../run/store.ts'

/** A store backend without encryption. All methods throw StoreError. */
export interface RawStore {
  /** Writes a file. `expected` returns the file's approximate size, and is called once the first chunk has arrived. */
  put(name: string, bytes: Bytes, expected?: () => number | undefined): Promise<void>
  get(name: string): Bytes
  /** Reads a small file as text. Returns undefined if the file does not exist. */
  text(name: string): Promise<string | undefined>
  folders(): Promise<readonly string[]>
  remove(folder: string): Promise<void>
}
