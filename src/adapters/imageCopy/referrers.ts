/**
 * Referrers are manifests that describe an image, such as signatures and SBOMs. A registry lists them through its referrers API.
 * Without that API, clients keep the list in an index under the image's referrers tag.
 * @see https://github.com/opencontainers/distribution-spec/blob/main/spec.md#listing-referrers
 */
import { getProperty } from '../../os/text.ts'
import type { Json } from '../../plan/step.ts'
import { formatPullScope } from './login.ts'
import { computeManifestDigest, isDigest, type Manifest, OCI_INDEX, parseJsonObject } from './manifest.ts'
import { type CheckedRequest, fetchAllPages } from './requests.ts'

/** The descriptor of a manifest that is attached to an image, such as a signature. Its other fields are copied unchanged. */
export type Referrer = { readonly digest: string }

/** Lists an image's referrers. Returns null if the repository has no referrers API. */
export type ReferrersApi = (repository: string, digest: string) => Promise<readonly Referrer[] | null>

const NO_API_STATUSES = [400, 403, 404, 405, 406, 501]

export function createReferrersApi(request: CheckedRequest, warn: (text: string) => void): ReferrersApi {
  const firstAnswers = new Map<string, ReturnType<ReferrersApi>>()
  const list = async (
    repository: string,
    digest: string,
    statuses: readonly number[],
  ): ReturnType<ReferrersApi> => {
    const first = `/v2/${repository}/referrers/${digest}`
    const get = (at: string) =>
      request(
        formatPullScope(repository),
        { method: 'GET', at, headers: { accept: OCI_INDEX } },
        at === first ? statuses : [200],
      )
    const referrers: Referrer[] = []
    for await (const { status, body } of fetchAllPages(get, first)) {
      if (status === 403)
        warn(
          `listing the OCI referrers of ${repository} is forbidden (status 403), so only tagged referrers are found`,
        )
      const page = status === 200 ? parseReferrers(getProperty(body, 'manifests')) : undefined
      if (page === undefined) return null
      referrers.push(...page)
    }
    return referrers
  }
  return async (repository, digest) => {
    const earlier = firstAnswers.get(repository)
    if (earlier !== undefined) return (await earlier) && ((await list(repository, digest, [200, 404])) ?? [])
    const answer = list(repository, digest, [200, ...NO_API_STATUSES])
    firstAnswers.set(repository, answer)
    answer.catch(() => firstAnswers.delete(repository))
    return answer
  }
}

function parseReferrers(list: unknown): readonly Referrer[] | undefined {
  // Servers written in Go return null for an empty list.
  if (list === null) return []
  const isValid = Array.isArray(list) && list.every((entry: Json) => isDigest(getProperty(entry, 'digest')))
  return isValid ? (list as readonly Referrer[]) : undefined
}

export const formatReferrersTag = (digest: string): string => digest.replace(/^(\w+):(\w{0,64}).*/, '$1-$2')

/**
 * Parses the list of an image's signatures and SBOMs ("referrers"), which clients store as an OCI index. Returns undefined if
 * the manifest is something else, such as a multi-platform image.
 */
export function parseReferrersIndex(manifest: Manifest | null): readonly Referrer[] | undefined {
  if (manifest?.type !== OCI_INDEX) return undefined
  const referrers = parseReferrers(parseJsonObject(manifest.bytes)?.['manifests'])
  const isMultiPlatformImage = referrers?.some(referrer => 'platform' in referrer)
  return isMultiPlatformImage ? undefined : referrers
}

export function buildReferrersIndex(manifests: readonly Referrer[]): Manifest {
  const bytes = Buffer.from(JSON.stringify({ schemaVersion: 2, mediaType: OCI_INDEX, manifests }))
  return { bytes, type: OCI_INDEX, digest: computeManifestDigest(bytes) }
}

export const subtractReferrers = (all: readonly Referrer[], some: readonly Referrer[]): readonly Referrer[] =>
  all.filter(({ digest }) => !some.some(other => other.digest === digest))
