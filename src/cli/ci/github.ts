import { readFileSync } from 'node:fs'
import { Quit } from '../../adapters/terminal/exit.ts'
import {
  createIsTokenOwnerCheck,
  type CallApi,
  createApiClient,
  type Forge,
  type CiJob,
  type Account,
  getField,
  getTimeField,
  type JsonObject,
  type PullRequest,
  toReviewAccount,
  readPages,
  requireEnvVars,
  getStringField,
  readAllPages,
} from './forge.ts'

const LEVELS = { error: 'failure', warning: 'warning', note: 'notice' } as const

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
    ...createIssueCommentApi(base, env, callApi, 'per_page=100', `${api}/user`),
    findPullRequest: (commit, branch) => findPullRequest(base, callApi, commit, branch),
    async check({ name, state, title, summary, annotations }) {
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
            title: annotation.title,
          })),
        },
      })
    },
  }
}

/** Creates a Gitea or Forgejo client (API v1). Comments work as on GitHub, but commit statuses replace check runs. */
export function createGiteaForge(job: CiJob): Forge {
  const { env } = job
  const [repository, token, server] = requireEnvVars(
    env,
    'GITHUB_REPOSITORY',
    'GITHUB_TOKEN',
    'GITHUB_SERVER_URL',
  )
  const base = `${server}/api/v1/repos/${repository}`
  const callApi = createApiClient(job, { Authorization: `token ${token}`, Accept: 'application/json' })
  return {
    name: 'gitea',
    commentBudget: 60_000,
    rendersHtml: true,
    rendersMermaid: true,
    ...createIssueCommentApi(base, env, callApi, 'limit=50', `${server}/api/v1/user`),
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

function createIssueCommentApi(
  base: string,
  env: NodeJS.ProcessEnv,
  callApi: CallApi,
  pageSize: string,
  account: string,
): Pick<Forge, 'find' | 'create' | 'update'> {
  const isOwnComment = createIsTokenOwnerCheck(callApi, account, 'login')
  return {
    async find(marker, pullNumber = requirePullNumber(env)) {
      const url = `${base}/issues/${pullNumber}/comments?${pageSize}`
      for await (const comment of readPages(page => callApi('GET', `${url}&page=${page}`))) {
        const body = getStringField(comment, 'body')
        // In GitHub Actions, runbook cannot look up which account it posts as. It then assumes that a bot's comment is its
        // own.
        const isBot = getStringField(comment, 'user', 'type') !== 'User'
        if (body.startsWith(marker) && (await isOwnComment(comment['user'], isBot)))
          return { id: getStringField(comment, 'id'), body, editedMs: getTimeField(comment, 'updated_at') }
      }
      return undefined
    },
    async create(body) {
      await callApi('POST', `${base}/issues/${requirePullNumber(env)}/comments`, { body })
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
): Promise<PullRequest | undefined> {
  const list = (path: string) => readAllPages(callApi, `${base}/${path}`)
  const pull = (await list(`commits/${commit}/pulls`)).find(
    candidate =>
      getField(candidate, 'base', 'ref') === branch &&
      (typeof candidate['merged_at'] === 'string'
        ? candidate['merge_commit_sha'] === commit
        : candidate['state'] === 'open' && getField(candidate, 'head', 'sha') === commit),
  )
  if (pull === undefined) return undefined
  const number = getStringField(pull, 'number')
  // Keep each reviewer's latest verdict, ignoring comment-only reviews. GitHub lists reviews oldest first.
  const verdicts = new Map<string, JsonObject>()
  for (const review of await list(`pulls/${number}/reviews`))
    if (review['state'] !== 'COMMENTED' && review['state'] !== 'PENDING')
      verdicts.set(getStringField(review, 'user', 'id'), review)
  return {
    number,
    author: readUser(pull['user']),
    head: getStringField(pull, 'head', 'sha'),
    base: getStringField(pull, 'base', 'sha'),
    reviews: [...verdicts.values()]
      .filter(review => review['state'] === 'APPROVED')
      .map(review => ({
        reviewer: readUser(review['user']),
        atMs: getTimeField(review, 'submitted_at'),
        commit: getStringField(review, 'commit_id'),
      })),
  }
}

function readUser(user: unknown): Account {
  return toReviewAccount(user, ['login', 'id'], getField(user, 'type') === 'User')
}

function requirePullNumber(env: NodeJS.ProcessEnv): string {
  const number =
    /^refs\/pull\/(\d+)\//.exec(env['GITHUB_REF'] ?? '')?.[1] ??
    getStringField(readPullRequestEvent(env), 'number')
  if (number !== '') return number
  throw new Quit(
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

function requireHeadSha(env: NodeJS.ProcessEnv): string {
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
