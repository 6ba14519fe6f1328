import { createHash } from 'node:crypto'
import { createReadStream, existsSync, mkdirSync, renameSync, rmSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import { fetchAndMaskSecrets, listSecretReferences } from '../../adapters/secrets/secrets.ts'
import { openStore } from '../../adapters/stores/open.ts'
import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { currentProcessId } from '../../adapters/terminal/thisProcess.ts'
import { formatBackupLocation } from '../../plan/show.ts'
import { formatBytes } from '../../plan/size.ts'
import type { StoreAddress } from '../../plan/step.ts'
import { BUNDLE_LIST, parseBundleManifest } from '../../playbook/resolveBundle.ts'
import type { Bytes } from '../../run/store.ts'
import { openSessions } from '../../run/runtime.ts'
import { failOnStoreError } from '../backups/backups.ts'
import type { BundledFile, BundleSpec } from '../../playbook/bundleSpec.ts'

/** Downloads the offline bundle's missing files from its store, and verifies each file's checksum. */
export async function fetchMissingBundleFiles(
  files: readonly BundledFile[],
  bundle: BundleSpec,
  folder: string,
  io: Pick<Io, 'err' | 'env'>,
): Promise<void> {
  const missing = files.filter(entry => !existsSync(resolve(folder, entry.file)))
  if (!bundle.store || missing.length === 0) return
  const location = formatBackupLocation(bundle.store)
  const store = await openBundleStore(bundle.store, folder, io)
  for (const { file, sha256, bytes } of missing) {
    io.err(`${file}: fetching ${formatBytes(bytes)} from ${location}\n`)
    const path = resolve(folder, file)
    const tempPath = `${path}.${String(currentProcessId().pid)}.part`
    mkdirSync(dirname(path), { recursive: true })
    const hash = createHash('sha256')
    const hashChunks = async function* (from: Bytes): Bytes {
      for await (const chunk of from) {
        hash.update(chunk)
        yield chunk
      }
    }
    try {
      const name = file.slice(bundle.folder.replace(/\/+$/, '').length + 1)
      await failOnStoreError(writeFile(tempPath, hashChunks(store.get(name))))
      const actualDigest = hash.digest('hex')
      if (actualDigest !== sha256)
        throw new CommandError(
          'refused',
          `${name} in ${location} is damaged or was replaced: its sha256 is ${actualDigest.slice(0, 12)}, but should be ${sha256.slice(0, 12)}`,
          `run \`runbook bundle\` again on a machine with internet access, and copy its ${BUNDLE_LIST} here; nothing was changed`,
        )
      renameSync(tempPath, path)
    } finally {
      rmSync(tempPath, { force: true })
    }
  }
}

/**
 * Opens the S3 bucket before the offline bundle is built, so that wrong credentials fail early.
 * Returns a function that uploads the bundle.
 */
export async function openBucket(
  address: StoreAddress,
  folder: string,
  io: Pick<Io, 'err' | 'env'>,
): Promise<(files: readonly Omit<BundledFile, 'wrong'>[], from: string) => Promise<void>> {
  const location = formatBackupLocation(address)
  const store = await openBundleStore(address, folder, io)
  const remoteList = parseBundleManifest((await failOnStoreError(store.text(BUNDLE_LIST))) ?? '')
  const remoteFiles = [...(remoteList?.archives ?? []), ...(remoteList?.packages ?? [])]
  const remoteDigests = new Map(remoteFiles.map(({ file, sha256 }) => [file, sha256]))
  return async (files, from) => {
    for (const { file, sha256, bytes } of files) {
      if (remoteDigests.get(file) === sha256) continue
      io.err(`${file}: putting ${formatBytes(bytes)} into ${location}\n`)
      await failOnStoreError(store.put(file, createReadStream(join(from, file)), () => bytes))
    }
    await failOnStoreError(store.put(BUNDLE_LIST, createReadStream(join(from, BUNDLE_LIST))))
  }
}

async function openBundleStore(store: StoreAddress, folder: string, { env }: Pick<Io, 'env'>) {
  const secret = await fetchAndMaskSecrets(listSecretReferences([store]), { env, folder })
  const sessions = openSessions({}, () => Promise.reject(new Error('an S3 store needs no SSH connection')))
  return openStore(store, { folder, secret, sessions, env })
}
