import {
  formatImageNameUsedInFlags,
  isDigestExcludedFromCopy,
  isLimitedToNamedImages,
  isTagExcludedFromCopy,
  type RepositoryPair,
} from '../../products/repositoryNames.ts'
import type { SkippedImage } from '../../run/images.ts'
import type { CopyPass } from './lastPush.ts'
import type { Registry } from './registry.ts'
import { fallBackOnStatus } from './requests.ts'
import type { Push } from './vendorApi.ts'

/** A repository's tags, with the last pushes of those that the vendor's API has listed. */
interface Listing {
  readonly tags: ReadonlySet<string>
  readonly pushes: ReadonlyMap<string, Push>
}

/** The lists of one repository in both registries. */
export interface ListedRepository {
  readonly names: RepositoryPair
  readonly inSource: Listing
  /** Undefined if the target has no such repository that can be read. */
  readonly inTarget: Listing | undefined
  /**
   * The tags to copy, in the order of their pushes. If that is unknown, new tags come last: their images would blur what the
   * registries can tell about a tag that differs.
   */
  readonly tags: readonly string[]
  /** True if the source has told when its tags were pushed. */
  readonly isOrdered: boolean
  /** Maps a tag to another one that the target takes for the same. */
  readonly collidingTags: ReadonlyMap<string, string>
  readonly targetOnlyTags: readonly string[]
  /** The digests that the source lists without a tag. */
  readonly untagged: readonly string[]
  /** Charts, and whatever a list that cannot be read may hold. */
  readonly stranded: readonly SkippedImage[]
  /** The reason why the target cannot have this repository. */
  readonly problem: string | undefined
  /** The reason why a push to the target would make private images public. */
  readonly exposure?: string | undefined
}

const NOTHING: Listing = { tags: new Set(), pushes: new Map() }

/** Gitea lists tags in lower case, and finds them in any spelling. */
const ignoresCase = ({ repositories }: Registry): boolean => repositories.vendor === 'Gitea'

export async function listRepository(names: RepositoryPair, pass: CopyPass): Promise<ListedRepository> {
  const { request, source, target } = pass
  const problem = target.repositories.findNameProblem?.(names.target)
  const inSource = await listTags(source, names.source)
  const wanted = [...inSource.tags].filter(tag => !isTagExcludedFromCopy(names, tag, request))
  const isLimited = isLimitedToNamedImages(names, request)
  const [listed, { digests, stranded }] = await Promise.all([
    problem === undefined ? listTargetTags(names.target, wanted.length > 0 || isLimited, pass) : undefined,
    listUntagged(names, pass),
  ])
  const listedTags = listed?.tags ?? NOTHING.tags
  const { tags, collidingTags, targetTags } = matchSpellings(names, wanted, listedTags, pass)
  const fold = (tag: string): string => (ignoresCase(source) || ignoresCase(target) ? tag.toLowerCase() : tag)
  const sourceTags = new Set([...inSource.tags].map(fold))
  const tagged = new Set([...inSource.pushes.values()].map(({ digest }) => digest))
  const isOrdered = [...inSource.pushes.values()].some(({ atMs }) => !Number.isNaN(atMs))
  // A tag without a time was pushed after the list was read, or is a signature, which Harbor does not list.
  const getRank = (tag: string): number =>
    isOrdered ? inSource.pushes.get(tag)?.atMs || Number.MAX_SAFE_INTEGER : Number(!targetTags.has(tag))
  return {
    names,
    inSource,
    inTarget: listed && { ...listed, tags: targetTags },
    tags: tags.toSorted((a, b) => getRank(a) - getRank(b)),
    isOrdered,
    collidingTags,
    targetOnlyTags: [...listedTags].filter(tag => !sourceTags.has(fold(tag))),
    untagged: digests.filter(digest => !tagged.has(digest)),
    stranded,
    problem,
  }
}

async function listTags(registry: Registry, repository: string): Promise<Listing> {
  const tags = await registry.tags(repository)
  const pushes = tags.size > 0 ? await registry.repositories.listPushes?.(repository) : undefined
  return { tags, pushes: pushes ?? NOTHING.pushes }
}

