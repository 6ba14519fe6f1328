/** A DTR repository feature that the open-source registry lacks, and how to list its entries through the DTR API. */
export interface DtrOnlyFeature {
  /** The feature's name in messages, such as 'teams'. */
  readonly what: string
  /** The feature's path in DTR's API, relative to the URL of a repository. */
  readonly path: string
  /** Returns an entry's display name, or undefined to skip the entry. */
  readonly nameOf: (entry: Entry) => string | undefined
}

type Entry = { readonly [member: string]: unknown }

export const dtrOnlyFeatures: readonly DtrOnlyFeature[] = [
  {
    what: 'teams',
    path: 'teamAccess',
    nameOf: ({ team, accessLevel }) => {
      const { name, id } = (team ?? {}) as Entry
      return `${formatScalar(name ?? id)} (${formatScalar(accessLevel)})`
    },
  },
  {
    what: 'signatures',
    path: 'tags',
    nameOf: ({ name, inNotary }) => (inNotary === true ? formatScalar(name) : undefined),
  },
  {
    what: 'webhooks',
    path: 'webhooks',
    nameOf: ({ type, endpoint }) => `${formatScalar(type)} to ${formatWebhookHost(formatScalar(endpoint))}`,
  },
  { what: 'pruning policies', path: 'pruningPolicies', nameOf: ({ id }) => formatScalar(id) },
  {
    what: 'promotion policies',
    path: 'promotionPolicies',
    nameOf: ({ targetRepository, id }) => `to ${formatScalar(targetRepository ?? id)}`,
  },
]

/** Returns only the host of a webhook URL, because the rest of the URL is often a secret. */
export function formatWebhookHost(url: string): string {
  return URL.canParse(url) ? new URL(url).host : '?'
}

function formatScalar(value: unknown): string {
  return typeof value === 'string' || typeof value === 'number' ? String(value) : '?'
}

/** Returns the names of the entries in a DTR API response, or undefined if the response neither is nor contains an array. */
export function parseNamesFromDtrFeatureResponse(
  feature: DtrOnlyFeature,
  body: unknown,
): readonly string[] | undefined {
  if (body === null) return []
  if (typeof body !== 'object') return undefined
  const list: unknown = Array.isArray(body)
    ? body
    : Object.values(body).find(item => Array.isArray(item) || item === null)
  if (list === null) return []
  if (!Array.isArray(list)) return undefined
  return list
    .filter((item): item is Entry => typeof item === 'object' && item !== null)
    .flatMap(item => feature.nameOf(item) ?? [])
    .sort()
}
