import { Quit } from '../../workflow/terminal/exit.ts'
import { azure } from './azure.ts'
import { bitbucket } from './bitbucket.ts'
import type { Forge, Job } from './forge.ts'
import { gitea, github, isPullFromFork, pushedSha } from './github.ts'
import { gitlab } from './gitlab.ts'

/** Detects the CI service from environment variables and returns its client. Throws if none is recognized. */
export function forgeOf(job: Job): Forge {
  const { env } = job
  if (isSet(env, 'GITEA_ACTIONS') || isSet(env, 'FORGEJO_ACTIONS')) return gitea(job)
  if (isSet(env, 'GITHUB_ACTIONS')) return github(job)
  if (isSet(env, 'GITLAB_CI')) return gitlab(job)
  if (isSet(env, 'BITBUCKET_BUILD_NUMBER')) return bitbucket(job)
  if (isSet(env, 'TF_BUILD')) return ofPipeline(job)
  throw new Quit(
    'usage',
    'this is no job of GitHub, GitLab, Bitbucket, Azure DevOps or Gitea',
    'runbook show PLAN --format md prints what a comment would say',
  )
}

/**
 * Picks the client for an Azure Pipelines job, whose repository may be on GitHub, Bitbucket or Azure DevOps.
 * @see https://learn.microsoft.com/en-us/azure/devops/pipelines/build/variables
 */
function ofPipeline({ env, clock }: Job): Forge {
  const number = env['SYSTEM_PULLREQUEST_PULLREQUESTNUMBER'] || env['SYSTEM_PULLREQUEST_PULLREQUESTID']
  const commit = env['SYSTEM_PULLREQUEST_SOURCECOMMITID'] || env['BUILD_SOURCEVERSION']
  const name = env['BUILD_REPOSITORY_NAME'] ?? ''
  const provider = env['BUILD_REPOSITORY_PROVIDER']?.toLowerCase() ?? ''
  if (provider.startsWith('github')) {
    // GitHub Enterprise Server serves its API under /api/v3 on its own host.
    const address = env['BUILD_REPOSITORY_URI'] ?? ''
    const own =
      provider === 'github' || !URL.canParse(address)
        ? {}
        : { GITHUB_API_URL: `${new URL(address).origin}/api/v3` }
    const repository = {
      GITHUB_REPOSITORY: name,
      GITHUB_REF: `refs/pull/${number ?? ''}/merge`,
      GITHUB_SHA: commit,
    }
    return github({ env: { ...own, ...env, ...repository }, clock })
  }
  if (provider === 'bitbucket') {
    const [workspace, slug] = name.split('/')
    const own = { BITBUCKET_WORKSPACE: workspace, BITBUCKET_REPO_SLUG: slug, BITBUCKET_PR_ID: number }
    return bitbucket({ env: { ...env, ...own, BITBUCKET_COMMIT: commit }, clock })
  }
  return azure({ env, clock })
}

/** Returns the commit that the author pushed, rather than the temporary merge commit that many CI services check out. */
export function commitOf(env: NodeJS.ProcessEnv): string | undefined {
  const sha = isSet(env, 'GITHUB_ACTIONS')
    ? pushedSha(env)
    : ((env['CI_MERGE_REQUEST_SOURCE_BRANCH_SHA'] || env['CI_COMMIT_SHA']) ??
      env['BITBUCKET_COMMIT'] ??
      env['SYSTEM_PULLREQUEST_SOURCECOMMITID'])
  return sha !== undefined && /^[0-9a-f]{7,64}$/.test(sha) ? sha : undefined
}

/** True if the pull request comes from a fork. Such jobs get no secrets and may have no token. */
export function isFromFork(env: NodeJS.ProcessEnv): boolean {
  const { CI_MERGE_REQUEST_PROJECT_ID: target, CI_MERGE_REQUEST_SOURCE_PROJECT_ID: source } = env
  if (isSet(env, 'GITHUB_ACTIONS')) return isPullFromFork(env)
  return (
    env['SYSTEM_PULLREQUEST_ISFORK']?.toLowerCase() === 'true' ||
    (target !== undefined && source !== undefined && target !== source)
  )
}

function isSet(env: NodeJS.ProcessEnv, name: string): boolean {
  return (env[name] ?? '') !== '' && env[name] !== 'false'
}
