import { CommandError } from './exit.ts'

/**
 * Throws CommandError in a GitHub `pull_request_target` job. Such a job combines the repository's secrets with the pull
 * request's files, so anyone who can open a pull request could change the hosts.
 */
export function refusePullRequestTargetJob(env: NodeJS.ProcessEnv): void {
  if (env['GITHUB_EVENT_NAME'] !== 'pull_request_target') return
  throw new CommandError(
    'refused',
    'runbook never changes hosts in a pull_request_target job: anyone who opens a pull request could trigger it',
    'docs/ci.md shows a job that applies after the merge; nothing was changed',
  )
}
