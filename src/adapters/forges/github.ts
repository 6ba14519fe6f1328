import { readFileSync } from 'node:fs'
import { CommandError } from '../terminal/exit.ts'
import {
  createIsTokenOwnerCheck,
  type CallApi,
  createApiClient,
  type Forge,
  type CiJob,
  type Account,
  filterObjects,
  getField,
  getTimeField,
  type JsonObject,
  NotAllowed,
  type PullRequest,
  type Review,
  toReviewAccount,
  readPages,
  requireEnvVars,
  getStringField,
  readAllPages,
} from './forge.ts'

const LEVELS = { error: 'failure', warning: 'warning', note: 'notice' } as const

/**
 * Converts the URL of a GitHub website to the URL of its API. GitHub's cloud serves the API on a separate host, such as
 * api.github.com. GitHub Enterprise Server serves it on the same host, under /api/v3.
 */
export function getGithubApiUrl(website: string): string {
  const { hostname, origin } = new URL(website)
  return hostname === 'github.com' || hostname.endsWith('.ghe.com')
    ? `https://api.${hostname}`
    : `${origin}/api/v3`
}

/** Creates a GitHub client (REST API 2022-11-28) that uses issue comments and check runs. */
export function createGithubForge(job: CiJob): Forge {
  const { env } = job
  const [repository, token] = requireEnvVars(env, 'GITHUB_REPOSITORY', 'GITHUB_TOKEN')
  const api = env['GITHUB_API_URL'] ?? 'https://api.github.com'
  const base = `${api}/repos/${repository}`
  const callApi = createApiClient(job, {
    Authorization: `Bearer ${token}`,
    Accept: 'application/vnd.github+json',
    'X-GitHub-Api-Version': '2022-11-28',
  })
  return {
    name: 'github',
    commentBudget: 60_000,
    rendersHtml: true,
    rendersMermaid: true,
    // In GitHub Actions, runbook cannot look up which account it posts as. It then assumes that a bot's comment is its own.
    ...createIssueCommentApi(
      base,
      env,
      callApi,
      'per_page=100',
      `${api}/user`,
      readUser,
      user => !readUser(user).isPerson,
    ),
    findPullRequest: (commit, branch) =>
      findPullRequest(base, callApi, commit, branch, findQueuedPullNumber(env, commit)),
    readBranchTip: async branch =>
      getStringField(await callApi('GET', `${base}/branches/${encodeURIComponent(branch)}`), 'commit', 'sha'),
    async check({ name, state, title, summary, annotations }) {
      if (/^(ghp|github_pat)_/.test(token))
        throw new NotAllowed(
          'unreachable',
          'GITHUB_TOKEN is a personal token, and GitHub accepts checks only from an app, such as GitHub Actions',
        )
      await callApi('POST', `${base}/check-runs`, {
        name,
        head_sha: requireHeadSha(env),
        status: 'completed',
        conclusion: state,
        output: {
          title,
          summary,
          annotations: annotations.map(annotation => ({
            path: annotation.file,
            start_line: annotation.line,
            end_line: annotation.line,
            annotation_level: LEVELS[annotation.severity],
            message: annotation.message,
            title: annotation.code,
          })),
        },
      })
    },
  }
}

/**
 * Creates the functions that find, post and update runbook's comment on a GitHub or Gitea pull request.
 * @param isPresumedOwn guesses from a comment's author whether runbook wrote the comment. The guess is needed when the API does
 * not reveal which account the token belongs to.
 */
export function createIssueCommentApi(
  base: string,
  env: NodeJS.ProcessEnv,
  callApi: CallApi,
  pageSize: string,
  account: string,
  toAccount: (user: unknown) => Account,
  isPresumedOwn: (user: unknown, isForApproval: boolean) => boolean,
): Pick<Forge, 'find' | 'create' | 'update'> {
  const isOwnComment = createIsTokenOwnerCheck(callApi, account, 'login')
  return {
    async find(marker, pullNumber) {
      const url = `${base}/issues/${pullNumber ?? requirePullNumber(env)}/comments?${pageSize}`
      for await (const comment of readPages(page => callApi('GET', `${url}&page=${page}`))) {
        const body = getStringField(comment, 'body')
        const isPresumed = isPresumedOwn(comment['user'], pullNumber !== undefined)
        if (body.startsWith(marker) && (await isOwnComment(comment['user'], isPresumed)))
          return {
            id: getStringField(comment, 'id'),
            body,
            author: toAccount(comment['user']),
            editedMs: getTimeField(comment, 'updated_at'),
          }
      }
      return undefined
    },
    async create(body, pullNumber) {
      await callApi('POST', `${base}/issues/${pullNumber ?? requirePullNumber(env)}/comments`, { body })
    },
    async update({ id }, body) {
      await callApi('PATCH', `${base}/issues/comments/${id}`, { body })
    },
  }
}

