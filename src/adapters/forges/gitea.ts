import {
  type Account,
  type CallApi,
  type CiJob,
  createApiClient,
  filterObjects,
  type Forge,
  getField,
  getStringField,
  type PullRequest,
  requireEnvVars,
  toReviewAccount,
  readPages,
} from './forge.ts'
import { createIssueCommentApi, isPullRequestOfCommit, listApprovals, requireHeadSha } from './github.ts'

/** The id of the built-in account behind the token of an Actions job. */
const ACTIONS_USER_ID = -2

/** Creates a Gitea or Forgejo client (API v1). Comments work as on GitHub, but commit statuses replace check runs. */
export function createGiteaForge(job: CiJob): Forge {
  const { env } = job
  const [repository, token, server] = requireEnvVars(
    env,
    'GITHUB_REPOSITORY',
    findTokenName(env),
    'GITHUB_SERVER_URL',
  )
  const api = `${server.replace(/\/$/, '')}/api/v1`
  const base = `${api}/repos/${repository}`
  const callApi = createApiClient(job, { Authorization: `token ${token}`, Accept: 'application/json' })
  return {
    name: 'gitea',
    commentBudget: 60_000,
    rendersHtml: true,
    rendersMermaid: true,
    // Without the token scope read:user, runbook cannot look up its own account, so it cannot be sure which comments it wrote.
    // When checking approvals, it then trusts only comments from the built-in Actions account. Updating a comment still works.
    ...createIssueCommentApi(
      base,
      env,
      callApi,
      'limit=50',
      `${api}/user`,
      readUser,
      (user, isForApproval) => !isForApproval || getField(user, 'id') === ACTIONS_USER_ID,
    ),
    findPullRequest: (commit, branch) => findPullRequest(base, callApi, commit, branch),
    readBranchTip: async branch =>
      getStringField(await callApi('GET', `${base}/branches/${encodeURIComponent(branch)}`), 'commit', 'id'),
    async check({ name, state, title }) {
      const status = {
        context: name,
        state: state === 'failure' ? 'failure' : 'success',
        description: title.slice(0, 140),
      }
      await callApi('POST', `${base}/statuses/${requireHeadSha(env)}`, status, true)
    },
  }
}

/** Returns the name of the environment variable that has the API token. If none is set, returns a hint for the error message. */
function findTokenName(env: NodeJS.ProcessEnv): string {
  const names = ['GITEA_TOKEN', 'FORGEJO_TOKEN', 'GITHUB_TOKEN']
  return names.find(name => env[name]) ?? 'GITEA_TOKEN, or in Actions GITHUB_TOKEN'
}

/**
 * Finds the pull request of a commit among the 50 most recently updated pull requests. Gitea's own lookup by commit is not
 * enough, because it misses pull requests that are still open.
 */
async function findPullRequest(
  base: string,
  callApi: CallApi,
  commit: string,
  branch: string,
): Promise<PullRequest | undefined> {
  const pull = filterObjects(await callApi('GET', `${base}/pulls?state=all&sort=recentupdate&limit=50`)).find(
    candidate => isPullRequestOfCommit(candidate, commit, branch),
  )
  if (pull === undefined) return undefined
  const number = getStringField(pull, 'number')
  const reviews = await Array.fromAsync(
    readPages(page => callApi('GET', `${base}/pulls/${number}/reviews?limit=50&page=${page}`)),
  )
  return {
    number,
    author: readUser(pull['user']),
    isMerged: typeof pull['merged_at'] === 'string',
    head: getStringField(pull, 'head', 'sha'),
    // We need a commit without the pull request's changes. `base.sha` is the branch's tip, which includes them after the merge.
    base: getStringField(pull, 'merge_base'),
    reviews: listApprovals(reviews, readUser),
  }
}

/** Gitea's API does not mark accounts as bots. Its built-in accounts have negative ids, so any positive id counts as a person. */
function readUser(user: unknown): Account {
  return toReviewAccount(user, ['login', 'id'], Number(getField(user, 'id')) > 0)
}
