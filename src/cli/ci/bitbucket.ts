import {
  createAuthorCheck,
  createApiClient,
  type Forge,
  toUniqueIdentifier,
  type CiJob,
  MAX_COMMENT_PAGES,
  requireEnvVars,
  filterObjects,
  getStringField,
} from './forge.ts'

/** Creates a Bitbucket Cloud client (API 2.0). Bitbucket does not render HTML in comments. */
export function createBitbucketForge(job: CiJob): Forge {
  const { env } = job
  const {
    BITBUCKET_WORKSPACE: workspace,
    BITBUCKET_REPO_SLUG: slug,
    BITBUCKET_TOKEN: token,
  } = requireEnvVars(env, ['BITBUCKET_WORKSPACE', 'BITBUCKET_REPO_SLUG', 'BITBUCKET_TOKEN'])
  const api = env['BITBUCKET_API_URL'] ?? 'https://api.bitbucket.org/2.0'
  const base = `${api}/repositories/${workspace}/${slug}`
  const comments = (): string =>
    `${base}/pullrequests/${requireEnvVars(env, ['BITBUCKET_PR_ID']).BITBUCKET_PR_ID}/comments`
  const call = createApiClient(job, { Authorization: `Bearer ${token}`, Accept: 'application/json' })
  const isOurs = createAuthorCheck(call, `${api}/user`, 'uuid')
  return {
    name: 'bitbucket',
    commentBudget: 30_000,
    html: false,
    async find(marker) {
      let url: string | undefined = `${comments()}?pagelen=100`
      for (let page = 1; url !== undefined && page <= MAX_COMMENT_PAGES; page++) {
        const answer = (await call('GET', url)) as {
          readonly values?: unknown
          readonly next?: unknown
        } | null
        for (const comment of filterObjects(answer?.values)) {
          const body = getStringField(getCommentContent(comment), 'raw')
          if (body.startsWith(marker) && (await isOurs(comment['user'], true)))
            return { id: getStringField(comment, 'id'), body }
        }
        // Only follow links within the repository's API, so that the token is not sent elsewhere.
        url = typeof answer?.next === 'string' && answer.next.startsWith(`${base}/`) ? answer.next : undefined
      }
      return undefined
    },
    async create(body) {
      await call('POST', comments(), { content: { raw: body } })
    },
    async update({ id }, body) {
      await call('PUT', `${comments()}/${id}`, { content: { raw: body } })
    },
    async check({ name, state, title }) {
      const { BITBUCKET_COMMIT: sha } = requireEnvVars(env, ['BITBUCKET_COMMIT'])
      await call(
        'POST',
        `${base}/commit/${sha}/statuses/build`,
        {
          // A status replaces an earlier one with the same key. Keys are limited to 40 characters.
          // https://developer.atlassian.com/cloud/bitbucket/rest/api-group-commit-statuses/
          key: toUniqueIdentifier(name, name.length > 40 ? name.slice(0, 31) : name),
          name,
          state: state === 'failure' ? 'FAILED' : 'SUCCESSFUL',
          description: title.slice(0, 255),
          url: `https://bitbucket.org/${workspace}/${slug}/pull-requests/${env['BITBUCKET_PR_ID'] ?? ''}`,
        },
        true,
      )
    },
  }
}

function getCommentContent(comment: {
  readonly [key: string]: unknown
}): { readonly [key: string]: unknown } | undefined {
  return filterObjects([comment['content']])[0]
}
