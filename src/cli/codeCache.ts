import type { createHash } from 'node:crypto'
import {
  closeSync,
  existsSync,
  fstatSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import { getAsset, isSea } from 'node:sea'
import { pathToFileURL } from 'node:url'
import { Script } from 'node:vm'
import { getXdgUserFolder } from '../hosts/login/home.ts'

/**
 * Loads runbook's bundled JavaScript files (chunks) on demand, using a cache of V8's compiled code. With ES modules and
 * Node's own compile cache, `validate` takes 100 ms more processor time, and `plan` 200 ms (Node.js 26.15).
 */
export interface ChunkLoader {
  readonly load: (name: string) => unknown
  /** Caches V8's compiled code, which contains no secrets, to speed up the next start. Ignores write errors. */
  readonly saveCache: () => void
}

/** Creates a loader for runbook's bundled JavaScript files. Compiled code is cached in `cacheFile`, if given. */
export function createChunkLoader(folder: string, cacheFile: string | undefined): ChunkLoader {
  const nodeRequire = createRequire(join(folder, 'main.cjs'))
  const hash = (bytes: Uint8Array): Buffer => {
    const crypto = nodeRequire('node:crypto') as { readonly createHash: typeof createHash }
    return crypto.createHash('sha256').update(bytes).digest()
  }
  const compiled = cacheFile === undefined ? new Map<string, Buffer>() : readCodeCache(cacheFile, hash)
  const loaded = new Map<string, { readonly module: { exports: unknown }; readonly script: Script }>()
  const folderUrl = pathToFileURL(folder).href
  let isCacheStale = false
  /** True if the cache belongs to this build. The first chunk's name tells us, as it contains a hash of all other chunks. */
  let isCacheOfThisBuild: boolean | undefined

  const load = (name: string): unknown => {
    const existing = loaded.get(name)
    if (existing !== undefined) return existing.module.exports
    const filename = `${folder}/${name}`
    const cachedData = compiled.get(name)
    const script = new Script(isSea() ? getAsset(name, 'utf8') : readFileSync(filename, 'utf8'), {
      filename,
      ...(cachedData !== undefined && { cachedData }),
    })
    const isCached = cachedData !== undefined && script.cachedDataRejected !== true
    isCacheStale ||= !isCached
    isCacheOfThisBuild ??= isCached
    const module: { exports: unknown } = { exports: {} }
    loaded.set(name, { module, script })
    const require = (id: string): unknown =>
      id.endsWith('.cjs') ? load(id.replace('./', '')) : nodeRequire(id)
    const run = script.runInThisContext() as (...args: readonly unknown[]) => void
    run(module.exports, require, module, filename, folder, `${folderUrl}/${name}`)
    return module.exports
  }
  return {
    load,
    saveCache() {
      if (cacheFile === undefined || !isCacheStale) return
      // Keep the cached chunks that we did not load this time. The same command may need them when run with other arguments.
      const codeByChunk = new Map(isCacheOfThisBuild ? compiled : [])
      for (const [name, { script }] of loaded) codeByChunk.set(name, script.createCachedData())
      const parts = [...codeByChunk]
      const index = JSON.stringify(parts.map(([name, { length }]) => [name, length]))
      const body = Buffer.concat([Buffer.from(`${index}\n`), ...parts.map(([, bytes]) => bytes)])
      try {
        // Create only the cache folder and its parent, never a missing home folder.
        for (const parent of [dirname(dirname(cacheFile)), dirname(cacheFile)])
          if (!existsSync(parent)) mkdirSync(parent, { mode: 0o700 })
        writeFileSync(`${cacheFile}.${process.pid}`, Buffer.concat([hash(body), body]), { mode: 0o600 })
        renameSync(`${cacheFile}.${process.pid}`, cacheFile)
      } catch {
        // The code cache is optional. If it cannot be written, the next start compiles from source again.
      }
    },
  }
}

const CHECKSUM_BYTES = 32

/**
 * Reads V8's cached compiled code for each bundled JavaScript file. This code will be executed, so the cache is ignored if
 * it is damaged or if another user could have written it.
 */
function readCodeCache(cacheFile: string, hash: (bytes: Uint8Array) => Buffer): ReadonlyMap<string, Buffer> {
  const codeByChunk = new Map<string, Buffer>()
  let file: number | undefined
  try {
    file = openSync(cacheFile, 'r')
    const { uid, mode } = fstatSync(file)
    if (uid !== process.getuid?.() || (mode & 0o022) !== 0) return codeByChunk
    const bytes = readFileSync(file)
    const body = bytes.subarray(CHECKSUM_BYTES)
    if (!hash(body).equals(bytes.subarray(0, CHECKSUM_BYTES))) return codeByChunk
    let offset = body.indexOf('\n') + 1
    for (const [name, length] of JSON.parse(body.toString('utf8', 0, offset)) as [string, number][]) {
      codeByChunk.set(name, body.subarray(offset, offset + length))
      offset += length
    }
  } catch {
    // The cache is missing or unreadable, so everything is compiled from source.
  } finally {
    if (file !== undefined) closeSync(file)
  }
  return codeByChunk
}

/** Returns the file that caches V8's compiled code for a runbook command, or undefined if no cache is used. */
export function getV8CodeCachePath(command: string | undefined, env: NodeJS.ProcessEnv): string | undefined {
  if (command === undefined || command === 'demo' || !/^[a-z][a-z-]{0,30}$/.test(command)) return undefined
  const folder = getXdgUserFolder('cache', env)
  return folder && join(folder, 'runbook', `${command}.code`)
}
