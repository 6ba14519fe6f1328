import { readFileSync } from 'node:fs'
import { Quit } from '../../workflow/terminal/exit.ts'
import {
  authorship,
  type Call,
  caller,
  type Forge,
  type Job,
  MOST_PAGES,
  needed,
  objects,
  textOf,
} from './forge.ts'

const LEVELS = { error: 'failure', warning: 'warning', note: 'notice' } as const

/** Creates a GitHub client (REST API 2022-11-28) that uses issue comments and check runs. */
export function github(job: Job): Forge {
  const { env } = job
  const { GITHUB_REPOSITORY: repository, GITHUB_TOKEN: token } = needed(env, [
    'GITHUB_REPOSITORY',
    'GITHUB_TOKEN',
  ])
  const api = env['GITHUB_API_URL'] ?? 'https://api.github.com'
  const base = `${api}/repos/${repository}`
  const call = caller(job, {
    Authorization: `Bearer ${token}`,
    Accept: 'application/vnd.github+json',
    'X-GitHub-Api-Version': '2022-11-28',
  })
  return {
    name: 'github',
    commentBudget: 60_000,
    html: true,
    ...issueComments(base, () => pullNumber(env), call, 'per_page=100', `${api}/user`),
    async check({ name, state, title, summary, annotations }) {
      await call('POST', `${base}/check-runs`, {
        name,
        head_sha: headSha(env),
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
export function gitea(job: Job): Forge {
  const { env } = job
  const {
    GITHUB_REPOSITORY: repository,
    GITHUB_TOKEN: token,
    GITHUB_SERVER_URL: server,
  } = needed(env, ['GITHUB_REPOSITORY', 'GITHUB_TOKEN', 'GITHUB_SERVER_URL'])
  const base = `${server}/api/v1/repos/${repository}`
  const call = caller(job, { Authorization: `token ${token}`, Accept: 'application/json' })
  return {
    name: 'gitea',
    commentBudget: 60_000,
    html: true,
    ...issueComments(base, () => pullNumber(env), call, 'limit=50', `${server}/api/v1/user`),
    async check({ name, state, title }) {
      await call(
        'POST',
        `${base}/statuses/${headSha(env)}`,
        {
          context: name,
          state: state === 'failure' ? 'failure' : 'success',
          description: title.slice(0, 140),
        },
        true,
      )
    },
  }
}

function issueComments(
  base: string,
  number: () => string,
  call: Call,
  pageSize: string,
  account: string,
): Pick<Forge, 'find' | 'create' | 'update'> {
  const isOurs = authorship(call, account, 'login')
  return {
    async find(marker) {
      for (let page = 1; page <= MOST_PAGES; page++) {
        const list = objects(
          await call('GET', `${base}/issues/${number()}/comments?${pageSize}&page=${page}`),
        )
        for (const comment of list) {
          if (!textOf(comment, 'body').startsWith(marker)) continue
          // GitHub's job token cannot look up its own account, so accept any bot as the author. Gitea has no bot
          // accounts.
          const type = textOf(objects([comment['user']])[0], 'type')
          if (await isOurs(comment['user'], type !== 'User'))
            return { id: textOf(comment, 'id'), body: textOf(comment, 'body') }
        }
        if (list.length === 0) return undefined
      }
      return undefined
    },
    async create(body) {
      await call('POST', `${base}/issues/${number()}/comments`, { body })
    },
    async update({ id }, body) {
      await call('PATCH', `${base}/issues/comments/${id}`, { body })
    },
  }
}

function pullNumber(env: NodeJS.ProcessEnv): string {
  const number = /^refs\/pull\/(\d+)\//.exec(env['GITHUB_REF'] ?? '')?.[1] ?? textOf(pullOf(env), 'number')
  if (number !== '') return number
  throw new Quit(
    'usage',
    'this CI job was not triggered by a pull request',
    'run it on the event pull_request',
  )
}

/** Returns the head commit of the pull request. GITHUB_SHA would be a temporary merge commit. */
export function pushedSha(env: NodeJS.ProcessEnv): string | undefined {
  const sha = textOf(objects([pullOf(env)?.['head']])[0], 'sha')
  return sha === '' ? env['GITHUB_SHA'] : sha
}

/** True for pull requests from forks or from Dependabot, whose jobs get no secrets. */
export function isPullFromFork(env: NodeJS.ProcessEnv): boolean {
  const head = objects([pullOf(env)?.['head']])[0]
  const from = textOf(objects([head?.['repo']])[0], 'full_name')
  return (
    env['GITHUB_ACTOR'] === 'dependabot[bot]' || (head !== undefined && from !== env['GITHUB_REPOSITORY'])
  )
}

function headSha(env: NodeJS.ProcessEnv): string {
  return pushedSha(env) ?? needed(env, ['GITHUB_SHA']).GITHUB_SHA
}

function pullOf(env: NodeJS.ProcessEnv): { readonly [key: string]: unknown } | undefined {
  try {
    const event = JSON.parse(readFileSync(env['GITHUB_EVENT_PATH'] ?? '', 'utf8')) as {
      readonly pull_request?: { readonly [key: string]: unknown }
    }
    return event.pull_request
  } catch {
    return undefined
  }
}
