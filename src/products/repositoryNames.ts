import type { ImageCopy } from '../plan/step.ts'

/** The options of an image copy that select and rename repositories, resolve conflicts, and allow public access. */
export type Selection = Pick<
  ImageCopy,
  'except' | 'only' | 'map' | 'reverse' | 'preferOld' | 'preferNew' | 'allowPublic' | 'storageCa'
>

export interface RepositoryPair {
  readonly source: string
  readonly target: string
}

/** @see https://github.com/opencontainers/distribution-spec/blob/main/spec.md#pulling-manifests */
const NAME_PART = /^[a-z0-9]+(?:(?:\.|__?|-+)[a-z0-9]+)*$/

export function isRepositoryName(name: string): boolean {
  return name.split('/').every(part => NAME_PART.test(part))
}

/** Returns the first part of a repository's name, which Harbor calls its project. */
export const getNamespace = (repository: string): string => repository.split('/')[0] ?? ''

/** Harbor allows only one separator at a time: https://github.com/goharbor/harbor/blob/main/src/pkg/project/manager.go */
export const isHarborProjectName = (name: string): boolean => /^[a-z0-9]+(?:[._-][a-z0-9]+)*$/.test(name)

export function findHarborNameProblem(name: string): string | undefined {
  const [project = '', ...rest] = name.split('/')
  if (rest.length === 0) return `its new name '${name}' has no project`
  if (isHarborProjectName(project)) return undefined
  return `Harbor refuses the project name '${project}'; rename it with --map`
}

/** True for a valid renaming rule 'OLD=NEW': both sides are repository names with the same number of wildcards. */
export function isValidRepositoryRenameRule(rule: string): boolean {
  const [from = [], to = [], ...rest] = rule.split('=').map(side => side.split('*'))
  return (
    rest.length === 0 &&
    from.length === to.length &&
    [from, to].every(side => isRepositoryName(side.join('x')))
  )
}

/** Returns the text matched by each wildcard of the pattern, or undefined if the name does not match. */
function matchPattern(pattern: string, name: string): readonly string[] | undefined {
  const parts = pattern.split('*').map(part => RegExp.escape(part))
  return new RegExp(`^${parts.join('(.*)')}$`).exec(name)?.slice(1)
}

function parseRenameRule(rule: string, isReversed = false): RepositoryPair {
  const [source = '', target = ''] = isReversed ? rule.split('=').reverse() : rule.split('=')
  return { source, target }
}

/** Renames a repository by the first matching `--map` rule. Without rules the name is kept; if no rule matches, returns undefined. */
export function renameRepository(
  name: string,
  { map, reverse }: Pick<Selection, 'map' | 'reverse'>,
): string | undefined {
  if (map === undefined) return name
  for (const rule of map) {
    const { source, target } = parseRenameRule(rule, reverse)
    const wildcardMatches = matchPattern(source, name)
    if (wildcardMatches)
      return target
        .split('*')
        .map((part, i) => part + (wildcardMatches[i] ?? ''))
        .join('')
  }
  return undefined
}

export const matchesAny = (patterns: readonly string[], name: string): boolean =>
  patterns.some(pattern => matchPattern(pattern, name) !== undefined)

/** A reference is a tag or a digest, and only a digest has a colon. */
export const isTag = (reference: string): boolean => !reference.includes(':')

export const formatImageName = (repository: string, reference: string): string =>
  `${repository}${isTag(reference) ? ':' : '@'}${reference}`

/**
 * Returns a repository's name in the old registry. Flags such as `--only` always use that name, even when
 * images are copied back from the new registry.
 */
export const getRepositoryNameUsedInFlags = (
  { source, target }: RepositoryPair,
  { reverse }: Selection,
): string => (reverse ? target : source)

/** Returns an image's name in the old registry, such as 'team/app:1.0'. */
export function formatImageNameUsedInFlags(
  names: RepositoryPair,
  reference: string,
  selection: Selection,
): string {
  return formatImageName(getRepositoryNameUsedInFlags(names, selection), reference)
}

/**
 * Returns the digest of the image to which a signature or attachment belongs, judging by its tag.
 * cosign uses the tag `sha256-DIGEST.sig`, and OCI referrers use `sha256-DIGEST`.
 */
export function findDigestThatTagDescribes(tag: string): string | undefined {
  return /^sha256-[0-9a-f]{64}(?=$|\.)/.exec(tag)?.[0].replace('-', ':')
}

/** Returns the repository of an `--only` pattern, which may end with a digest. */
export const stripDigest = (pattern: string): string =>
  pattern.replace(/@sha(256:[0-9a-f]{64}|512:[0-9a-f]{128})$/, '')

/** Lists the digests that `--only NAME@DIGEST` names in a repository. */
export function listNamedDigests(names: RepositoryPair, selection: Selection): readonly string[] {
  return (selection.only ?? []).flatMap(pattern => {
    const [name = '', digest] = pattern.split('@')
    if (digest === undefined) return []
    return matchesAny([name], getRepositoryNameUsedInFlags(names, selection)) ? [digest] : []
  })
}

