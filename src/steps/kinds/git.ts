import { hash } from 'node:crypto'
import { embedScript } from '../../embed/script.ts'
import { type Finding, createFinding } from '../../findings/finding.ts'
import { exit } from '../../os/exit.ts'
import {
  scriptOp,
  createScriptProbe,
  parseComparisonScriptOutput,
  parseScriptCall,
  simulateComparison,
  type InstantSimulator,
} from '../../os/scriptCall.ts'
import { requireStringArg } from '../../os/text.ts'
import { lookUpAnswer, type Fact, factQuery } from '../../plan/fact.ts'
import type { Check } from '../../plan/step.ts'
import type { GitSpec } from '../../playbook/steps.ts'
import { invalidKeys, invalidValue, UndecidedError, type KeyPath } from '../errors.ts'
import { isPreviewWithoutHost } from '../language/reader.ts'
import { readAccountName, readPath } from './paths.ts'
import { comparisonShellCheck } from './shellChecks.ts'
import type { StepKind, StepDraft, HostContext } from './stepKind.ts'

const CHECK_SCRIPT_NAME = 'runbook-step-git'
const REMOTE_BRANCH = 'refs/remotes/origin/'
const CHECKOUT_SCRIPT_NAME = 'runbook-step-git-set'

export const RUN_AS_OWNER = embedScript('steps/kinds/gitOwner.sh')
const CHECK_SCRIPT = embedScript('steps/kinds/gitCheck.sh')
const CHECKOUT_SCRIPT = embedScript('steps/kinds/gitCheckout.sh')
const BRANCH_SCRIPT = embedScript('steps/kinds/gitBranch.sh')
const BRANCH_SCRIPT_NAME = 'runbook-step-git-branch'

export const branchFact: Fact<{ readonly commit: string; readonly lacksGit?: true }> = {
  name: 'step.branch',
  about:
    'The newest commit of args {branch} in the git repository at args {url}: {commit}, empty if there is no such branch; with {lacksGit: true} if git is not installed yet.',
  scope: 'host',
  probe: createScriptProbe(BRANCH_SCRIPT, BRANCH_SCRIPT_NAME, ['url', 'branch', 'path', 'owner']),
  parse({ code, stdout }) {
    if (code !== 0) return undefined
    if (stdout.trim() === 'no-git') return { commit: '', lacksGit: true }
    const [, commit] = /^([0-9a-f]{40})\b/.exec(stdout) ?? []
    return commit === undefined && stdout.trim() !== '' ? undefined : { commit: commit ?? '' }
  },
}

export const gitFact: Fact<'same' | 'other'> = {
  name: 'step.git',
  about:
    "Whether the git checkout at args {path} comes from args {url} and is at args {version}, without changes: 'same' or 'other'; null if nothing is there.",
  scope: 'host',
  probe: createScriptProbe(CHECK_SCRIPT, CHECK_SCRIPT_NAME, ['path', 'url', 'version']),
  parse: parseComparisonScriptOutput,
  shellCheck: comparisonShellCheck,
}

function draftGitStep(spec: GitSpec, context: HostContext, keyPath: KeyPath): StepDraft {
  const { host, read } = context
  const path = readPath(read, spec.path, [...keyPath, 'path'])
  const url = read.text(spec.url, [...keyPath, 'url'])
  if (
    !/^(https?|ssh|git|file):\/\/\S+$|^[\w.-]+@[\w.-]+:\S+$|^\/\S+$/.test(url) ||
    /:\/\/[^/@]+:[^/@]+@/.test(url)
  )
    throw invalidValue(
      [...keyPath, 'url'],
      "'url' is not a git repository URL, or contains a password",
      "as in https://example.org/app.git; store passwords in the host's git credentials",
    )
  const owner = spec.owner === undefined ? '' : readAccountName(read, spec.owner, [...keyPath, 'owner'])
  const [version, branch] = (['version', 'branch'] as const).map(key =>
    spec[key] === undefined ? undefined : readGitRefName(context, spec[key], [...keyPath, key]),
  )
  if ((version === undefined) === (branch === undefined))
    throw invalidKeys(
      keyPath,
      "a checkout needs exactly one of 'version' and 'branch'",
      "use 'version' for a tag or commit, or 'branch' for a branch's newest commit",
    )
  const revision =
    branch === undefined
      ? toCommitOrTagRef(version ?? '')
      : resolveBranchToCommit({ url, branch, path, owner }, context, keyPath)
  // The checkout script ignores the branch argument, which is passed only so that the plan shows the branch.
  const scriptArgs = [path, url, revision, owner, ...(branch === undefined ? [] : [branch])]
  return {
    goal: [
      { fact: gitFact.name, host, args: { path, url, version: revision }, is: 'same' },
      ...(owner === '' ? [] : [{ fact: 'step.path', host, args: { path }, is: { owner } }]),
    ],
    run: [scriptOp(CHECKOUT_SCRIPT, CHECKOUT_SCRIPT_NAME, scriptArgs, 1_200)],
    withinSeconds: 5,
    takes: { p50Seconds: 5, p90Seconds: 60 },
  }
}

