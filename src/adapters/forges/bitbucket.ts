import {
  createIsTokenOwnerCheck,
  createApiClient,
  type Forge,
  toUniqueIdentifier,
  type CiJob,
  type Account,
  type CallApi,
  findHeadCommitAtTime,
  findLatestTime,
  getField,
  getTimeField,
  isSameCommit,
  type JsonObject,
  type PullRequest,
  toReviewAccount,
  readPages,
  requireEnvVars,
  filterObjects,
  getStringField,
} from './forge.ts'

/** Creates a Bitbucket Cloud client (API 2.0). Bitbucket does not render HTML in comments. */
export function createBitbucketForge(job: CiJob): Forge {
  const { env } = job
  const [workspace, slug, token] = requireEnvVars(
    env,
    'BITBUCKET_WORKSPACE',
    'BITBUCKET_REPO_SLUG',
    'BITBUCKET_TOKEN',
  )
  const api = env['BITBUCKET_API_URL'] ?? 'https://api.bitbucket.org/2.0'
  const base = `${api}/repositories/${workspace}/${slug}`
  const comments = (number = requireEnvVars(env, 'BITBUCKET_PR_ID')[0]): string =>
    `${base}/pullrequests/${number}/comments`
  const callApi = createApiClient(job, { Authorization: `Bearer ${token}`, Accept: 'application/json' })
  const isOwnComment = createIsTokenOwnerCheck(callApi, `${api}/user`, 'uuid')
  return {
    name: 'bitbucket',
    commentBudget: 30_000,
    rendersHtml: false,
    rendersMermaid: false,
    async find(marker, pullNumber) {
      for await (const comment of readPaginatedItems(callApi, `${comments(pullNumber)}?pagelen=100`)) {
        const body = getStringField(comment, 'content', 'raw')
        if (
          body.startsWith(marker) &&
          comment['deleted'] !== true &&
          (await isOwnComment(comment['user'], true))
        )
          return {
            id: getStringField(comment, 'id'),
            body,
            author: readUser(comment['user']),
            editedMs: getTimeField(comment, 'updated_on'),
          }
      }
      return undefined
    },
    findPullRequest: (commit, branch) => findPullRequest(base, callApi, commit, branch),
    async readBranchTip(branch) {
      const url = `${base}/refs/branches/${encodeURIComponent(branch)}`
      return getStringField(await callApi('GET', url), 'target', 'hash')
    },
    async create(body, pullNumber) {
      await callApi('POST', comments(pullNumber), { content: { raw: body } })
    },
    async update({ id }, body, pullNumber) {
      await callApi('PUT', `${comments(pullNumber)}/${id}`, { content: { raw: body } })
    },
    async check({ name, state, title }) {
      const [sha] = requireEnvVars(env, 'BITBUCKET_COMMIT')
      const status = {
        // Bitbucket identifies a build status by its key, which is limited to 40 characters, so shorten long names.
        // https://developer.atlassian.com/cloud/bitbucket/rest/api-group-commit-statuses/
        key: toUniqueIdentifier(name, name.length > 40 ? name.slice(0, 31) : name),
        name,
        state: state === 'failure' ? 'FAILED' : 'SUCCESSFUL',
        description: title.slice(0, 255),
        url: `https://bitbucket.org/${workspace}/${slug}/pull-requests/${env['BITBUCKET_PR_ID'] ?? ''}`,
      }
      await callApi('POST', `${base}/commit/${sha}/statuses/build`, status, true)
    },
  }
}

function readPaginatedItems(callApi: CallApi, firstUrl: string): AsyncGenerator<JsonObject, void> {
  let pageQuery = new URL(firstUrl).search
  return readPages(async () => {
    if (pageQuery === '') return []
    const page = await callApi('GET', new URL(pageQuery, firstUrl).href)
    pageQuery = getQueryOfNextPage(page)
    return getField(page, 'values')
  })
}

/**
 * Returns the query string for the next page, or '' after the last page. The rest of the link is ignored, so that the API token
 * is never sent to another server.
 */
function getQueryOfNextPage(page: unknown): string {
  return URL.parse(getStringField(page, 'next'))?.search ?? ''
}

/** How many pages of recently updated pull requests to search. Bitbucket lists at most 50 on each. */
const MAX_SEARCHED_PAGES = 20
const HASH_PATH_BY_STATE = { MERGED: ['merge_commit', 'hash'], OPEN: ['source', 'commit', 'hash'] }

/**
 * Searches the merged and the open pull requests for a commit. Alternates between the two lists page by page, because the pull
 * request is nearly always on the first page of one list.
 */
async function findListedPullRequest(
  base: string,
  callApi: CallApi,
  commit: string,
  branch: string,
): Promise<JsonObject | undefined> {
  const searches = Object.entries(HASH_PATH_BY_STATE).map(([state, hashPath]) => ({
    hashPath,
    query: `?state=${state}&sort=-updated_on&pagelen=50`,
  }))
  for (let pageCount = 0; pageCount < MAX_SEARCHED_PAGES; pageCount++)
    for (const search of searches.filter(({ query }) => query !== '')) {
      const page = await callApi('GET', `${base}/pullrequests${search.query}`)
      const found = filterObjects(getField(page, 'values')).find(
        candidate =>
          getField(candidate, 'destination', 'branch', 'name') === branch &&
          isSameCommit(getStringField(candidate, ...search.hashPath), commit),
      )
      if (found !== undefined) return found
      search.query = getQueryOfNextPage(page)
    }
  return undefined
}

/**
 * Searches the recent pull requests for a commit, because Bitbucket's direct lookup needs an add-on. The commit that
 * each reviewer approved is derived from the pull request's activity log.
 * @see https://developer.atlassian.com/cloud/bitbucket/rest/api-group-pullrequests/
 */
async function findPullRequest(
  base: string,
  callApi: CallApi,
  commit: string,
  branch: string,
): Promise<PullRequest | undefined> {
  const listed = await findListedPullRequest(base, callApi, commit, branch)
  if (listed === undefined) return undefined
  const number = getStringField(listed, 'id')
  // Bitbucket's list of pull requests omits the reviewers, so fetch the full pull request.
  const pull = await callApi('GET', `${base}/pullrequests/${number}`)
  const activity = await Array.fromAsync(
    readPaginatedItems(callApi, `${base}/pullrequests/${number}/activity?pagelen=50`),
  )
  const pushes = activity.map(({ update }) => ({
    atMs: getTimeField(update, 'date'),
    commit: getStringField(update, 'source', 'commit', 'hash'),
  }))
  return {
    number,
    author: readUser(getField(pull, 'author')),
    isMerged: getField(pull, 'state') === 'MERGED',
    head: getStringField(pull, 'source', 'commit', 'hash'),
    base: getStringField(pull, 'destination', 'commit', 'hash'),
    reviews: filterObjects(getField(pull, 'participants'))
      .filter(({ approved, state }) => approved === true && state !== 'changes_requested')
      .map(({ user }) => {
        const entries = activity.filter(
          ({ approval }) => getField(approval, 'user', 'uuid') === getField(user, 'uuid'),
        )
        const atMs = findLatestTime(entries, 'approval', 'date')
        return { reviewer: readUser(user), atMs, commit: findHeadCommitAtTime(pushes, atMs) }
      }),
  }
}

/** Reads a Bitbucket account. The nickname is ignored, because anybody can choose the nickname of somebody else. */
function readUser(user: unknown): Account {
  return toReviewAccount(user, ['account_id', 'uuid'], getField(user, 'type') === 'user')
}
