import {
  createAuthorCheck,
  createApiClient,
  type Forge,
  type CiJob,
  type Account,
  type Call,
  collect,
  findHeadAt,
  findLatestTime,
  getField,
  getTimeField,
  type PullRequest,
  readAccount,
  readPages,
  requireEnvVars,
  filterObjects,
  getStringField,
} from './forge.ts'

/** Creates a GitLab client (API v4). Requires GITLAB_TOKEN because the job token cannot write merge request notes. */
export function createGitlabForge(job: CiJob): Forge {
  const { env } = job
  const {
    CI_API_V4_URL: api,
    CI_PROJECT_ID: project,
    GITLAB_TOKEN: token,
  } = requireEnvVars(env, ['CI_API_V4_URL', 'CI_PROJECT_ID', 'GITLAB_TOKEN'])
  const base = `${api}/projects/${encodeURIComponent(project)}`
  // A fork's pipeline runs in the fork, but the merge request belongs to the target project.
  const target = env['CI_MERGE_REQUEST_PROJECT_ID'] || project
  const notes = (number = requireEnvVars(env, ['CI_MERGE_REQUEST_IID']).CI_MERGE_REQUEST_IID): string =>
    `${api}/projects/${encodeURIComponent(target)}/merge_requests/${number}/notes`
  const call = createApiClient(job, { 'PRIVATE-TOKEN': token, Accept: 'application/json' })
  const isOurs = createAuthorCheck(call, `${api}/user`, 'username')
  return {
    name: 'gitlab',
    commentBudget: 900_000,
    html: true,
    // Indent lines that start with '/', which GitLab runs as commands such as /merge (older versions even in code
    // blocks).
    // https://docs.gitlab.com/user/project/quick_actions/
    written: text => text.replace(/^\//gm, ' /'),
    async find(marker, pullNumber) {
      for await (const note of readPages(page =>
        call('GET', `${notes(pullNumber)}?per_page=100&page=${page}`),
      )) {
        const body = getStringField(note, 'body')
        if (body.startsWith(marker) && (await isOurs(note['author'], true)))
          return { id: getStringField(note, 'id'), body, editedMs: getTimeField(note, 'updated_at') }
      }
      return undefined
    },
    findPullRequest: (commit, branch) => findMergeRequest(base, call, commit, branch),
    async create(body) {
      await call('POST', notes(), { body })
    },
    async update({ id }, body) {
      await call('PUT', `${notes()}/${id}`, { body })
    },
    async check({ name, state, title }) {
      const { CI_COMMIT_SHA: sha } = requireEnvVars(env, ['CI_COMMIT_SHA'])
      await call(
        'POST',
        `${base}/statuses/${sha}`,
        {
          state: state === 'failure' ? 'failed' : 'success',
          name,
          description: title.slice(0, 255),
        },
        true,
      )
    },
  }
}

/**
 * Finds the merge request and its approvals. GitLab's approvals have no commit, and in older versions no time.
 * The time is read from the approval's system note, and the commit from the diff version that was current then.
 * @see https://docs.gitlab.com/api/merge_request_approvals/
 * @see https://docs.gitlab.com/api/merge_requests/#get-merge-request-diff-versions
 */
async function findMergeRequest(
  base: string,
  call: Call,
  commit: string,
  branch: string,
): Promise<PullRequest | undefined> {
  const list = (path: string) =>
    collect(readPages(page => call('GET', `${base}/${path}?per_page=100&page=${page}`)))
  const request = (await list(`repository/commits/${commit}/merge_requests`)).find(
    ({ state, target_branch, merge_commit_sha, squash_commit_sha, sha }) =>
      target_branch === branch &&
      (state === 'merged' || state === 'opened') &&
      // A fast-forward merge has no merge commit.
      (merge_commit_sha ?? squash_commit_sha ?? sha) === commit,
  )
  if (request === undefined) return undefined
  const number = getStringField(request, 'iid')
  const head = getStringField(request, 'sha')
  const approvals = await call('GET', `${base}/merge_requests/${number}/approvals`)
  const versions = await list(`merge_requests/${number}/versions`)
  const approvalNotes = (await list(`merge_requests/${number}/notes`)).filter(
    note => note['system'] === true && note['body'] === 'approved this merge request',
  )
  const pushes = versions.map(version => ({
    atMs: getTimeField(version, 'created_at'),
    commit: getStringField(version, 'head_commit_sha'),
  }))
  return {
    number,
    author: readUser(request['author']),
    head,
    base: getStringField(
      versions.find(version => version['head_commit_sha'] === head),
      'base_commit_sha',
    ),
    reviews: filterObjects(getField(approvals, 'approved_by')).map(({ user }) => {
      const notes = approvalNotes.filter(note => getField(note, 'author', 'id') === getField(user, 'id'))
      const atMs = findLatestTime(notes, 'created_at')
      return { by: readUser(user), atMs, commit: findHeadAt(pushes, atMs) }
    }),
  }
}

/**
 * Reads a GitLab account.
 * GitLab's lists do not mark bots, so token and service accounts are recognized by their name pattern.
 */
function readUser(user: unknown): Account {
  const isBot = /^((project|group)_\d+_bot|service_account_)/.test(getStringField(user, 'username'))
  return readAccount(user, ['username', 'id'], !isBot)
}
