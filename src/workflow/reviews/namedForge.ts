import { unescape } from 'node:querystring'
import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import type { ReviewingForge } from '../../adapters/forges/forge.ts'
import { resolveCommit } from '../approvals/git.ts'
import { getGithubApiUrl } from '../../adapters/forges/github.ts'

/** Flags that identify the code hosting service. A separate CI service, such as Jenkins, needs them. */
export interface ForgeFlags {
  readonly forge?: ReviewingForge | 'forgejo'
  /** The URL of the repository's web page. */
  readonly repo?: string
  readonly pr?: number
  readonly commit?: string
}

interface NamedJob {
  readonly origin: string
  /** The capture groups from matching the repository's URL against `ForgeDescription.url`. */
  readonly parts: readonly string[]
  readonly pr: string
  readonly commit: string
}

interface ForgeDescription {
  readonly url: RegExp
  readonly example: string
  readonly token: RegExp
  /** Returns the variables that the forge's own CI service would set. */
  readonly getVariables: (job: NamedJob) => NodeJS.ProcessEnv
}

const getActionsVariables = ({ parts, pr, commit }: NamedJob): NodeJS.ProcessEnv => ({
  // Not 'true', which would make runbook write GitHub Actions annotations.
  GITHUB_ACTIONS: '1',
  GITHUB_REPOSITORY: parts.at(-1),
  GITHUB_REF: `refs/pull/${pr}/head`,
  GITHUB_SHA: commit,
})

const gitea: ForgeDescription = {
  url: /^(.+\/\/.+)\/([^/]+\/[^/]+)$/,
  example: 'https://git.example.com/OWNER/NAME',
  token: /^(GITEA|FORGEJO)_TOKEN$/,
  getVariables: job => ({ ...getActionsVariables(job), GITEA_ACTIONS: '1', GITHUB_SERVER_URL: job.parts[0] }),
}

const forges: { readonly [name in Required<ForgeFlags>['forge']]: ForgeDescription } = {
  gitea,
  forgejo: gitea,
  github: {
    url: /\/\/[^/]+\/([^/]+\/[^/]+)$/,
    example: 'https://github.com/OWNER/NAME',
    token: /^GITHUB_TOKEN$/,
    getVariables: job => ({
      ...getActionsVariables(job),
      GITHUB_API_URL: getGithubApiUrl(job.origin),
    }),
  },
  gitlab: {
    url: /\/\/[^/]+\/(.+\/.+)$/,
    example: 'https://gitlab.com/GROUP/NAME',
    token: /^GITLAB_TOKEN$/,
    getVariables: ({ origin, parts: [project], pr, commit }) => ({
      GITLAB_CI: '1',
      CI_API_V4_URL: `${origin}/api/v4`,
      CI_PROJECT_ID: project,
      CI_MERGE_REQUEST_IID: pr,
      CI_COMMIT_SHA: commit,
    }),
  },
  bitbucket: {
    url: /^https:\/\/bitbucket\.org\/([^/]+)\/([^/]+)$/,
    example: 'https://bitbucket.org/WORKSPACE/NAME',
    token: /^BITBUCKET_TOKEN$/,
    getVariables: ({ parts: [workspace, slug], pr, commit }) => ({
      BITBUCKET_BUILD_NUMBER: '1',
      BITBUCKET_WORKSPACE: workspace,
      BITBUCKET_REPO_SLUG: slug,
      BITBUCKET_PR_ID: pr,
      BITBUCKET_COMMIT: commit,
    }),
  },
  azure: {
    url: /^(.+\/\/.+)\/([^/]+)\/_git\/([^/]+)$/,
    example: 'https://dev.azure.com/ORGANIZATION/PROJECT/_git/NAME',
    token: /^SYSTEM_ACCESSTOKEN$/,
    getVariables: ({ parts: [collection, project = '', repository], pr, commit }) => ({
      TF_BUILD: '1',
      SYSTEM_COLLECTIONURI: collection,
      SYSTEM_TEAMPROJECT: unescape(project),
      BUILD_REPOSITORY_ID: repository,
      SYSTEM_PULLREQUEST_PULLREQUESTID: pr,
      SYSTEM_PULLREQUEST_SOURCECOMMITID: commit,
    }),
  },
}

const CI_VARIABLE = /^(GITHUB|GITEA|FORGEJO|GITLAB|CI|BITBUCKET|SYSTEM|BUILD|TF)_/

/**
 * Fakes the environment variables of a GitHub, GitLab or similar CI job from flags such as `--forge` and `--repo`.
 * The real CI service's variables are left out, so that its token is never sent to another server.
 */
export function applyForgeFlags({ forge: name, repo, pr, commit }: ForgeFlags, io: Io): Io {
  if ([name, repo, pr, commit].every(flag => flag === undefined)) return io
  if (name === undefined || repo === undefined)
    throw new CommandError(
      'usage',
      'name both the forge and the repository',
      `--forge gitea --repo ${gitea.example}`,
    )
  const forge = forges[name]
  const { origin, pathname } = new URL(/^https?:/.test(repo) && URL.canParse(repo) ? repo : 'about:blank')
  const [, ...parts] = forge.url.exec(origin + pathname.replace(/(\.git)?\/*$/, '')) ?? []
  // Do not quote the URL in the error, since it may contain a password.
  if (parts.length === 0)
    throw new CommandError(
      'usage',
      `--repo is not the URL of a repository at ${name}`,
      `expected ${forge.example}`,
    )
  if (pr !== undefined && !(Number.isInteger(pr) && pr > 0))
    throw new CommandError('usage', '--pr takes the number of a pull request, such as 7')
  const allowedEnv = Object.entries(io.env).filter(([key]) => !CI_VARIABLE.test(key) || forge.token.test(key))
  const variables = forge.getVariables({
    origin,
    parts,
    pr: String(pr ?? ''),
    commit: pr === undefined ? '' : resolveFullCommit(commit ?? 'HEAD', io),
  })
  return { ...io, env: { ...Object.fromEntries(allowedEnv), ...variables } }
}

function resolveFullCommit(name: string, io: Io): string {
  const commit = /^[0-9a-f]{40,64}$/.test(name) ? name : resolveCommit(io.cwd, name)
  if (commit !== undefined) return commit
  throw new CommandError(
    'usage',
    `${name} is not a commit of this checkout`,
    'give the full hash with --commit',
  )
}
