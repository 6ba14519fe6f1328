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
    // A token without the scope read:user cannot learn its account. It still updates a comment, but trusts none.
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

/** Returns the variable that holds the token, or for the error message those that could. */
function findTokenName(env: NodeJS.ProcessEnv): string {
  const names = ['GITEA_TOKEN', 'FORGEJO_TOKEN', 'GITHUB_TOKEN']
  return names.find(name => env[name]) ?? 'GITEA_TOKEN, or in Actions GITHUB_TOKEN'
}

/** Looks among the 50 last updated pull requests, since Gitea finds only merged ones by their commit. */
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
    // `base.sha` is the branch's tip, which contains the pull request once it is merged.
    base: getStringField(pull, 'merge_base'),
    reviews: listApprovals(reviews, readUser),
  }
}

/** Gitea has no bot accounts that its API would show, but its built-in accounts have negative ids. */
function readUser(user: unknown): Account {
  return toReviewAccount(user, ['login', 'id'], Number(getField(user, 'id')) > 0)
}
