import {
  findTagSubject,
  isLimitedToDigests,
  isTagExcludedFromCopy,
  type RepositoryPair,
} from '../../products/repositoryNames.ts'
import type { Pass } from './lastPush.ts'
import type { Registry } from './registry.ts'
import { hasStatus } from './requests.ts'

/** A repository's tags, with the digests of those that the vendor's API has listed. */
interface Listing {
  readonly tags: ReadonlySet<string>
  readonly digests: ReadonlyMap<string, string>
}

/** The lists of one repository in both registries. */
export interface ListedRepository {
  readonly names: RepositoryPair
  readonly inSource: Listing
  /** Undefined if the target has no such repository that can be read. */
  readonly inTarget: Listing | undefined
  /** The tags to copy. New ones come last: their images would blur what the registries can tell about a tag that differs. */
  readonly tags: readonly string[]
  /** Maps a tag to another one that the target takes for the same. */
  readonly rivals: ReadonlyMap<string, string>
  readonly targetOnlyTags: readonly string[]
  /** The digests that signature tags name, or that the source lists without a tag. */
  readonly untagged: readonly string[]
  /** The reason why the target cannot have this repository. */
  readonly problem: string | undefined
}

const NOTHING: Listing = { tags: new Set(), digests: new Map() }

/** Gitea lists tags in lower case, and finds them in any spelling. */
const ignoresCase = ({ repositories }: Registry): boolean => repositories.vendor === 'Gitea'

export async function listRepository(names: RepositoryPair, pass: Pass): Promise<ListedRepository> {
  const { request, source, target } = pass
  const problem = target.repositories.findNameProblem?.(names.target)
  const inSource = await listTags(source, names.source)
  const wanted = [...inSource.tags].filter(tag => !isTagExcludedFromCopy(names, tag, request))
  const isLimited = isLimitedToDigests(names, request)
  const [listed, allDigests = []] = await Promise.all([
    problem === undefined ? listTargetTags(names.target, wanted.length > 0 || isLimited, pass) : undefined,
    isLimited ? [] : source.repositories.listAllDigests?.(names.source),
  ])
  const { tags, rivals, targetTags } = matchSpellings(names, wanted, listed?.tags ?? NOTHING.tags, pass)
  const fold = (tag: string): string => (ignoresCase(source) || ignoresCase(target) ? tag.toLowerCase() : tag)
  const sourceTags = new Set([...inSource.tags].map(fold))
  const tagged = new Set(inSource.digests.values())
  return {
    names,
    inSource,
    inTarget: listed && { ...listed, tags: targetTags },
    tags: [...tags.filter(tag => targetTags.has(tag)), ...tags.filter(tag => !targetTags.has(tag))],
    rivals,
    targetOnlyTags: [...(listed?.tags ?? [])].filter(tag => !sourceTags.has(fold(tag))),
    untagged: [
      ...tags.flatMap(tag => findTagSubject(tag) ?? []),
      ...allDigests.filter(digest => !tagged.has(digest)),
    ],
    problem,
  }
}

async function listTags(registry: Registry, repository: string): Promise<Listing> {
  const tags = await registry.tags(repository)
  const digests = tags.size > 0 ? await registry.repositories.listTagDigests?.(repository) : undefined
  return { tags, digests: digests ?? NOTHING.digests }
}

/**
 * Lists the target's tags. Quay and others refuse to show a repository that does not exist, as they would one that is forbidden.
 * So before any image is pushed, the repository is created by starting an upload, and then has to be readable.
 */
async function listTargetTags(
  repository: string,
  isNeeded: boolean,
  { target, look }: Pass,
): Promise<Listing | undefined> {
  try {
    return await listTags(target, repository)
  } catch (error) {
    if (!hasStatus(error, 401, 403)) throw error
  }
  if (!isNeeded) return undefined
  if (look) {
    target.warnings.add(`${target.host} has no repository ${repository} yet, or this login may not read it`)
    return undefined
  }
  await target.repositories.prepare(repository)
  await target.acceptsPushes(repository)
  return listTags(target, repository)
}

/** Spells the source's tags and the target's alike, where one of the registries ignores their case. */
function matchSpellings(
  names: RepositoryPair,
  tags: readonly string[],
  targetTags: ReadonlySet<string>,
  { source, target }: Pass,
): Pick<ListedRepository, 'tags' | 'rivals'> & { readonly targetTags: ReadonlySet<string> } {
  const rivals = new Map<string, string>()
  if (ignoresCase(target)) {
    const firstSpellings = new Map<string, string>()
    for (const tag of tags) {
      const lower = tag.toLowerCase()
      const rival = firstSpellings.get(lower)
      if (rival === undefined) firstSpellings.set(lower, tag)
      else rivals.set(tag, rival)
      if (tag !== lower)
        target.warnings.add(`${target.host} lists ${names.target}:${tag} as ${lower}; both can be pulled`)
    }
    return {
      tags,
      rivals,
      targetTags: new Set([...targetTags, ...tags.filter(tag => targetTags.has(tag.toLowerCase()))]),
    }
  }
  if (!ignoresCase(source)) return { tags, rivals, targetTags }
  source.warnings.add(
    `${source.host} lists its tags in lower case, so a client that spells a new tag with capitals will not find it in ${target.host}`,
  )
  const spellings = new Map([...targetTags].map(tag => [tag.toLowerCase(), tag]))
  return {
    tags: tags.map(tag => (targetTags.has(tag) ? tag : (spellings.get(tag) ?? tag))),
    rivals,
    targetTags,
  }
}
