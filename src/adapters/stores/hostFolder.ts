import { BLOCK_BYTES } from '../../hosts/protocol/calls.ts'
import type { Session } from '../../hosts/session.ts'
import { STALL_SECONDS } from '../../plan/limits.ts'
import { buildPathProbe, isPathMissing } from '../../plan/pathProbe.ts'
import { readLimitedText, rechunk } from '../../run/bytes.ts'
import { createTooLargeError, DamagedFileError, MAX_TEXT_BYTES, StoreError } from '../../run/store.ts'
import type { RawStore } from './raw.ts'

const PIECE_BLOCKS = (4 * 1024 * 1024) / BLOCK_BYTES

/**
 * Opens a backup store in a folder on a remote host. Files are written in place, not atomically. That is safe, because a
 * backup file is treated as missing until its metadata file has been written after it.
 */
export function openHostFolderStore(host: string, path: string, session: () => Promise<Session>): RawStore {
  const pathOf = (name: string): string => `${path}/${name}`
  const storeError = (problem: string, stderr = '', mayBeDone = false): StoreError =>
    new StoreError(
      `${host}: ${problem}${stderr === '' ? '' : `: ${stderr.trim()}`}`,
      'check the disk of that host, then resume',
      mayBeDone,
    )
  const explainUnreadFile = async (file: string): Promise<StoreError> => {
    const argv = buildPathProbe('there', file)
    const [exit] = await (await session()).probe([{ argv, env: {} }], { timeoutMs: 30_000 })
    const error = storeError(`${file} cannot be read`)
    return exit !== undefined && isPathMissing(exit) ? new DamagedFileError(error.message, error.help) : error
  }
  const store: RawStore = {
    async put(name, bytes) {
      const connection = await session()
      if (connection.take === undefined) throw storeError('the connection cannot upload large files')
      let from = 0
      for await (const piece of rechunk(bytes, PIECE_BLOCKS * BLOCK_BYTES)) {
        const exit = await connection.take(pathOf(name), from, piece, '0600')
        if (exit.code !== 0)
          throw storeError(`${pathOf(name)} could not be written`, exit.stderr, exit.code === undefined)
        from += PIECE_BLOCKS
      }
    },
    async *get(name) {
      const connection = await session()
      for (let from = 0; ; from += PIECE_BLOCKS) {
        const piece = await connection.read?.(pathOf(name), from, PIECE_BLOCKS)
        if (piece === undefined) throw await explainUnreadFile(pathOf(name))
        if (piece.bytes.length > 0) yield piece.bytes
        if (from * BLOCK_BYTES + piece.bytes.length >= piece.size) return
        if (piece.bytes.length < PIECE_BLOCKS * BLOCK_BYTES)
          throw storeError(`${pathOf(name)} ended before its full size was read`)
      }
    },
    async text(name) {
      try {
        const text = await readLimitedText(store.get(name), MAX_TEXT_BYTES)
        if (text === undefined) throw createTooLargeError(`${host}: ${pathOf(name)}`)
        return text
      } catch (error) {
        if (error instanceof DamagedFileError) return undefined
        throw error
      }
    },
    async folders() {
      const argv = ['sh', '-c', LIST_FOLDERS_SCRIPT, 'runbook-store-folders', path]
      const [exit] = await (await session()).probe([{ argv, env: {} }], { timeoutMs: 30_000 })
      if (exit === undefined) throw storeError('it does not answer')
      if (exit.code !== 0) throw storeError(`${path} cannot be listed`)
      return exit.stdout.split('\n').filter(line => line !== '')
    },
    async remove(name) {
      const connection = await session()
      const exit = await connection.exec(
        { argv: ['rm', '-rf', '--', pathOf(name)], env: {} },
        { job: `store.remove.${name}`, timeoutMs: STALL_SECONDS * 1000, onLine: () => undefined },
      )
      if (exit.code !== 0)
        throw storeError(`${pathOf(name)} could not be removed`, exit.stderr, exit.code === undefined)
    },
  }
  return store
}

const LIST_FOLDERS_SCRIPT = `[ -d "$1" ] || exit 0
for one in "$1"/*/; do
  [ -d "$one" ] || continue
  one=\${one%/}
  echo "\${one##*/}"
done`
