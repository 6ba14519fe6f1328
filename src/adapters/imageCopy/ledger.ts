/**
 * The ledger is a log of the copies between two registries. For each tag, it stores the digest that the tag had when both
 * registries were last in sync. If the tag differs later, comparing with that digest shows which registry has changed.
 *
 * The file has one JSON line per update, and the last line for a tag wins. Copies in both directions use the same file.
 */
import { hash } from 'node:crypto'
import { appendFileSync, closeSync, fsyncSync, mkdirSync, openSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { getProperty, parseJson, stringOrEmpty } from '../../os/text.ts'
import type { RepositoryPair } from '../../products/repositoryNames.ts'
import type { CopyOptions, OpenImageCopy } from '../../run/images.ts'
import { ignoreOwnFolder } from '../terminal/gitignore.ts'

export interface Ledger {
  /**
   * Returns the digest that a tag had when both registries were last in sync. Pass the tag's current digests too, as they show
   * whether an interrupted push succeeded.
   */
  readonly get: (
    names: RepositoryPair,
    tag: string,
    sourceDigest?: string,
    targetDigest?: string,
  ) => string | undefined
  /**
   * Logs a push as pending before it starts. If this process is killed, the next run can then tell our push from a client's
   * push.
   */
  readonly announce: (names: RepositoryPair, tag: string, digest: string) => void
  /**
   * Stores the digest that a tag had when both registries were last in sync.
   * @param isEqual true if both registries still have this digest; omit it if the tag has since changed in one registry
   */
  readonly set: (names: RepositoryPair, tag: string, digest: string, isEqual?: true) => void
  /** Records that the target registry has accepted our push, so the tag now has this digest in both registries. */
  readonly confirmPush: (names: RepositoryPair, tag: string, digest: string) => void
  /**
   * True if runbook itself pushed this tag to the target registry. If `digest` is given, the pushed image must have that
   * digest.
   */
  readonly hasPushed: (names: RepositoryPair, tag: string, digest?: string) => boolean
  /** True if the current command has already seen that the tag has this digest in both registries. */
  readonly isVerified: (names: RepositoryPair, tag: string, digest: string) => boolean
  /**
   * Tells whether we have already seen this tag with this digest in both registries, and in which command. Returns undefined if
   * the caller has to query the target registry.
   */
  readonly findAgreement: (
    names: RepositoryPair,
    tag: string,
    digest: string,
  ) => 'this command' | 'earlier' | undefined
  /**
   * Returns an error message if the log file could not be read or written. The copy then continues with the entries in memory.
   */
  readonly problem: () => string | undefined
  readonly close: () => void
}

interface TagSyncState {
  readonly digest?: string | undefined
  readonly isEqual?: true | undefined
  /** An announced push, as 'HOST@DIGEST'. */
  readonly sent?: string | undefined
  /** The host name of the registry to which runbook pushed the image with `digest`. */
  readonly pushedTo?: string | undefined
}

const FORMAT = 'runbook.ledger/1'

/** Opens the log of earlier copies between two registries. If `place` is undefined, the log is kept in memory and not saved. */
export function openLedger({ copy, into, keepNewer }: OpenImageCopy, place: CopyOptions['ledger']): Ledger {
  const [sourceHost, targetHost] = [new URL(copy.url).host, new URL(into.url).host]
  const id = hash('sha256', [sourceHost, targetHost].sort().join(' ')).slice(0, 16)
  const path = place && join(place.runsDir, 'ledgers', `${id}.jsonl`)
  const formatKey = ({ source, target }: RepositoryPair, tag: string): string =>
    [`${sourceHost}/${source}:${tag}`, `${targetHost}/${target}:${tag}`].sort().join(' ')
  let entries = new Map<string, TagSyncState>()
  let file: number | undefined
  let problem: string | undefined
  const useFile = (action: (path: string) => void): void => {
    if (path === undefined || problem !== undefined) return
    try {
      action(path)
    } catch (error) {
      problem = `the copy history in ${path} cannot be used, so a later copy may not know in which registry a tag has changed: ${(error as Error).message}`
    }
  }
  useFile(path => (entries = readLedger(path)))
  const write = (tags: string, entry: TagSyncState): void => {
    entries.set(tags, entry)
    if (place?.isReadOnly !== true)
      useFile(path =>
        appendFileSync((file ??= openToAppend(path)), `${JSON.stringify({ tags, ...entry })}\n`),
      )
  }
  return {
    get(names, tag, sourceDigest = '', targetDigest = '') {
      const { digest, sent } = entries.get(formatKey(names, tag)) ?? {}
      if (sent === `${targetHost}@${targetDigest}`) return targetDigest
      return sent === `${sourceHost}@${sourceDigest}` ? sourceDigest : digest
    },
    announce(names, tag, digest) {
      const tags = formatKey(names, tag)
      place?.verified?.delete(tags)
      write(tags, { digest: entries.get(tags)?.digest, sent: `${targetHost}@${digest}` })
    },
    set(names, tag, digest, isEqual) {
      const tags = formatKey(names, tag)
      if (isEqual) place?.verified?.set(tags, digest)
      else place?.verified?.delete(tags)
      const before = entries.get(tags)
      if (before?.digest !== digest || before.isEqual !== isEqual || before.sent !== undefined)
        write(tags, { digest, isEqual, pushedTo: before?.digest === digest ? before.pushedTo : undefined })
    },
    confirmPush(names, tag, digest) {
      const tags = formatKey(names, tag)
      place?.verified?.set(tags, digest)
      write(tags, { digest, isEqual: true, pushedTo: targetHost })
    },
    hasPushed(names, tag, digest) {
      const entry = entries.get(formatKey(names, tag))
      return entry?.pushedTo === targetHost && (digest === undefined || digest === entry.digest)
    },
    isVerified: (names, tag, digest) => place?.verified?.get(formatKey(names, tag)) === digest,
    findAgreement(names, tag, digest) {
      // Clients already push to the target registry, so our saved digests may be out of date.
      if (keepNewer) return undefined
      const tags = formatKey(names, tag)
      if (place?.verified?.get(tags) === digest) return 'this command'
      const entry = entries.get(tags)
      return place?.isTrusted && entry?.isEqual && entry.digest === digest ? 'earlier' : undefined
    },
    problem: () => problem,
    close() {
      const open = file
      if (open === undefined) return
      useFile(() => fsyncSync(open))
      closeSync(open)
    },
  }
}

function openToAppend(path: string): number {
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 })
  ignoreOwnFolder(path)
  const file = openSync(path, 'a', 0o600)
  // Start with a newline, in case an earlier process was killed in the middle of writing a line.
  const formatLine = JSON.stringify({ format: FORMAT })
  appendFileSync(file, `\n${formatLine}\n`)
  return file
}

function readLedger(path: string): Map<string, TagSyncState> {
  try {
    return new Map(readFileSync(path, 'utf8').split('\n').flatMap(parseLedgerLine))
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return new Map()
    throw error
  }
}

/** Parses one line of the log of earlier copies. Returns an empty array for the format header and for a truncated line. */
function parseLedgerLine(line: string): readonly (readonly [string, TagSyncState])[] {
  const json = parseJson(line)
  const readText = (name: string) => stringOrEmpty(getProperty(json, name)) || undefined
  const sourceAndTargetTag = readText('tags')
  if (sourceAndTargetTag === undefined) return []
  const isEqual = getProperty(json, 'isEqual') === true ? true : undefined
  const [digest, sent, pushedTo] = ['digest', 'sent', 'pushedTo'].map(readText)
  return [[sourceAndTargetTag, { digest, sent, pushedTo, isEqual }]]
}
