import { lstat } from 'node:fs/promises'
import { join } from 'node:path'
import { DOWNLOADS_DIR, isPlainFilePath } from '../../plan/fileCopies.ts'
import type { HostName } from '../../plan/step.ts'
import { type Bytes, StoreError } from '../../run/store.ts'
import { openDirectoryStore } from './directory.ts'

/** Atomically saves a file from a host as HOST/PATH in the download folder. Returns the saved file's path, relative to `cwd`. */
export async function saveDownload(cwd: string, host: HostName, path: string, bytes: Bytes): Promise<string> {
  const name = `${host}${path}`
  // Reject backslashes too, because Windows treats them as path separators.
  if (!isPlainFilePath(`/${name}`) || !isPlainFilePath(path) || /\\/.test(name))
    throw new StoreError(
      `'${name}' is not a valid file name in ${DOWNLOADS_DIR}`,
      "fetch a path without '..' and backslashes",
    )
  const folder = join(cwd, DOWNLOADS_DIR)
  await requireNoLinks(folder, name)
  await openDirectoryStore(folder).put(name, bytes)
  return `${DOWNLOADS_DIR}/${name}`
}

async function requireNoLinks(folder: string, name: string): Promise<void> {
  let path = folder
  for (const part of ['', ...name.split('/')]) {
    path = join(path, part)
    const status = await lstat(path).catch(() => undefined)
    if (status?.isSymbolicLink())
      throw new StoreError(
        `${path} is a symbolic link, and downloads must stay inside ${DOWNLOADS_DIR}`,
        'remove the link, then resume',
      )
  }
}
