import { createReadStream, readFileSync } from 'node:fs'
import { type FileHandle, mkdir, open, readdir, readFile, rename, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { DamagedFileError, StoreError } from '../../run/store.ts'
import { currentProcessId } from '../terminal/thisProcess.ts'
import type { RawStore } from './raw.ts'

/** Number of reads per turn of the event loop. The last is asynchronous, so that timers and signals can run. */
const READS_PER_TURN = 32

/** Opens a backup store in a local folder. Each file is written under a temporary name, synced, and then renamed. */
export function openDirectoryStore(folder: string): RawStore {
  const pathOf = (name: string): string => join(folder, name)
  let readCount = 0
  return {
    async put(name, bytes) {
      const path = pathOf(name)
      const temporaryPath = `${path}.${String(currentProcessId().pid)}.tmp`
      let file: FileHandle | undefined
      try {
        await makePrivateFolderWithParents(dirname(path))
        await rm(temporaryPath, { force: true })
        file = await open(temporaryPath, 'wx', 0o600)
        for await (const piece of bytes) await file.writeFile(piece)
        await file.sync()
        await file.close()
        file = undefined
        await rename(temporaryPath, path)
      } catch (error) {
        await file?.close().catch(() => undefined)
        await rm(temporaryPath, { force: true }).catch(() => undefined)
        throw toStoreError(error, `${path} could not be written`)
      }
    },
    async *get(name) {
      try {
        for await (const piece of createReadStream(pathOf(name), { highWaterMark: 256 * 1024 }))
          yield piece as Uint8Array
      } catch (error) {
        throw toStoreError(error, `${pathOf(name)} cannot be read`)
      }
    },
    async text(name, mayBlock) {
      try {
        const blocks = mayBlock && ++readCount % READS_PER_TURN !== 0
        return blocks ? readFileSync(pathOf(name), 'utf8') : await readFile(pathOf(name), 'utf8')
      } catch (error) {
        if (errorCodeOf(error) === 'ENOENT') return undefined
        throw toStoreError(error, `${pathOf(name)} cannot be read`)
      }
    },
    async folders() {
      try {
        const entries = await readdir(folder, { withFileTypes: true })
        return entries.filter(entry => entry.isDirectory()).map(entry => entry.name)
      } catch (error) {
        if (errorCodeOf(error) === 'ENOENT') return []
        throw toStoreError(error, `${folder} cannot be read`)
      }
    },
    async remove(name) {
      try {
        await rm(pathOf(name), { recursive: true, force: true })
      } catch (error) {
        throw toStoreError(error, `${pathOf(name)} cannot be removed`)
      }
    },
  }
}

/** Creates a folder and its parents. Avoids Node's recursive mkdir, which loops forever in procfs and in automounted folders. */
async function makePrivateFolderWithParents(folder: string): Promise<void> {
  const makeFolder = (): Promise<void> =>
    mkdir(folder, { mode: 0o700 }).catch((error: unknown) => {
      if (errorCodeOf(error) !== 'EEXIST') throw error
    })
  try {
    await makeFolder()
  } catch (error) {
    if (errorCodeOf(error) !== 'ENOENT' || dirname(folder) === folder) throw error
    await makePrivateFolderWithParents(dirname(folder))
    await makeFolder()
  }
}

function errorCodeOf(error: unknown): string | undefined {
  return (error as NodeJS.ErrnoException).code
}

const REASON_BY_ERROR_CODE: { readonly [code: string]: string } = {
  ENOSPC: 'the disk is full',
  ENOENT: 'it is not there',
  EACCES: 'not allowed',
  EPERM: 'not allowed',
}

function toStoreError(error: unknown, action: string): unknown {
  const code = errorCodeOf(error)
  if (error instanceof StoreError || code === undefined || !/^E[A-Z]+$/.test(code)) return error
  return new (code === 'ENOENT' ? DamagedFileError : StoreError)(
    `${action}: ${REASON_BY_ERROR_CODE[code] ?? code}`,
    'check that the folder exists, has free space and is writable for you; then resume',
  )
}
