import {
  createIsTokenOwnerCheck,
  createApiClient,
  type Forge,
  type CiJob,
  requireEnvVars,
  filterObjects,
  getStringField,
  type Account,
  type CallApi,
  findHeadCommitAtTime,
  findLatestTime,
  getField,
  getTimeField,
  type JsonObject,
  type PullRequest,
  toReviewAccount,
} from './forge.ts'

const VERSION = 'api-version=7.1'

/** Creates an Azure DevOps client (REST API 7.1) that uses pull request threads and statuses. */
export function createAzureForge(job: CiJob): Forge {
  const { env } = job
  const [collection, project, repository, token] = requireEnvVars(
    env,
    'SYSTEM_COLLECTIONURI',
    'SYSTEM_TEAMPROJECT',
    'BUILD_REPOSITORY_ID',
    'SYSTEM_ACCESSTOKEN',
  )
  const base = `${collection.replace(/\/$/, '')}/${encodeURIComponent(project)}/_apis/git/repositories/${repository}`
  const pullsUrl = `${base}/pullRequests`
  const pull = (number = requireEnvVars(env, 'SYSTEM_PULLREQUEST_PULLREQUESTID')[0]): string =>
    `${pullsUrl}/${number}`
  const callApi = createApiClient(job, { Authorization: `Bearer ${token}`, Accept: 'application/json' })
  const account = `${collection.replace(/\/$/, '')}/_apis/connectionData`
  const isOwnComment = createIsTokenOwnerCheck(callApi, account, 'id', 'authenticatedUser')
  return {
    name: 'azure',
    commentBudget: 140_000,
    rendersHtml: true,
    rendersMermaid: false,
    async find(marker, pullNumber) {
      for (const thread of await readList(callApi, `${pull(pullNumber)}/threads?${VERSION}`)) {
        const firstComment = filterObjects(thread['comments'])[0]
        if (thread['isDeleted'] === true || !getStringField(firstComment, 'content').startsWith(marker))
          continue
        if (!(await isOwnComment(firstComment?.['author'], true))) continue
        return {
          id: `${getStringField(thread, 'id')}/comments/${getStringField(firstComment, 'id')}`,
          body: getStringField(firstComment, 'content'),
          author: readAzureDevOpsIdentity(firstComment?.['author']),
          // Use the time of the comment's last text edit, because Azure DevOps also changes lastUpdatedDate on a "like".
          editedMs:
            getTimeField(firstComment, 'lastContentUpdatedDate') ||
            getTimeField(firstComment, 'lastUpdatedDate'),
        }
      }
      return undefined
    },
    findPullRequest: (commit, branch) => findPullRequest(pullsUrl, callApi, commit, branch),
    async readBranchTip(branch) {
      // Azure DevOps treats the filter as a prefix, so `main` also matches `main-old`. Pick the exact branch from the results.
      const prefix = encodeURIComponent(`heads/${branch}`)
      const refs = await readList(callApi, `${base}/refs?filter=${prefix}&${VERSION}`)
      const branchRef = refs.find(({ name }) => name === `refs/heads/${branch}`)
      return getStringField(branchRef, 'objectId')
    },
    async create(body, pullNumber) {
      await callApi('POST', `${pull(pullNumber)}/threads?${VERSION}`, {
        comments: [{ parentCommentId: 0, content: body, commentType: 1 }],
        // Create the thread as "closed" (Azure DevOps status 4), because an open thread could block the merge.
        status: 4,
      })
    },
    async update({ id }, body, pullNumber) {
      await callApi('PATCH', `${pull(pullNumber)}/threads/${id}?${VERSION}`, { content: body })
    },
    async check({ name, state, title }) {
      const status = {
        state: state === 'failure' ? 'failed' : 'succeeded',
        description: title,
        context: { name, genre: 'runbook' },
      }
      await callApi('POST', `${pull()}/statuses?${VERSION}`, status, true)
    },
  }
}

async function readList(callApi: CallApi, url: string): Promise<readonly JsonObject[]> {
  return filterObjects(getField(await callApi('GET', url), 'value'))
}

/** How many of the newest pull requests to search for the one that contains a commit. */
const RECENT_PULL_REQUESTS = 5000
const PAGE_SIZE = 500
/** In Azure DevOps, a reviewer's vote of 10 means "approved", and 5 means "approved with suggestions". */
const LOWEST_APPROVING_VOTE = 5
/** The identity with which Azure DevOps itself writes comments. */
const SERVICE_IDENTITY = '00000002-0000-8888-8000-000000000000'

