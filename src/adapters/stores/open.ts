import { existsSync, readFileSync, realpathSync } from 'node:fs'
import { basename, dirname, isAbsolute, join, resolve } from 'node:path'
import { noteChange } from '../terminal/changeLog.ts'
import { decodeIfDigestMatches } from '../../plan/encoding.ts'
import { formatBackupLocation } from '../../plan/show.ts'
import type { StoreAddress } from '../../plan/step.ts'
import type { ReportBadFile } from '../../plan/stored.ts'
import { createSha256 } from '../../run/sha256.ts'
import { type Bytes, IN_USE_FILE, type Store, StoreError, type StoreWatcher } from '../../run/store.ts'
import type { Sessions } from '../../run/runtime.ts'
import { requireSameSandbox } from '../terminal/sandbox.ts'
import { createAgeCipher } from './age.ts'
import { openDirectoryStore } from './directory.ts'
import { openHostFolderStore } from './hostFolder.ts'
import { decryptOpenPgp } from './openpgp.ts'
import type { RawStore } from './raw.ts'
import { openS3Store } from './s3.ts'

export interface OpenStoreOptions {
  readonly folder: string
  readonly secret: (reference: string) => string
  readonly sessions: Sessions
  /** Environment with the proxy settings for S3. */
  readonly env?: NodeJS.ProcessEnv
  readonly reportBadFile?: ReportBadFile | undefined
  readonly watcher?: StoreWatcher | undefined
}

/** Opens the backup store that a playbook declares. Makes no request yet. */
export function openStore(declared: StoreAddress, options: OpenStoreOptions): Store {
  const sandbox = requireSameSandbox(options.folder)
  const store = sandbox === undefined ? declared : moveIntoSandbox(declared, options.folder, sandbox)
  const raw = openRawStore(store, options)
  const cipher = store.age && createAgeCipher(store.age.recipients, store.age.identity, options.secret)
  const noteWrite = () =>
    noteChange(`files were written or removed in the backup store (${formatBackupLocation(declared)})`)
  return {
    async put(name, bytes, expected) {
      // A restore marks its backup as in use before it prompts for confirmation. Do not report that to the user as a change.
      if (basename(name) !== IN_USE_FILE) noteWrite()
      const hash = createSha256()
      let size = 0
      const counted = (async function* (): Bytes {
        for await (const piece of bytes) {
          await hash.update(piece)
          size += piece.length
          yield piece
        }
      })()
      // Do not encrypt a backup's metadata and checksums: they hold no secrets, and listing must work without the key.
      await raw.put(name, cipher && !isStoredUnencrypted(name) ? cipher.encrypt(counted) : counted, expected)
      return { bytes: size, sha256: await hash.digest() }
    },
    discardUnfinished: async name => raw.discardUnfinished?.(name),
    get: name => (cipher && !isStoredUnencrypted(name) ? cipher.decrypt(raw.get(name)) : raw.get(name)),
    opened: decryptOpenPgp,
    text: (name, mayBlock) => raw.text(name, mayBlock),
    folders: async () => [...(await raw.folders())].sort(),
    findArchivedFile: raw.findArchivedFile,
    remove(folder) {
      noteWrite()
      return raw.remove(folder)
    },
    reportBadFile: (file, problem) =>
      options.reportBadFile?.(`${file} in ${formatBackupLocation(declared)}`, problem),
  }
}

/**
 * Redirects a backup store into the sandbox folder, so that a simulation cannot touch real backups. Buckets and folders outside
 * the sandbox become folders inside it. Encryption is turned off, because the sandbox does not have the real key.
 */
function moveIntoSandbox(store: StoreAddress, folder: string, sandbox: string): StoreAddress {
  if ('host' in store) return { host: store.host, path: store.path }
  const place = 's3' in store ? `/${store.s3.bucket}/${store.s3.prefix}` : resolve(folder, store.directory)
  const isInside = followLinks(place).startsWith(`${followLinks(sandbox)}/`)
  return { directory: isInside ? place : join(sandbox, 'stores', resolve(place)) }
}

/** Like `realpath`, but also for a path whose end does not exist yet. */
function followLinks(path: string): string {
  return existsSync(path) ? realpathSync(path) : join(followLinks(dirname(path)), basename(path))
}

function isStoredUnencrypted(name: string): boolean {
  return name.endsWith('.json') || name.endsWith('SHA256SUMS')
}

function openRawStore(
  store: StoreAddress,
  { folder, secret, sessions, env, watcher }: OpenStoreOptions,
): RawStore {
  if ('directory' in store)
    return openDirectoryStore(
      isAbsolute(store.directory) ? store.directory : join(folder, store.directory),
      watcher,
    )
  if ('host' in store) return openHostFolderStore(store.host, store.path, () => sessions.to(store.host))
  const { accessKey, secretKey, sessionToken, ca, ...rest } = store.s3
  return openS3Store({
    ...rest,
    accessKeyId: secret(accessKey.secret),
    secretAccessKey: secret(secretKey.secret),
    ...(sessionToken && { sessionToken: secret(sessionToken.secret) }),
    ...(ca && { ca: readAuthority(ca, folder) }),
    ...(env && { env }),
    ...(watcher && { watcher }),
  })
}

function readAuthority(
  { file, sha256 }: { readonly file: string; readonly sha256: string },
  folder: string,
): string {
  const path = resolve(folder, file)
  const text = existsSync(path) ? decodeIfDigestMatches(readFileSync(path), sha256) : undefined
  if (text !== undefined) return text
  throw new StoreError(
    `${file} is gone or was changed since the plan was made`,
    'restore the file, or make a new plan',
  )
}
