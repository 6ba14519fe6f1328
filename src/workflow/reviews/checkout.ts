// Git operations that `ci review` and `ci apply` perform on the CI job's checkout.
import { CommandError } from '../../adapters/terminal/exit.ts'
import {
  findBranchName,
  isAncestor,
  requireGitOutput,
  resolveCommit,
  tryGitCommand,
} from '../approvals/git.ts'

/** Git options for the CI job's own commits: set an author, and disable the repository's hooks. */
const AS_JOB = ['user.name=runbook', 'user.email=runbook@localhost', 'core.hooksPath=/dev/null'].flatMap(
  setting => ['-c', setting],
)

export interface TargetBranch {
  /** The branch's name on the code hosting service, such as 'main'. */
  readonly name: string
  readonly tip: string
}

/** Fetches the target branch with its whole history, if the job is allowed to, since CI services make shallow checkouts. */
export function fetchTargetBranch(folder: string, branch: string): TargetBranch {
  if (branch.startsWith('-')) throw new CommandError('usage', `'${branch}' is not a valid branch name`)
  const [, remote = '', remoteName] = /^([^/]+)\/(.+)$/.exec(branch) ?? []
  if (requireGitOutput(folder, ['remote']).split('\n').includes(remote) && remoteName !== undefined) {
    const isShallow = requireGitOutput(folder, ['rev-parse', '--is-shallow-repository']).trim() === 'true'
    const refspec = `+refs/heads/${remoteName}:refs/remotes/${branch}`
    tryGitCommand(folder, ['fetch', '--quiet', ...(isShallow ? ['--unshallow'] : []), remote, refspec])
  }
  const [name, tip] = [findBranchName(folder, branch), resolveCommit(folder, branch)]
  if (name !== undefined && tip !== undefined) return { name, tip }
  throw new CommandError(
    'usage',
    `the branch '${branch}' is not in this checkout, and could not be fetched`,
    'check out the whole history, or name your branch with --approvals-from origin/NAME',
  )
}

/** Calls `use`, and afterwards restores the git branch or commit that was checked out. */
export async function keepingCheckout<Result>(folder: string, use: () => Promise<Result>): Promise<Result> {
  const branch = tryGitCommand(folder, ['symbolic-ref', '--quiet', '--short', 'HEAD'])?.trim()
  const commit = resolveCommit(folder, 'HEAD') ?? ''
  try {
    return await use()
  } finally {
    const hasMoved = branch !== undefined || resolveCommit(folder, 'HEAD') !== commit
    if (hasMoved) requireGitOutput(folder, [...AS_JOB, 'checkout', '--quiet', branch ?? commit, '--'])
  }
}

export function checkOut(folder: string, commit: string): void {
  requireGitOutput(folder, [...AS_JOB, 'checkout', '--quiet', '--detach', commit])
}

/** Checks out the result of merging the pull request into its target branch. No branch is modified. */
export function checkOutMergeResult(folder: string, { name, tip }: TargetBranch): void {
  const head = resolveCommit(folder, 'HEAD') ?? ''
  if (isAncestor(folder, tip, head)) return
  checkOut(folder, head)
  const merge = [...AS_JOB, 'merge', '--quiet', '--no-ff', '--no-edit', '--no-gpg-sign', tip]
  if (tryGitCommand(folder, merge) !== undefined) return
  const hasConflicts = tryGitCommand(folder, ['merge', '--abort']) !== undefined
  throw hasConflicts
    ? new CommandError('invalid', `this pull request has conflicts with ${name}`, 'resolve them, and push')
    : new CommandError(
        'usage',
        `${name} cannot be merged into this checkout`,
        'check out the whole history, and let the job change no file that git tracks',
      )
}