function toCommitOrTagRef(version: string): string {
  return /^[0-9a-f]{40}$/.test(version) ? version : `refs/tags/${version.replace(/^refs\/tags\//, '')}`
}

function readGitRefName({ read }: HostContext, text: string, keyPath: KeyPath): string {
  const name = read.text(text, keyPath)
  if (/^([0-9a-f]{40}|(refs\/tags\/)?[A-Za-z0-9][A-Za-z0-9._/-]*)$/.test(name) && !name.includes('..'))
    return name
  const isBranch = keyPath.at(-1) === 'branch'
  throw invalidValue(keyPath, `'${name}' is not a valid ${isBranch ? 'branch name' : 'commit or tag'}`)
}

/** Returns the newest commit of a branch, or the branch name if the host lacks git or was not queried. */
function resolveBranchToCommit(
  checkout: Readonly<Record<'url' | 'branch' | 'path' | 'owner', string>>,
  { host, read, facts = new Map() }: HostContext,
  keyPath: KeyPath,
): string {
  const { branch } = checkout
  const branchQuery = factQuery(branchFact, host, checkout)
  const answer = lookUpAnswer(branchQuery, facts)
  const mustFollowBranchUnpinned = answer?.lacksGit || (!answer && isPreviewWithoutHost(read))
  if (mustFollowBranchUnpinned) return REMOTE_BRANCH + branch
  if (!answer)
    throw new UndecidedError(
      `${host} must query the repository for the newest commit of '${branch}'`,
      branchQuery,
    )
  if (answer.commit !== '') return answer.commit
  const useVersionKeyForTags = "for a tag, use 'version' instead of 'branch'"
  throw invalidValue([...keyPath, 'branch'], `the repository has no branch '${branch}'`, useVersionKeyForTags)
}

export function warnIfBranchCommitIsUnknown(check: Check, path: KeyPath): readonly Finding[] {
  const version = check.fact === gitFact.name ? requireStringArg(check.args, 'version') : ''
  if (!version.startsWith(REMOTE_BRANCH)) return []
  const message = `git is not installed on ${check.host} yet, so the commit of '${version.slice(REMOTE_BRANCH.length)}' is known only when the step runs`
  const help = 'install git in an earlier step, or set `version` to a fixed commit or tag'
  return [createFinding('RB0961', path, message, help, check.host)]
}

/** Simulates a git checkout by writing only the repository's HEAD file, with the URL and the revision as its content. */
const simulateGit: InstantSimulator = (line, host, simulation) => {
  const script = parseScriptCall(line)
  if (script?.name === BRANCH_SCRIPT_NAME) {
    const fakeCommit = hash('sha1', script.args.slice(0, 2).join(' '))
    return exit(0, `${fakeCommit}\trefs/heads/x\n`)
  }
  if (script?.name !== CHECK_SCRIPT_NAME && script?.name !== CHECKOUT_SCRIPT_NAME) return undefined
  const files = simulation.hosts[host]?.files ?? {}
  const [path = '', url = '', version = ''] = script.args
  const head = `${path}/.git/HEAD`
  const content = `${url} ${version}\n`
  if (script.name === CHECK_SCRIPT_NAME) return simulateComparison(files[head]?.content, content)
  files[`${path}/`] ??= { content: '', mode: '0755' }
  files[head] = { content, mode: '0644' }
  return exit(0)
}

export const gitKind: StepKind<GitSpec> = {
  title: 'Check out a git repository',
  does: 'Checks out a commit, tag or branch of a git repository on the host. A branch is pinned to its newest commit when the plan is made. If the branch moves afterwards, apply stops with exit code 13. Local changes are never discarded: they make the step fail.',
  care: 'The host needs git, and its own access to the repository. If an earlier step installs git, the plan cannot name the commit of a branch yet (RB0961).',
  facts: [gitFact, branchFact],
  draft: draftGitStep,
  touches: () => ({ goalPaths: true }),
  simulate: simulateGit,
}