/** Lists what the source has beside its tags: the digests of all images, and what no copy can bring along. */
async function listUntagged(
  names: RepositoryPair,
  { request, source }: CopyPass,
): Promise<Pick<ListedRepository, 'stranded'> & { readonly digests: readonly string[] }> {
  const { listAllDigests, listCharts, mayExist } = source.repositories
  if (isLimitedToNamedImages(names, request) || !(await mayExist(names.source)))
    return { digests: [], stranded: [] }
  const [digests, charts] = await Promise.all([
    listAllDigests ? listAllDigests(names.source) : [],
    listCharts ? listCharts(names.source) : [],
  ])
  const stranded = (charts ?? ['*.tgz'])
    .filter(file => !isTagExcludedFromCopy(names, file, request))
    .map(file => ({
      image: formatImageNameUsedInFlags(names, file, request),
      why: charts
        ? "a Helm chart outside the registry API; move it with 'helm pull' and 'helm push'"
        : `${source.host} does not answer GET /charts/${names.source}/index.yaml, so Helm charts may be there`,
    }))
  if (digests === undefined && !isDigestExcludedFromCopy(names, 'sha256:*', request))
    stranded.push({
      image: formatImageNameUsedInFlags(names, 'sha256:*', request),
      why: `this login may not list the images without a tag in ${source.host}; a robot of Harbor needs the permission 'List Artifact'`,
    })
  return { digests: digests ?? [], stranded }
}

/**
 * Lists the target's tags. Quay and others refuse to show a repository that does not exist, as they would one that is forbidden.
 * So before any image is pushed, the repository is created by starting an upload, and then has to be readable.
 */
async function listTargetTags(
  repository: string,
  isNeeded: boolean,
  { target, isDryRun }: CopyPass,
): Promise<Listing | undefined> {
  const listing = await listTags(target, repository).catch(fallBackOnStatus([401, 403], undefined))
  if (listing !== undefined) return listing
  if (!isNeeded) return undefined
  if (isDryRun) {
    target.warnings.add(`${target.host} has no repository ${repository} yet, or this login may not read it`)
    return undefined
  }
  await target.repositories.prepare(repository)
  const createRepositoryByTestPush = () => target.acceptsPushes(repository)
  await createRepositoryByTestPush()
  return listTags(target, repository)
}

/** Spells the source's tags and the target's alike, where one of the registries ignores their case. */
function matchSpellings(
  names: RepositoryPair,
  tags: readonly string[],
  targetTags: ReadonlySet<string>,
  { source, target }: CopyPass,
): Pick<ListedRepository, 'tags' | 'collidingTags'> & { readonly targetTags: ReadonlySet<string> } {
  const collidingTags = new Map<string, string>()
  if (ignoresCase(target)) {
    const firstSpellings = new Map<string, string>()
    for (const tag of tags) {
      const lower = tag.toLowerCase()
      const firstSpelling = firstSpellings.get(lower)
      if (firstSpelling === undefined) firstSpellings.set(lower, tag)
      else collidingTags.set(tag, firstSpelling)
      if (tag !== lower)
        target.warnings.add(`${target.host} lists ${names.target}:${tag} as ${lower}; both can be pulled`)
    }
    const tagsInTarget = tags.filter(tag => targetTags.has(tag.toLowerCase()))
    return { tags, collidingTags, targetTags: new Set([...targetTags, ...tagsInTarget]) }
  }
  if (!ignoresCase(source)) return { tags, collidingTags, targetTags }
  source.warnings.add(
    `${source.host} lists its tags in lower case, so a client that spells a new tag with capitals will not find it in ${target.host}`,
  )
  const spellings = new Map([...targetTags].map(tag => [tag.toLowerCase(), tag]))
  const spellAsInTarget = (tag: string): string => (targetTags.has(tag) ? tag : (spellings.get(tag) ?? tag))
  return { tags: tags.map(spellAsInTarget), collidingTags, targetTags }
}
