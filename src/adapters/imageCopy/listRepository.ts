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

/** A repository's tags. `pushes` has the digest and push time of each tag for which the registry's own API reports them. */
interface Listing {
  readonly tags: ReadonlySet<string>
  readonly pushes: ReadonlyMap<string, Push>
}

/** The contents of one repository in the source registry and in the target registry. */
export interface ListedRepository {
  readonly names: RepositoryPair
  readonly inSource: Listing
  /** Undefined if the repository is missing from the target registry, or if we cannot read it there. */
  readonly inTarget: Listing | undefined
  /**
   * The tags to copy, oldest push first. Without push times, the tags that already exist in the target registry go first. Their
   * conflicts are resolved by looking at which images each registry stores, so that must happen before we add images.
   */
  readonly tags: readonly string[]
  /** True if the source registry reports push times, so that `tags` is sorted by push time. */
  readonly isOrdered: boolean
  /** Maps a tag to another tag that differs only in case, such as `V1` and `v1`, if the target registry ignores case. */
  readonly collidingTags: ReadonlyMap<string, string>
  readonly targetOnlyTags: readonly string[]
  /** The digests of the untagged images in the source registry. */
  readonly untagged: readonly string[]
  /** Content that we cannot copy, such as Helm charts. Content that the source registry refuses to list appears as a wildcard. */
  readonly stranded: readonly SkippedImage[]
  /**
   * An error message if this repository cannot be copied to the target registry, for example because its name is invalid there.
   */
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
  // Sort tags without a push time last. They were either pushed after we read the times, or are signatures, which Harbor omits.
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

/**
 * Lists the digests of all images in the source repository, including untagged images. Also reports content that we cannot
 * copy, such as Helm charts.
 */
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
      why: `this login may not list the untagged images in ${source.host}; a Harbor robot account needs the permission 'List Artifact'`,
    })
  return { digests: digests ?? [], stranded }
}

/**
 * Lists a repository's tags in the target registry. Some registries, such as Quay, answer "access denied" for a repository that
 * does not exist. After that answer, we create the repository and try again. No image is pushed until the listing works.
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

/** If one of the registries ignores the case of tags, adjusts the tag lists so that `V1` and `v1` count as the same tag. */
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
