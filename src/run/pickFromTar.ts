import type { ArchiveSelection } from '../plan/step.ts'
import { createReader } from './bytes.ts'
import type { Bytes } from './store.ts'

const BLOCK_BYTES = 512
/** Type flags of tar entries. Entries of the first three types are not files. They hold metadata for the entry that follows. */
const [PAX_HEADER, LONG_PATH, LONG_LINK_PATH, HARD_LINK] = ['x', 'L', 'K', '1']
const MAX_PREFIX_BYTES = 16 * 1024 * 1024

/**
 * The archive is intact, but the requested path or repository cannot be extracted from it. The caller puts the archive's name
 * before the message.
 */
export class SelectionError extends Error {}

/**
 * Filters a tar stream down to the selected entries. The entries are copied byte for byte, so owners, attributes and sparse files
 * are preserved. Always reads the input to its end, so that the caller can verify the checksum of the whole archive.
 */
export async function* pickFromTar(bytes: Bytes, selection: ArchiveSelection): Bytes {
  const isSelected = createTarEntryFilter(selection)
  const reader = createReader(bytes)
  let prefixBlocks: Buffer[] = []
  let overrides: Overrides = {}
  let isEmpty = true
  try {
    for (;;) {
      const block = await reader.collect(BLOCK_BYTES)
      const header = parseTarHeader(block)
      if (!header) break
      const { type, size } = header
      if ([PAX_HEADER, LONG_PATH, LONG_LINK_PATH].includes(type) && size <= MAX_PREFIX_BYTES) {
        const body = await reader.collect(roundUpToBlock(size))
        prefixBlocks.push(block, body)
        overrides = { ...overrides, ...parseOverrides(type, body.subarray(0, size)) }
        continue
      }
      const path = normalizePath(overrides['GNU.sparse.name'] ?? overrides['path'] ?? header.path)
      const linkTarget = normalizePath(overrides['linkpath'] ?? header.linkpath)
      const isWanted = isSelected(path)
      if (isWanted && type === HARD_LINK && !isSelected(linkTarget))
        throw new SelectionError(`has ${path} only as a hard link to ${linkTarget}`)
      if (isWanted) yield Buffer.concat([...prefixBlocks, block])
      for await (const piece of reader.stream(roundUpToBlock(Number(overrides['size'] ?? size))))
        if (isWanted) yield piece
      isEmpty &&= !isWanted
      prefixBlocks = []
      overrides = {}
    }
    for await (const _ of reader.stream(Infinity));
  } finally {
    await reader.close()
  }
  if (isEmpty) throw new SelectionError(`has no ${describeSelection(selection)}`)
  yield Buffer.alloc(2 * BLOCK_BYTES)
}

function describeSelection(selection: ArchiveSelection): string {
  return 'path' in selection ? `file or folder ${selection.path}` : `repository ${selection.repository}`
}

function createTarEntryFilter(selection: ArchiveSelection): (path: string) => boolean {
  if ('path' in selection) return path => `${path}/`.startsWith(`${selection.path}/`)
  return createFilterForRepositoryAndItsBlobs(selection.repository)
}

const DIGEST_IN_LINK_OR_BLOB_PATH = /\/([0-9a-f]{64})\/(?:link|data)$/

/** The filter must be called in archive order. It relies on a registry's archive listing links before the blobs they refer to. */
function createFilterForRepositoryAndItsBlobs(repository: string): (path: string) => boolean {
  const digestsLinkedSoFar = new Set<string>()
  return function filterAssumingLinksPrecedeBlobs(path) {
    const [, digest] = DIGEST_IN_LINK_OR_BLOB_PATH.exec(path) ?? []
    if (isInMetadataFolderOfRepository(path, repository)) {
      if (digest !== undefined) digestsLinkedSoFar.add(digest)
      return true
    }
    const isBlobLinkedEarlier = path.endsWith('/data') && digestsLinkedSoFar.has(digest ?? '')
    const isOutsideStorageLayout = !path.includes('/')
    return isBlobLinkedEarlier || isOutsideStorageLayout
  }
}

function isInMetadataFolderOfRepository(path: string, repository: string): boolean {
  // Match `team/app/_layers` and `team/app/_manifests`, but not the nested repository `team/app/web`. This works because
  // repository names cannot begin with an underscore.
  const startOfLayersOrManifestsFolder = `/${repository}/_`
  return path.replace(/^\w+\/registry\/v2\/repositories/, '').startsWith(startOfLayersOrManifestsFolder)
}

/**
 * Parses a tar header, or returns undefined at the end of the archive.
 * We do not use the `tar` library's parser. A header holds only the start of a long path, and if that part ends with a slash, the
 * library mistakes the file for an empty folder. That happens for every blob in a registry's storage.
 */
function parseTarHeader(block: Buffer) {
  if (block.length < BLOCK_BYTES || block[0] === 0) return undefined
  const readText = (from: number, to: number): string => block.toString('utf8', from, to).replace(/\0.*/s, '')
  const folder = readText(257, 263) === 'ustar' ? readText(345, 500) : ''
  // GNU writes a size of 8 GiB or more in binary.
  const size = block[124] === 0x80 ? block.readUIntBE(130, 6) : Number.parseInt(readText(124, 136), 8)
  const path = folder === '' ? readText(0, 100) : `${folder}/${readText(0, 100)}`
  return { path, size, type: readText(156, 157), linkpath: readText(157, 257) }
}

/**
 * Values from an extended tar header, such as a long path, that override the next entry's own header. The keys are pax keywords.
 */
type Overrides = { readonly [key: string]: string }

/** Parses an extended tar header: either a GNU long name, or pax records of the form 'LENGTH KEY=VALUE\n'. */
function parseOverrides(type: string, body: Buffer): Overrides {
  if (type !== PAX_HEADER)
    return { [type === LONG_PATH ? 'path' : 'linkpath']: body.toString().replace(/\0.*/s, '') }
  const records: [string, string][] = []
  for (let rest = body; ;) {
    const length = Number.parseInt(rest.toString('latin1', 0, 12), 10)
    const [, key, value = ''] = /^\d+ ([^=]+)=(.*)\n$/s.exec(rest.toString('utf8', 0, length)) ?? []
    if (key === undefined) return Object.fromEntries(records)
    records.push([key, value])
    rest = rest.subarray(length)
  }
}

const normalizePath = (path: string): string => path.replace(/^\.\//, '')
const roundUpToBlock = (bytes: number): number => Math.ceil(bytes / BLOCK_BYTES) * BLOCK_BYTES