/** True if `--only` selects at most single images from this repository, as in `--only team/app@sha256:…`. */
export function isLimitedToNamedImages(names: RepositoryPair, selection: Selection): boolean {
  const { only: selectedPatterns } = selection
  if (selectedPatterns === undefined) return false
  const isSelectedAsWhole = matchesAny(selectedPatterns, getRepositoryNameUsedInFlags(names, selection))
  return !isSelectedAsWhole
}

export function isTagExcludedFromCopy(names: RepositoryPair, tag: string, selection: Selection): boolean {
  if (matchesAny(selection.except, formatImageNameUsedInFlags(names, tag, selection))) return true
  if (!isLimitedToNamedImages(names, selection)) return false
  const imageThatTagDescribes = findDigestThatTagDescribes(tag) ?? ''
  return !listNamedDigests(names, selection).includes(imageThatTagDescribes)
}

/** True if `--except` excludes an untagged image, either by its digest or by a pattern for all tags, such as `team/app:*`. */
export function isDigestExcludedFromCopy(
  names: RepositoryPair,
  digest: string,
  selection: Selection,
): boolean {
  const allTags = '*'
  return [digest, allTags].some(reference =>
    matchesAny(selection.except, formatImageNameUsedInFlags(names, reference, selection)),
  )
}

/** Pairs each repository to copy with its name in the target registry. `problems` lists invalid names and name collisions. */
export function pairRepositories(
  sources: readonly string[],
  selection: Selection,
): { readonly pairs: readonly RepositoryPair[]; readonly problems: readonly string[] } {
  const only = selection.only?.map(stripDigest) ?? ['*']
  const pairs = new Map<string, RepositoryPair>()
  const problems: string[] = []
  for (const source of sources) {
    const target = renameRepository(source, selection)
    if (target === undefined) continue
    const oldName = getRepositoryNameUsedInFlags({ source, target }, selection)
    if (!matchesAny(only, oldName) || matchesAny(selection.except, oldName)) continue
    const rival = pairs.get(target)
    if (!isRepositoryName(target))
      problems.push(`${source} would be named '${target}', which is not a valid repository name`)
    else if (rival) problems.push(`${rival.source} and ${source} would both be named ${target}`)
    else pairs.set(target, { source, target })
  }
  return { pairs: [...pairs.values()], problems }
}

/**
 * Returns patterns, such as 'team/*', for the repositories in a namespace that `--only`, `--except` and `--map` may select.
 * The patterns use the names in the old registry.
 */
export function listPatternsToCopyOfNamespace(namespace: string, selection: Selection): readonly string[] {
  const wholeNamespace = `${namespace}/*`
  return [wholeNamespace, ...listSubsetsWithOwnRenameRule(wholeNamespace, selection)].flatMap(source => {
    const target = renameRepository(source, selection)
    const isSkippedByRenameRules = target === undefined
    if (isSkippedByRenameRules) return []
    const asUserWouldWriteIt = getRepositoryNameUsedInFlags({ source, target }, selection)
    return mayPassOnlyAndExceptFlags(asUserWouldWriteIt, selection) ? [asUserWouldWriteIt] : []
  })
}

function listSubsetsWithOwnRenameRule(wholeNamespace: string, selection: Selection): readonly string[] {
  const { map: renameRules = [], reverse: isCopyingBack } = selection
  const patterns = renameRules.map(rule => parseRenameRule(rule, isCopyingBack).source)
  const coversAll = (pattern: string): boolean => matchesAny([pattern], wholeNamespace)
  return patterns.filter(pattern => mayOverlap(pattern, wholeNamespace) && !coversAll(pattern))
}

function mayPassOnlyAndExceptFlags(pattern: string, { only = ['*'], except }: Selection): boolean {
  return only.some(wanted => mayOverlap(stripDigest(wanted), pattern)) && !matchesAny(except, pattern)
}

/** True if some name might match both patterns. Only the text before the first wildcard is compared. */
function mayOverlap(a: string, b: string): boolean {
  const [startOfA = '', startOfB = ''] = [a, b].map(pattern => pattern.split('*')[0])
  return startOfA.startsWith(startOfB) || startOfB.startsWith(startOfA)
}

/** Returns the repositories to copy if `--only` names them without wildcards. The source's catalog then need not be listed. */
export function listExactNames({ only, map, reverse }: Selection): readonly string[] | undefined {
  if (only === undefined || only.some(name => name.includes('*'))) return undefined
  const namesInOldRegistry = only.map(stripDigest)
  if (!reverse || !map) return namesInOldRegistry
  const toNameInNewRegistry = (name: string) => renameRepository(name, { map }) ?? []
  return namesInOldRegistry.flatMap(toNameInNewRegistry)
}
