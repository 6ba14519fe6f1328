import { hash } from 'node:crypto'
import { createReadStream, readFileSync, statSync } from 'node:fs'
import { type FileHandle, mkdir, open, readdir, readFile, rename, rm, stat } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { countBytes, createReader, handOver, release } from '../../run/bytes.ts'
import {
  type Bytes,
  createTooLargeError,
  DamagedFileError,
  MAX_TEXT_BYTES,
  StoreError,
  type StoreWatcher,
  UnreadableFileError,
} from '../../run/store.ts'
import { currentProcessId } from '../terminal/thisProcess.ts'
import type { RawStore } from './raw.ts'
import { ignoreStore } from '../terminal/gitignore.ts'

/** Synchronous reads block timers and signal handlers. To let those run, we make one asynchronous read per this many reads. */
const READS_PER_TURN = 32
const PIECE_BYTES = 1024 * 1024
const PIECES_PER_SYNC = 64
/** Sync more often if the write has a stall timeout. A sync reports no progress until it ends, so each sync has to be short. */
const WATCHED_PIECES_PER_SYNC = 4

/** Returns the base name for a temporary file. Long names are hashed, so that the suffix fits within the limit of 255 bytes. */
function chooseTemporaryStem(path: string): string {
  const name = basename(path)
  return Buffer.byteLength(name) > 200 ? hash('sha256', name) : name
}

/** Opens a backup store in a local folder. Each file is written under a temporary name, synced, and then renamed. */
export function openDirectoryStore(folder: string, watcher?: StoreWatcher): RawStore {
  const pathOf = (name: string): string => join(folder, name)
  let readCount = 0
  const discardUnfinished = async (name: string): Promise<void> => {
    const path = pathOf(name)
    const siblings = await readdir(dirname(path)).catch(() => [])
    const leftovers = siblings.filter(
      file => /^(.*)\.\d+\.tmp$/.exec(file)?.[1] === chooseTemporaryStem(path),
    )
    for (const file of leftovers) await rm(join(dirname(path), file), { force: true }).catch(() => undefined)
  }
  return {
    discardUnfinished,
    async put(name, bytes) {
      const path = pathOf(name)
      const temporaryPath = join(
        dirname(path),
        `${chooseTemporaryStem(path)}.${String(currentProcessId().pid)}.tmp`,
      )
      let file: FileHandle | undefined
      try {
        await makePrivateFolderWithParents(dirname(path))
        ignoreStore(folder, dirname(path))
        await discardUnfinished(name)
        file = await open(temporaryPath, 'wx', 0o600)
        await writeBehind(file, bytes, watcher)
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
        for await (const piece of createReadStream(pathOf(name), { highWaterMark: PIECE_BYTES }))
          yield handOver(piece as Uint8Array)
      } catch (error) {
        throw toStoreError(error, `${pathOf(name)} cannot be read`)
      }
    },
    async text(name, mayBlock) {
      const path = pathOf(name)
      try {
        const blocks = mayBlock && ++readCount % READS_PER_TURN !== 0
        const file = blocks ? statSync(path) : await stat(path)
        if (!file.isFile())
          throw new UnreadableFileError(
            `${path} cannot be read: it is not a regular file`,
            'put the file back from another copy',
            {
              writtenAt: await readFolderTime(path),
            },
          )
        if (file.size > MAX_TEXT_BYTES) throw createTooLargeError(path, await readFolderTime(path))
        return blocks ? readFileSync(path, 'utf8') : await readFile(path, 'utf8')
      } catch (error) {
        const code = errorCodeOf(error)
        if (code === 'ENOENT') return undefined
        if (code !== 'EACCES' && code !== 'EPERM') throw toStoreError(error, `${path} cannot be read`)
        throw new UnreadableFileError(
          `${path} cannot be read: permission denied`,
          'make the file readable for your user',
          {
            writtenAt: await readFolderTime(path),
          },
        )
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

/** Returns the modification time of a file's parent folder, which is available even without permission to read that folder. */
async function readFolderTime(path: string): Promise<string | undefined> {
  return (await stat(dirname(path)).catch(() => undefined))?.mtime.toISOString()
}

/** Writes a stream to a file. Writing and syncing overlap with reading the next data, so that the final sync has little to do. */
async function writeBehind(file: FileHandle, bytes: Bytes, watcher: StoreWatcher | undefined): Promise<void> {
  const reader = createReader(bytes)
  const piecesPerSync = watcher ? WATCHED_PIECES_PER_SYNC : PIECES_PER_SYNC
  const write = async (pieces: readonly Uint8Array[]): Promise<void> => {
    const { bytesWritten } = await file.writev(pieces)
    // On a full disk, `writev` writes part of the data without an error. Write the rest, which then throws the real error.
    if (bytesWritten < countBytes(pieces)) await file.writeFile(Buffer.concat(pieces).subarray(bytesWritten))
    pieces.forEach(release)
  }
  let [writing, syncing] = [Promise.resolve(), Promise.resolve()]
  try {
    for (let count = 1; !(await reader.isAtEnd()); count++) {
      const pieces = await reader.listPieces(PIECE_BYTES)
      await writing
      if (count % piecesPerSync === 0) {
        await syncing
        syncing = file.datasync().then(watcher?.onProgress)
      }
      writing = write(pieces)
      // These promises are awaited later. Until then, keep Node from reporting their failures as unhandled rejections.
      void Promise.allSettled([writing, syncing])
    }
    await Promise.all([writing, syncing])
  } finally {
    await reader.close()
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
  ENOENT: 'it does not exist',
  EACCES: 'permission denied',
  EPERM: 'permission denied',
}

function toStoreError(error: unknown, action: string): unknown {
  const code = errorCodeOf(error)
  if (error instanceof StoreError || code === undefined || !/^E[A-Z]+$/.test(code)) return error
  return new (code === 'ENOENT' ? DamagedFileError : StoreError)(
    `${action}: ${REASON_BY_ERROR_CODE[code] ?? code}`,
    'check that the folder exists, has free space and is writable for you; then resume',
  )
}
