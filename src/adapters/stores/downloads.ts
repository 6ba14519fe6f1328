import { lstat } from 'node:fs/promises'
import { join } from 'node:path'
import { DOWNLOADS_DIR, isPlainFilePath } from '../../plan/fileCopies.ts'
import type { HostName } from '../../plan/step.ts'
import { type Bytes, StoreError } from '../../run/store.ts'
import { openDirectoryStore } from './directory.ts'

/** Saves a host's file as HOST/PATH in the download folder, whole or not at all. Returns its name, relative to `cwd`. */
export async function saveDownload(cwd: string, host: HostName, path: string, bytes: Bytes): Promise<string> {
  const name = `${host}${path}`
  // Windows takes a backslash for a slash.
  if (!isPlainFilePath(`/${name}`) || !isPlainFilePath(path) || /\\/.test(name))
    throw new StoreError(
      `'${name}' cannot be a name in ${DOWNLOADS_DIR}`,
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
        `${path} is a symbolic link, and a download may not leave ${DOWNLOADS_DIR}`,
        'remove the link, then resume',
      )
  }
}
