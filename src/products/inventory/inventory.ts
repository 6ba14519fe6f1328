import { INVENTORY_FORMAT } from './script.ts'

/** A tag of a registry, such as 'team/app:1.4'. */
export type ListedTag = {
  readonly tag: string
  /** The digest of the tag's manifest; '' if the registry gave none. */
  readonly digest: string
  /** Why the pull of the tag failed. Absent if it worked. */
  readonly fault?: string
  /** True if the failure says nothing about the image, such as a timeout. */
  readonly isUnchecked?: true
}

/** The list of a registry's tags, with the result of a test pull for each tag. */
export type Inventory = {
  readonly tags: readonly ListedTag[]
  /** True if the list has all of the registry's tags. */
  readonly isWhole: boolean
  /** Set if the listing has another page. That page begins after the repository with this name. */
  readonly more?: string
  readonly unlisted?: never
}

/**
 * The reason why a registry did not list its images. `isDenied` means that the registry works, but refused
 * the login (HTTP 401 or 403).
 */
export type InventoryFailure = {
  readonly unlisted: string
  readonly isDenied: boolean
  readonly tags?: never
  readonly isWhole?: never
}

const toFailure = (why: string, isDenied = false): InventoryFailure => ({ unlisted: why, isDenied })

/** Parses the output of the inventory script. Returns undefined if the text is incomplete or something else. */
export function parseInventory(text: string): Inventory | InventoryFailure | undefined {
  const [format, ...lines] = text.trimEnd().split('\n')
  const [ending = '', detail = ''] = lines.pop()?.split(' ') ?? []
  if (format !== INVENTORY_FORMAT) return undefined
  const hasListingFailed = ending === 'unlisted'
  const isDenied = hasListingFailed && (detail === '401' || detail === '403')
  if (isDenied) return toFailure(`the playbook's login may not list the images (HTTP ${detail})`, isDenied)
  if (hasListingFailed) return toFailure(`the registry ${describeAnswer(detail)}`)
  const tags = lines.flatMap(line => parseTag(line) ?? [])
  const [isWhole, isSample, hasNextPage] = [ending === 'end', ending === 'sampled', ending === 'more']
  if (tags.length < lines.length || !(isWhole || isSample || hasNextPage)) return undefined
  return { tags, isWhole, ...(hasNextPage && { more: detail }) }
}

/**
 * Parses the result of test-pulling a few tags.
 * The pulls have short timeouts, so a pull that times out is reported as "did not answer in time", and not as a broken tag.
 */
export function parsePullSample(text: string): Inventory | InventoryFailure | undefined {
  const inventory = parseInventory(text)
  if (!inventory?.tags) return inventory
  const timedOutCount = listUncheckedTags(inventory).length
  const provesDamage = listBrokenTags(inventory).length > 0
  const isConclusive = provesDamage || timedOutCount === 0
  if (isConclusive) return inventory
  const share = formatTagShare(timedOutCount, inventory.tags.length)
  return toFailure(`the registry did not answer in time for ${share}`)
}

/**
 * HTTP statuses that say nothing about an image: the registry is slow, busy or down, or the token has expired.
 * curl prints '000' if there was no response.
 */
const STATUSES_WITHOUT_VERDICT = ['000', '401', '403', '408', '429', '502', '503', '504']

function parseTag(line: string): ListedTag | undefined {
  const [, tag, digest = '', part, status = ''] =
    /^(?:ok|broken) ([\w./-]+:[\w.-]+) (?:-|(\w+:\w+))(?: (manifest|layer) (\w+))?$/.exec(line) ?? []
  if (tag === undefined) return undefined
  if (part === undefined) return { tag, digest }
  const subject = part === 'layer' ? 'a layer' : 'a manifest'
  const isMissing = status === '404' || status === 'empty'
  const fault = isMissing ? `${subject} is missing` : `for ${subject}, the registry ${describeAnswer(status)}`
  return { tag, digest, fault, ...(STATUSES_WITHOUT_VERDICT.includes(status) && { isUnchecked: true }) }
}

function describeAnswer(httpStatus: string): string {
  return httpStatus === '000' || httpStatus === '' ? 'does not answer' : `answers HTTP ${httpStatus}`
}

export function listBrokenTags({ tags }: Pick<Inventory, 'tags'>): readonly ListedTag[] {
  return tags.filter(({ fault, isUnchecked }) => fault !== undefined && !isUnchecked)
}

/** Lists the tags that are not known to be broken. */
export function listPullableTags({ tags }: Pick<Inventory, 'tags'>): readonly ListedTag[] {
  return tags.filter(({ fault, isUnchecked }) => fault === undefined || isUnchecked)
}

export function listUncheckedTags({ tags }: Pick<Inventory, 'tags'>): readonly ListedTag[] {
  return tags.filter(({ isUnchecked }) => isUnchecked)
}

/** The result of comparing the tags that a registry should have with the tags that it actually has. */
export interface Comparison {
  readonly expected: number
  /** Expected tags that cannot be pulled, or that the registry does not list. */
  readonly missing: readonly ListedTag[]
  /** Expected tags whose test pull was inconclusive, for example because of a timeout. */
  readonly unchecked: readonly ListedTag[]
  /** Expected tags that can still be pulled, but now point to a different image. */
  readonly moved: readonly ListedTag[]
  /** Tags that were not expected, and cannot be pulled either. */
  readonly otherBroken: readonly ListedTag[]
}

export const TAG_IS_GONE = 'the tag is gone'

export function compareInventories(expected: readonly ListedTag[], actual: readonly ListedTag[]): Comparison {
  const found = new Map(actual.map(entry => [entry.tag, entry]))
  const expectedNames = new Set(expected.map(({ tag }) => tag))
  const current = expected.map(({ tag, digest }) => found.get(tag) ?? { tag, digest, fault: TAG_IS_GONE })
  return {
    expected: expected.length,
    missing: listBrokenTags({ tags: current }),
    unchecked: listUncheckedTags({ tags: current }),
    moved: current.filter(({ fault, digest }, i) => fault === undefined && digest !== expected[i]?.digest),
    otherBroken: listBrokenTags({ tags: actual }).filter(({ tag }) => !expectedNames.has(tag)),
  }
}

export function formatCount(count: number): string {
  return String(count).replaceAll(/\B(?=(\d{3})+$)/g, ',')
}

/** Formats a share such as '4,810 of 4,812 tags'. */
export function formatTagShare(part: number, total: number): string {
  return `${formatCount(part)} of ${formatCount(total)} ${total === 1 ? 'tag' : 'tags'}`
}

/**
 * Returns the words that tell the user how the image tags were verified.
 * @param usesStorage true if most layers were looked up in the storage folder, and not pulled
 */
export function describeHowTagsWereVerified(usesStorage: boolean): {
  readonly claim: string
  readonly method: readonly string[]
} {
  if (!usesStorage) return { claim: 'can be pulled', method: [] }
  const method = [
    'all manifests and one layer of each repository were pulled;',
    'the other layers were checked in the storage',
  ]
  return { claim: 'found with all layers', method }
}

const NAMED_TAGS = 3

/** Names the first few tags, and counts the others. */
export function nameSomeTags(tags: readonly ListedTag[]): string {
  const names = tags.slice(0, NAMED_TAGS).map(({ tag, fault }) => (fault ? `${tag} (${fault})` : tag))
  const more = tags.length - names.length
  return `${names.join(', ')}${more > 0 ? ` and ${formatCount(more)} more` : ''}`
}
