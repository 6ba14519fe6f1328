import {
  createAuthorCheck,
  createApiClient,
  type Forge,
  type CiJob,
  requireEnvVars,
  filterObjects,
  getStringField,
  type Account,
  type Call,
  findHeadAt,
  findLatestTime,
  getField,
  getTimeField,
  type JsonObject,
  type PullRequest,
  readAccount,
} from './forge.ts'

const VERSION = 'api-version=7.1'

/** Creates an Azure DevOps client (REST API 7.1) that uses pull request threads and statuses. */
export function createAzureForge(job: CiJob): Forge {
  const { env } = job
  const {
    SYSTEM_COLLECTIONURI: collection,
    SYSTEM_TEAMPROJECT: project,
    BUILD_REPOSITORY_ID: repository,
    SYSTEM_ACCESSTOKEN: token,
  } = requireEnvVars(env, [
    'SYSTEM_COLLECTIONURI',
    'SYSTEM_TEAMPROJECT',
    'BUILD_REPOSITORY_ID',
    'SYSTEM_ACCESSTOKEN',
  ])
  const pulls = `${collection.replace(/\/$/, '')}/${encodeURIComponent(project)}/_apis/git/repositories/${repository}/pullRequests`
  const pull = (
    number = requireEnvVars(env, ['SYSTEM_PULLREQUEST_PULLREQUESTID']).SYSTEM_PULLREQUEST_PULLREQUESTID,
  ): string => `${pulls}/${number}`
  const call = createApiClient(job, { Authorization: `Bearer ${token}`, Accept: 'application/json' })
  const account = `${collection.replace(/\/$/, '')}/_apis/connectionData`
  const isOurs = createAuthorCheck(call, account, 'id', answer => getField(answer, 'authenticatedUser'))
  return {
    name: 'azure',
    commentBudget: 140_000,
    html: true,
    async find(marker, pullNumber) {
      for (const thread of await readList(call, `${pull(pullNumber)}/threads?${VERSION}`)) {
        const first = filterObjects(thread['comments'])[0]
        if (thread['isDeleted'] === true || !getStringField(first, 'content').startsWith(marker)) continue
        if (!(await isOurs(first?.['author'], true))) continue
        return {
          id: `${getStringField(thread, 'id')}/comments/${getStringField(first, 'id')}`,
          body: getStringField(first, 'content'),
          // Prefer the time of the last content change, because a "like" also changes lastUpdatedDate.
          editedMs: getTimeField(first, 'lastContentUpdatedDate') || getTimeField(first, 'lastUpdatedDate'),
        }
      }
      return undefined
    },
    findPullRequest: (commit, branch) => findPullRequest(pulls, call, commit, branch),
    async create(body) {
      await call('POST', `${pull()}/threads?${VERSION}`, {
        comments: [{ parentCommentId: 0, content: body, commentType: 1 }],
        // Create the thread as closed (4), so that it does not block the merge.
        status: 4,
      })
    },
    async update({ id }, body) {
      await call('PATCH', `${pull()}/threads/${id}?${VERSION}`, { content: body })
    },
    async check({ name, state, title }) {
      await call(
        'POST',
        `${pull()}/statuses?${VERSION}`,
        {
          state: state === 'failure' ? 'failed' : 'succeeded',
          description: title,
          context: { name, genre: 'runbook' },
        },
        true,
      )
    },
  }
}

async function readList(call: Call, url: string): Promise<readonly JsonObject[]> {
  return filterObjects(getField(await call('GET', url), 'value'))
}

/** Number of newest pull requests among which a commit is looked for. */
const RECENT_PULL_REQUESTS = 500
/** The vote 10 means "approved", and 5 "approved with suggestions". */
const LOWEST_APPROVING_VOTE = 5
/** The identity with which Azure DevOps itself writes comments. */
const SERVICE_IDENTITY = '00000002-0000-8888-8000-000000000000'

/**
 * Finds the pull request and its approvals. Azure's votes have no time or commit, so the time is read from the
 * system thread that records the vote, and the commit from the push (iteration) that was current then.
 * @see https://learn.microsoft.com/en-us/rest/api/azure/devops/git/pull-request-threads/list
 * @see https://learn.microsoft.com/en-us/rest/api/azure/devops/git/pull-request-iterations/list
 */
async function findPullRequest(
  pulls: string,
  call: Call,
  commit: string,
  branch: string,
): Promise<PullRequest | undefined> {
  const criteria = `searchCriteria.status=all&searchCriteria.targetRefName=${encodeURIComponent(`refs/heads/${branch}`)}`
  const pull = (await readList(call, `${pulls}?${criteria}&$top=${RECENT_PULL_REQUESTS}&${VERSION}`)).find(
    candidate =>
      candidate['status'] === 'completed'
        ? getField(candidate, 'lastMergeCommit', 'commitId') === commit
        : candidate['status'] === 'active' &&
          getField(candidate, 'lastMergeSourceCommit', 'commitId') === commit,
  )
  if (pull === undefined) return undefined
  const number = getStringField(pull, 'pullRequestId')
  const threads = await readList(call, `${pulls}/${number}/threads?${VERSION}`)
  const pushes = (await readList(call, `${pulls}/${number}/iterations?${VERSION}`)).map(iteration => ({
    atMs: getTimeField(iteration, 'createdDate'),
    commit: getStringField(iteration, 'sourceRefCommit', 'commitId'),
  }))
  return {
    number,
    author: readIdentity(pull['createdBy']),
    head: getStringField(pull, 'lastMergeSourceCommit', 'commitId'),
    base: getStringField(pull, 'lastMergeTargetCommit', 'commitId'),
    reviews: filterObjects(pull['reviewers'])
      .filter(reviewer => Number(reviewer['vote']) >= LOWEST_APPROVING_VOTE)
      .map(reviewer => {
        const votes = threads.filter(thread => isVoteOf(thread, getStringField(reviewer, 'id')))
        const atMs = findLatestTime(votes, 'publishedDate')
        return { by: readIdentity(reviewer), atMs, commit: findHeadAt(pushes, atMs) }
      }),
  }
}

function isVoteOf(thread: JsonObject, reviewerId: string): boolean {
  const property = (name: string): string => getStringField(thread, 'properties', name, '$value')
  const voter =
    property('CodeReviewVotedByTfId') ||
    getStringField(thread, 'identities', property('CodeReviewVotedByIdentity'), 'id')
  // Check the thread's author: anybody can post a thread with these properties, but cannot post it as the service
  // or the voter.
  const writer = filterObjects(thread['comments'])[0]?.['author']
  const isGenuine =
    getField(writer, 'isContainer') === true ||
    [SERVICE_IDENTITY, voter].includes(getStringField(writer, 'id'))
  return property('CodeReviewThreadType') === 'VoteUpdate' && voter === reviewerId && isGenuine
}

/** The subject descriptor of a build service starts with 'svc.', and that of a service principal with 'aadsp.'. */
function readIdentity(identity: unknown): Account {
  const isService = /^(svc|aadsp)\./.test(getStringField(identity, 'descriptor'))
  return readAccount(identity, ['uniqueName', 'id'], getField(identity, 'isContainer') !== true && !isService)
}
