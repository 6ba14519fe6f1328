import { decodeText } from '../plan/encoding.ts'
import type { StoreAddress } from '../plan/step.ts'
import type { ReadLocal } from './localFile.ts'
import type { BundledArchive, BundledFile, BundledPackage, BundleSpec } from './topology.ts'

/** The list of an offline bundle, in its folder. */
export const BUNDLE_LIST = 'bundle.json'

/** What the list says. Paths are relative to the folder. */
export interface BundleList {
  readonly format: 'runbook.bundle/1'
  readonly archives: readonly Omit<BundledArchive, 'wrong'>[]
  readonly packages: readonly Omit<BundledPackage, 'wrong'>[]
}

/**
 * An offline bundle as its list has it, compared with the sizes of its files. What is wrong with it matters only where something of it is needed:
 * a cluster that stands is looked after without it. What the folder lacks may be in the store.
 */
export function resolveBundle(folder: string, read: ReadLocal, store?: StoreAddress): BundleSpec {
  const name = `${folder.replace(/\/+$/, '')}/${BUNDLE_LIST}`
  const own = { folder, ...(store && { store }) }
  const nothing = { ...own, archives: [], packages: [] }
  const content = read(name)
  if (typeof content === 'string')
    return { ...nothing, unusable: `${name} ${content === 'missing' ? 'is not there' : 'cannot be read'}` }
  const list = listIn(decodeText(content))
  if (list === undefined) return { ...nothing, unusable: `${name} is no list of \`runbook bundle\`` }
  const seen = <One extends BundledFile>(one: One): One => {
    const file = `${folder.replace(/\/+$/, '')}/${one.file}`
    const bytes = read.size?.(file)
    const wrong =
      bytes === undefined
        ? store
          ? undefined
          : 'is not there'
        : bytes === one.bytes
          ? undefined
          : `has ${String(bytes)} bytes, and ${String(one.bytes)} are listed`
    return { ...one, file, ...(wrong !== undefined && { wrong }) }
  }
  return { ...own, archives: list.archives.map(seen), packages: list.packages.map(seen) }
}

/** The list in a text; undefined when it is none. */
export function listIn(text: string): BundleList | undefined {
  let list: unknown
  try {
    list = JSON.parse(text)
  } catch {
    return undefined
  }
  if (!isRecord(list) || list['format'] !== 'runbook.bundle/1') return undefined
  const { archives, packages } = list
  const isWhole =
    Array.isArray(archives) &&
    archives.every(isArchive) &&
    Array.isArray(packages) &&
    packages.every(isPackage)
  return isWhole ? { format: 'runbook.bundle/1', archives, packages } : undefined
}

function isRecord(value: unknown): value is { readonly [key: string]: unknown } {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/** A file within the folder, and nowhere else. */
function isFile(one: unknown): one is BundledFile {
  if (!isRecord(one)) return false
  const { file, sha256, bytes } = one
  return (
    typeof file === 'string' &&
    /^[A-Za-z0-9][\w.+~:-]*(\/[A-Za-z0-9][\w.+~:-]*)*$/.test(file) &&
    typeof sha256 === 'string' &&
    /^[0-9a-f]{64}$/.test(sha256) &&
    Number.isSafeInteger(bytes)
  )
}

function isArchive(one: unknown): one is BundledArchive {
  if (!isRecord(one) || !isFile(one)) return false
  const { product, version, image, unpackedBytes } = one as { readonly [key: string]: unknown }
  return (
    (product === 'ucp' || product === 'dtr') &&
    typeof version === 'string' &&
    typeof image === 'string' &&
    Number.isSafeInteger(unpackedBytes)
  )
}

function isPackage(one: unknown): one is BundledPackage {
  return (
    isRecord(one) && isFile(one) && typeof (one as { readonly [key: string]: unknown })['engine'] === 'string'
  )
}
