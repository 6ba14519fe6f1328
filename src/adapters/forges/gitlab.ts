import { CommandError } from '../terminal/exit.ts'
import {
  createIsTokenOwnerCheck,
  createApiClient,
  type Forge,
  type CiJob,
  type Account,
  type CallApi,
  findHeadCommitAtTime,
  findLatestTime,
  getField,
  getTimeField,
  type JsonObject,
  type PullRequest,
  Unanswered,
  toReviewAccount,
  readPages,
  requireEnvVars,
  filterObjects,
  getStringField,
  readAllPages,
} from './forge.ts'

/** Creates a GitLab client (API v4). Requires GITLAB_TOKEN because the job token cannot write merge request notes. */
export function createGitlabForge(job: CiJob): Forge {
  const { env } = job
  const [api, project, token] = requireEnvVars(env, 'CI_API_V4_URL', 'CI_PROJECT_ID', 'GITLAB_TOKEN')
  const base = `${api}/projects/${encodeURIComponent(project)}`
  // Use the merge request's target project, which is not the pipeline's project if the request comes from a fork.
  const target = env['CI_MERGE_REQUEST_PROJECT_ID'] || project
  const notes = (number = requireEnvVars(env, 'CI_MERGE_REQUEST_IID')[0]): string =>
    `${api}/projects/${encodeURIComponent(target)}/merge_requests/${number}/notes`
  const callApi = createApiClient(job, { 'PRIVATE-TOKEN': token, Accept: 'application/json' })
  const isOwnComment = createIsTokenOwnerCheck(callApi, `${api}/user`, 'username')
  return {
    name: 'gitlab',
    // GitLab limits a comment to 1 MiB by default, and one character can take three bytes.
    commentBudget: 340_000,
    rendersHtml: true,
    rendersMermaid: true,
    // Indent lines that start with a slash, or GitLab would run them as commands (older versions even in code blocks).
    // https://docs.gitlab.com/user/project/quick_actions/
    escapeCommands: text => text.replace(/^\//gm, ' /'),
    async find(marker, pullNumber) {
      for await (const note of readPages(page =>
        callApi('GET', `${notes(pullNumber)}?per_page=100&page=${page}`),
      )) {
        const body = getStringField(note, 'body')
        if (body.startsWith(marker) && (await isOwnComment(note['author'], true)))
          return {
            id: getStringField(note, 'id'),
            body,
            author: readUser(note['author']),
            editedMs: await readTimeOfText(note, api.replace(/v4\/?$/, 'graphql'), callApi),
          }
      }
      return undefined
    },
    findPullRequest: (commit, branch) => findMergeRequest(base, callApi, commit, branch),
    async readBranchTip(branch) {
      const url = `${base}/repository/branches/${encodeURIComponent(branch)}`
      return getStringField(await callApi('GET', url), 'commit', 'id')
    },
    async create(body, pullNumber) {
      await callApi('POST', notes(pullNumber), { body })
    },
    async update({ id }, body, pullNumber) {
      await callApi('PUT', `${notes(pullNumber)}/${id}`, { body })
    },
    async check({ name, state, title }) {
      const [sha] = requireEnvVars(env, 'CI_COMMIT_SHA')
      const status = {
        state: state === 'failure' ? 'failed' : 'success',
        name,
        description: title.slice(0, 255),
      }
      await callApi('POST', `${base}/statuses/${sha}`, status, true)
    },
  }
}

/**
 * Returns the time at which the text of a GitLab comment ("note") was last edited. The REST field `updated_at` also changes
 * when somebody adds an emoji, replies or resolves the thread, so we ask the GraphQL API for the real edit time. If GitLab
 * refuses that query, as versions before 15.9 do, falls back to `updated_at`.
 */
async function readTimeOfText(note: JsonObject, graphqlUrl: string, callApi: CallApi): Promise<number> {
  const [createdMs, updatedMs] = [getTimeField(note, 'created_at'), getTimeField(note, 'updated_at')]
  if (createdMs === updatedMs) return updatedMs
  const query = 'query($id: NoteID!) { note(id: $id) { updatedAt lastEditedAt lastEditedBy { id } } }'
  const variables = { id: `gid://gitlab/Note/${getStringField(note, 'id')}` }
  const answer = await callApi('POST', graphqlUrl, { query, variables }, true).catch((error: unknown) => {
    if (!(error instanceof CommandError) || error instanceof Unanswered) throw error
  })
  const times = getField(answer, 'data', 'note')
  const editedMs = getTimeField(times, 'lastEditedAt')
  if (Number.isNaN(editedMs)) return updatedMs
  // For a comment that was never edited, `lastEditedAt` just repeats `updatedAt` (app/models/note.rb in GitLab's source).
  const isUnedited = getField(times, 'lastEditedBy') === null && editedMs === getTimeField(times, 'updatedAt')
  if (isUnedited) return createdMs
  // GraphQL drops the milliseconds of the edit time. Assume the end of that second, so that a review made just before the edit
  // does not appear to come after it.
  const endOfSecondMs = editedMs - (editedMs % 1000) + 999
  return Math.min(endOfSecondMs, updatedMs)
}

/**
 * Finds the GitLab merge request of a commit, with its approvals. GitLab does not report which commit a reviewer approved,
 * so the last commit pushed before the approval is used. Older GitLab versions also omit the time of an approval. That
 * time is read from the note that GitLab posts for each approval.
 * @see https://docs.gitlab.com/api/merge_request_approvals/
 * @see https://docs.gitlab.com/api/merge_requests/#get-merge-request-diff-versions
 */
async function findMergeRequest(
  base: string,
  callApi: CallApi,
  commit: string,
  branch: string,
): Promise<PullRequest | undefined> {
  const list = (path: string) => readAllPages(callApi, `${base}/${path}`)
  const requests = (await list(`repository/commits/${commit}/merge_requests`)).filter(
    ({ state, target_branch }) => target_branch === branch && (state === 'merged' || state === 'opened'),
  )
  // GitLab may rebase a branch and then fast-forward it. The merge request does not record the resulting commit, so our fallback
  // is any merged request without a merge commit.
  const request =
    requests.find(
      ({ merge_commit_sha, squash_commit_sha, sha }) =>
        (merge_commit_sha ?? squash_commit_sha ?? sha) === commit,
    ) ?? requests.find(({ state, merge_commit_sha }) => state === 'merged' && !merge_commit_sha)
  if (request === undefined) return undefined
  const number = getStringField(request, 'iid')
  const head = getStringField(request, 'sha')
  const approvals = await callApi('GET', `${base}/merge_requests/${number}/approvals`)
  const versions = await list(`merge_requests/${number}/versions`)
  const headVersion = versions.find(version => version['head_commit_sha'] === head)
  const systemNotes = (await list(`merge_requests/${number}/notes`)).filter(note => note['system'] === true)
  const findLatestNoteMs = (user: unknown, body: string): number => {
    const notes = systemNotes.filter(
      note => note['body'] === body && getField(note, 'author', 'id') === getField(user, 'id'),
    )
    return findLatestTime(notes, 'created_at')
  }
  const pushes = versions.map(version => ({
    atMs: getTimeField(version, 'created_at'),
    commit: getStringField(version, 'head_commit_sha'),
  }))
  return {
    number,
    author: readUser(request['author']),
    isMerged: request['state'] === 'merged',
    head,
    base: getStringField(headVersion, 'base_commit_sha'),
    reviews: filterObjects(getField(approvals, 'approved_by')).flatMap(approval => {
      const { user } = approval
      // Prefer `approved_at`. GitLab posts its "approved" comment from a background job, so that comment can be late or missing.
      const atMs =
        getTimeField(approval, 'approved_at') || findLatestNoteMs(user, 'approved this merge request')
      // Ignore the approval if the same user requested changes afterwards. GitLab removes such an approval itself only if the
      // user is an assigned reviewer (MergeRequests::UpdateReviewerStateService in GitLab's source).
      if (findLatestNoteMs(user, 'requested changes') >= atMs) return []
      return { reviewer: readUser(user), atMs, commit: findHeadCommitAtTime(pushes, atMs) }
    }),
  }
}

/** GitLab's API lists do not mark bots, so token and service accounts are recognized by their user names. */
function readUser(user: unknown): Account {
  const isBot = /^((project|group)_\d+_bot|service_account_)/.test(getStringField(user, 'username'))
  return toReviewAccount(user, ['username', 'id'], !isBot)
}