/**
 * Finds the GitHub pull request of a commit, with its approving reviews.
 * @see https://docs.github.com/en/rest/commits/commits#list-pull-requests-associated-with-a-commit
 * @see https://docs.github.com/en/rest/pulls/reviews#list-reviews-for-a-pull-request
 */
async function findPullRequest(
  base: string,
  callApi: CallApi,
  commit: string,
  branch: string,
  queuedNumber: string | undefined,
): Promise<PullRequest | undefined> {
  const pull =
    queuedNumber === undefined
      ? (await readAllPages(callApi, `${base}/commits/${commit}/pulls`)).find(candidate =>
          isPullRequestOfCommit(candidate, commit, branch),
        )
      : filterObjects([await callApi('GET', `${base}/pulls/${queuedNumber}`)]).find(
          queued => getField(queued, 'base', 'ref') === branch,
        )
  if (pull === undefined) return undefined
  const number = getStringField(pull, 'number')
  return {
    number,
    author: readUser(pull['user']),
    isMerged: typeof pull['merged_at'] === 'string',
    head: getStringField(pull, 'head', 'sha'),
    base: getStringField(pull, 'base', 'sha'),
    reviews: listApprovals(await readAllPages(callApi, `${base}/pulls/${number}/reviews`), readUser),
  }
}

export function isMergeQueueJob(env: NodeJS.ProcessEnv): boolean {
  return env['GITHUB_EVENT_NAME'] === 'merge_group'
}

/**
 * Returns the number of the pull request that a merge queue job is testing. The number comes from the queue's branch name,
 * because the queue's commit belongs to no pull request yet. That name has the last pull request in the commit.
 */
function findQueuedPullNumber(env: NodeJS.ProcessEnv, commit: string): string | undefined {
  if (!isMergeQueueJob(env) || env['GITHUB_SHA'] !== commit) return undefined
  return /^refs\/heads\/gh-readonly-queue\/.+\/pr-(\d+)-[0-9a-f]+$/.exec(env['GITHUB_REF'] ?? '')?.[1]
}

export function isPullRequestOfCommit(pull: JsonObject, commit: string, branch: string): boolean {
  if (getField(pull, 'base', 'ref') !== branch) return false
  return typeof pull['merged_at'] === 'string'
    ? pull['merge_commit_sha'] === commit
    : pull['state'] === 'open' && getField(pull, 'head', 'sha') === commit
}

/**
 * Lists the approving reviews. A reviewer's later decision replaces their earlier decision, which relies on GitHub and Gitea
 * listing reviews oldest first.
 */
export function listApprovals(
  reviews: readonly JsonObject[],
  toAccount: (user: unknown) => Account,
): readonly Review[] {
  const verdicts = new Map<string, JsonObject>()
  for (const review of reviews)
    if (!['COMMENTED', 'COMMENT', 'PENDING'].includes(getStringField(review, 'state')))
      verdicts.set(getStringField(review, 'user', 'id'), review)
  return [...verdicts.values()]
    .filter(review => review['state'] === 'APPROVED' && review['dismissed'] !== true)
    .map(review => ({
      reviewer: toAccount(review['user']),
      atMs: getTimeField(review, 'submitted_at'),
      commit: getStringField(review, 'commit_id'),
    }))
}

function readUser(user: unknown): Account {
  return toReviewAccount(user, ['login', 'id'], getField(user, 'type') === 'User')
}

function requirePullNumber(env: NodeJS.ProcessEnv): string {
  const number =
    /^refs\/pull\/(\d+)\//.exec(env['GITHUB_REF'] ?? '')?.[1] ??
    getStringField(readPullRequestEvent(env), 'number')
  if (number !== '') return number
  throw new CommandError(
    'usage',
    'this CI job was not triggered by a pull request',
    'trigger the workflow with the pull_request event',
  )
}

/** Returns the head commit of the pull request. GITHUB_SHA is not used, because it names a temporary merge commit. */
export function getGithubPullRequestHead(env: NodeJS.ProcessEnv): string | undefined {
  const sha = getStringField(readPullRequestEvent(env), 'head', 'sha')
  return sha === '' ? env['GITHUB_SHA'] : sha
}

export function isGithubForkOrDependabotPullRequest(env: NodeJS.ProcessEnv): boolean {
  const head = getField(readPullRequestEvent(env), 'head')
  const sourceRepository = getStringField(head, 'repo', 'full_name')
  return (
    env['GITHUB_ACTOR'] === 'dependabot[bot]' ||
    (head !== undefined && sourceRepository !== env['GITHUB_REPOSITORY'])
  )
}

export function requireHeadSha(env: NodeJS.ProcessEnv): string {
  return getGithubPullRequestHead(env) ?? requireEnvVars(env, 'GITHUB_SHA')[0]
}

function readPullRequestEvent(env: NodeJS.ProcessEnv): unknown {
  try {
    const event: unknown = JSON.parse(readFileSync(env['GITHUB_EVENT_PATH'] ?? '', 'utf8'))
    return getField(event, 'pull_request')
  } catch {
    return undefined
  }
}