/**
 * Finds the Azure DevOps pull request of a commit, with its approvals. Azure stores no time or commit with a reviewer's
 * vote, so both are reconstructed from the pull request's history of comments and pushes.
 * @see https://learn.microsoft.com/en-us/rest/api/azure/devops/git/pull-request-threads/list
 * @see https://learn.microsoft.com/en-us/rest/api/azure/devops/git/pull-request-iterations/list
 */
async function findPullRequest(
  pullsUrl: string,
  callApi: CallApi,
  commit: string,
  branch: string,
): Promise<PullRequest | undefined> {
  const criteria = `searchCriteria.status=all&searchCriteria.targetRefName=${encodeURIComponent(`refs/heads/${branch}`)}`
  const pull = await findInPages(callApi, `${pullsUrl}?${criteria}`, candidate =>
    candidate['status'] === 'completed'
      ? getField(candidate, 'lastMergeCommit', 'commitId') === commit
      : candidate['status'] === 'active' &&
        getField(candidate, 'lastMergeSourceCommit', 'commitId') === commit,
  )
  if (pull === undefined) return undefined
  const number = getStringField(pull, 'pullRequestId')
  const threads = await readList(callApi, `${pullsUrl}/${number}/threads?${VERSION}`)
  const pushes = (await readList(callApi, `${pullsUrl}/${number}/iterations?${VERSION}`)).map(iteration => ({
    atMs: getTimeField(iteration, 'createdDate'),
    commit: getStringField(iteration, 'sourceRefCommit', 'commitId'),
  }))
  return {
    number,
    author: readAzureDevOpsIdentity(pull['createdBy']),
    isMerged: pull['status'] === 'completed',
    head: getStringField(pull, 'lastMergeSourceCommit', 'commitId'),
    base: getStringField(pull, 'lastMergeTargetCommit', 'commitId'),
    reviews: filterObjects(pull['reviewers'])
      .filter(reviewer => Number(reviewer['vote']) >= LOWEST_APPROVING_VOTE)
      .map(reviewer => {
        const votes = threads.filter(thread => isVoteThreadOfReviewer(thread, getStringField(reviewer, 'id')))
        const atMs = findLatestTime(votes, 'publishedDate')
        return {
          reviewer: readAzureDevOpsIdentity(reviewer),
          atMs,
          commit: findHeadCommitAtTime(pushes, atMs),
        }
      }),
  }
}

/**
 * Searches several pages of pull requests. Azure DevOps sorts the list by creation time, so a pull request that was open for a
 * long time may not be on the first page.
 */
async function findInPages(
  callApi: CallApi,
  url: string,
  isWanted: (pull: JsonObject) => boolean,
): Promise<JsonObject | undefined> {
  for (let skipped = 0; skipped < RECENT_PULL_REQUESTS; skipped += PAGE_SIZE) {
    const page = await readList(callApi, `${url}&$top=${PAGE_SIZE}&$skip=${skipped}&${VERSION}`)
    const found = page.find(isWanted)
    if (found !== undefined || page.length < PAGE_SIZE) return found
  }
  return undefined
}

function isVoteThreadOfReviewer(thread: JsonObject, reviewerId: string): boolean {
  const property = (name: string): string => getStringField(thread, 'properties', name, '$value')
  const voterId =
    property('CodeReviewVotedByTfId') ||
    getStringField(thread, 'identities', property('CodeReviewVotedByIdentity'), 'id')
  // Anybody can forge a comment thread that looks like a vote, so its author must be Azure DevOps or the voter.
  const threadAuthor = filterObjects(thread['comments'])[0]?.['author']
  const hasTrustedAuthor =
    getField(threadAuthor, 'isContainer') === true ||
    [SERVICE_IDENTITY, voterId].includes(getStringField(threadAuthor, 'id'))
  return property('CodeReviewThreadType') === 'VoteUpdate' && voterId === reviewerId && hasTrustedAuthor
}

/**
 * Azure DevOps marks machine accounts by a descriptor prefix: 'svc.' for build services, 'aadsp.' for service
 * principals.
 */
function readAzureDevOpsIdentity(identity: unknown): Account {
  const isService = /^(svc|aadsp)\./.test(getStringField(identity, 'descriptor'))
  const isPerson = getField(identity, 'isContainer') !== true && !isService
  return toReviewAccount(identity, ['uniqueName', 'id'], isPerson)
}
