import { tryDecodeText } from '../plan/encoding.ts'
import type { StoreAddress } from '../plan/step.ts'
import type { ReadLocal } from './localFile.ts'
import { isObject } from '../plan/check.ts'
import type { BundledArchive, BundledPackage, BundleSpec, BundledFile } from './bundleSpec.ts'
import { undefinedOnError } from '../plan/undefinedOnError.ts'

/** File name of the manifest inside an offline bundle folder. */
export const BUNDLE_LIST = 'bundle.json'

/** Content of a bundle manifest. Paths are relative to the bundle folder. */
export interface BundleList {
  readonly format: 'runbook.bundle/1'
  readonly archives: readonly Omit<BundledArchive, 'wrong'>[]
  readonly packages: readonly Omit<BundledPackage, 'wrong'>[]
}

/** Reads the manifest of an offline bundle. A missing or truncated file is an error only if a step needs that file. */
export function resolveBundle(folder: string, read: ReadLocal, store?: StoreAddress): BundleSpec {
  const inBundle = (file: string): string => `${folder.replace(/\/+$/, '')}/${file}`
  const name = inBundle(BUNDLE_LIST)
  const location = { folder, ...(store && { store }) }
  const emptyBundle = { ...location, archives: [], packages: [] }
  const content = read(name)
  if (content === 'missing') return { ...emptyBundle, unusable: `${name} does not exist` }
  if (typeof content === 'string') return { ...emptyBundle, unusable: `${name} cannot be read` }
  const text = tryDecodeText(content, name)
  if (typeof text !== 'string') return { ...emptyBundle, unusable: text.message }
  const list = parseBundleManifest(text)
  if (list === undefined)
    return { ...emptyBundle, unusable: `${name} is not a file list written by \`runbook bundle\`` }
  const checkSize = <Entry extends BundledFile>(entry: Entry): Entry => {
    const file = inBundle(entry.file)
    const bytes = read.size?.(file)
    const located = { ...entry, file }
    if (bytes === undefined) return store ? located : { ...located, wrong: 'does not exist' }
    if (bytes === entry.bytes) return located
    return { ...located, wrong: `has ${bytes} bytes, but should have ${entry.bytes}` }
  }
  return { ...location, archives: list.archives.map(checkSize), packages: list.packages.map(checkSize) }
}

export function parseBundleManifest(text: string): BundleList | undefined {
  const list = undefinedOnError((): unknown => JSON.parse(text))
  if (!isObject(list) || list['format'] !== 'runbook.bundle/1') return undefined
  const { archives, packages } = list
  if (!Array.isArray(archives) || !archives.every(isBundledImageArchive)) return undefined
  if (!Array.isArray(packages) || !packages.every(isPackage)) return undefined
  return { format: 'runbook.bundle/1', archives, packages }
}

/** True for a valid manifest entry whose path stays inside the bundle folder. */
function isValidBundleFileEntry(entry: unknown): entry is BundledFile & { readonly [key: string]: unknown } {
  if (!isObject(entry)) return false
  const { file, sha256, bytes } = entry
  return (
    typeof file === 'string' &&
    /^[A-Za-z0-9][\w.+~:-]*(\/[A-Za-z0-9][\w.+~:-]*)*$/.test(file) &&
    typeof sha256 === 'string' &&
    /^[0-9a-f]{64}$/.test(sha256) &&
    Number.isSafeInteger(bytes)
  )
}

function isBundledImageArchive(entry: unknown): entry is BundledArchive {
  if (!isValidBundleFileEntry(entry)) return false
  const { product, version, image, unpackedBytes } = entry
  return (
    (product === 'ucp' || product === 'dtr') &&
    typeof version === 'string' &&
    typeof image === 'string' &&
    Number.isSafeInteger(unpackedBytes)
  )
}

function isPackage(entry: unknown): entry is BundledPackage {
  return isValidBundleFileEntry(entry) && typeof entry['engine'] === 'string'
}
