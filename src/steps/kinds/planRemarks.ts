/** Host queries that only add details to a displayed plan, such as the extra packages a step installs. They never change the plan. */
import { exit } from '../../os/exit.ts'
import {
  scriptCommand,
  createScriptProbe,
  parseScriptCall,
  type InstantSimulator,
} from '../../os/scriptCall.ts'
import { formatJsonValue, getProperty, requireStringArg } from '../../os/text.ts'
import { type Fact, isFact } from '../../plan/fact.ts'
import type { FactRef, Json, Step } from '../../plan/step.ts'
import { gitFact, RUN_AS_OWNER } from './git.ts'

const PACKAGES_SCRIPT_NAME = 'runbook-step-dependencies'
const COMMIT_SCRIPT_NAME = 'runbook-step-commit'
const APT_REMOVE_SUFFIX = '-'

/** Dry-runs `apt-get install` to list the packages that it would add. Empty cache paths keep apt from writing files. */
const PACKAGES_SCRIPT = `command -v apt-get >/dev/null || { echo unknown; exit; }
plan=$(LC_ALL=C apt-get -s -q=0 -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache= install "$@" 2>/dev/null) || { echo unknown; exit; }
printf '%s\\n' "$plan" | grep -e '^Inst ' -e '^Note, selecting '
echo end`

const COMMIT_SCRIPT = `path=$1
[ -e "$path/.git" ] || { echo none; exit; }
${RUN_AS_OWNER}
as git -C "$path" rev-parse HEAD`

type Installation = { readonly name: string; readonly version: string; readonly from?: string }

type Providers = { readonly [virtualName: string]: string }

const dependenciesFact: Fact<{
  readonly packages?: readonly Installation[]
  readonly providers?: Providers
}> = {
  name: 'step.dependencies',
  about:
    'What `apt-get install` with args {words} would install or upgrade: {packages: [{name, version, from?}], providers?: {virtual name: package}}, or {} if apt cannot tell. Used only to show what will change.',
  scope: 'host',
  volatile: true,
  probe: args =>
    scriptCommand(PACKAGES_SCRIPT, PACKAGES_SCRIPT_NAME, getProperty(args, 'words') as readonly string[]),
  parse({ code, stdout }) {
    if (stdout === 'unknown\n') return {}
    if (code !== 0 || !stdout.endsWith('end\n')) return undefined
    const packages = [...stdout.matchAll(/^Inst (\S+) (?:\[(\S+)\] )?\((\S+)/gm)].map(
      ([, name = '', from, version = '']) => ({ name, version, ...(from !== undefined && { from }) }),
    )
    const providers = [...stdout.matchAll(/^Note, selecting '(\S+)' instead of '(\S+)'/gm)].map(
      ([, provider = '', name = '']) => [name, provider] as const,
    )
    return { packages, ...(providers.length > 0 && { providers: Object.fromEntries(providers) }) }
  },
}

const commitFact: Fact<{ readonly commit: string }> = {
  name: 'step.commit',
  about:
    'The commit that is checked out at args {path}: {commit}, or null. Used only to show what will change.',
  scope: 'host',
  volatile: true,
  probe: createScriptProbe(COMMIT_SCRIPT, COMMIT_SCRIPT_NAME, ['path']),
  parse({ code, stdout }) {
    if (stdout === 'none\n') return null
    return code === 0 && /^\S+\n$/.test(stdout) ? { commit: stdout.trim() } : undefined
  },
}

export const planRemarkFacts: readonly Fact[] = [dependenciesFact, commitFact]

/** A host query, and a function that turns its result into an explanatory line that the plan shows beside a step. */
interface RemarkQuery {
  readonly ref: FactRef
  readonly describe: (answer: Json) => string
}

export function findRemarkQuery({ kind, host, goal, run }: Step): RemarkQuery | undefined {
  const checkout = goal.find(({ fact }) => fact === gitFact.name)?.args
  if (checkout !== undefined)
    return {
      ref: { fact: commitFact.name, host, args: { path: requireStringArg(checkout, 'path') } },
      describe: answer => describeGitCheckoutChange(answer, requireStringArg(checkout, 'version')),
    }
  const packages = goal.filter(({ fact }) => kind === 'step.package' && isFact(fact, 'os.package'))
  if (packages.every(({ is }) => is === null)) return undefined
  const names = packages.map(({ args }) => requireStringArg(args, 'name'))
  const words = packages.map(({ is }, i) => {
    const version = getProperty(is, 'version')
    const versionSuffix = version === undefined ? '' : `=${formatJsonValue(version)}`
    return `${names[i] ?? ''}${is === null ? APT_REMOVE_SUFFIX : versionSuffix}`
  })
  const options = JSON.stringify(run).includes('--no-install-recommends') ? ['--no-install-recommends'] : []
  return {
    ref: { fact: dependenciesFact.name, host, args: { words: [...options, ...words] } },
    describe: answer =>
      describeVirtualNames(getProperty(answer, 'providers') as Providers | undefined) ||
      describeExtraPackages(getProperty(answer, 'packages') as readonly Installation[] | undefined, names),
  }
}

function describeGitCheckoutChange(answer: Json, version: string): string {
  const shorten = (revision: string): string =>
    revision.replace(/^refs\/\w+\/|(?<=^[0-9a-f]{12})[0-9a-f]{28}$/, '')
  return answer === null
    ? `new checkout of ${shorten(version)}`
    : `from commit ${shorten(requireStringArg(answer, 'commit'))} to ${shorten(version)}`
}

function describeVirtualNames(providers: Providers = {}): string {
  return Object.entries(providers)
    .map(
      ([name, provider]) => `will fail: ${name} is a virtual package; write its provider ${provider} instead`,
    )
    .join('; ')
}

function describeExtraPackages(
  packages: readonly Installation[] | undefined,
  requestedNames: readonly string[],
): string {
  if (packages === undefined) return 'additional packages are known only when the step runs'
  const extraPackages = packages.filter(({ name }) => !requestedNames.includes(name))
  const added = extraPackages
    .filter(({ from: oldVersion }) => oldVersion === undefined)
    .map(({ name }) => name)
  const upgraded = extraPackages.flatMap(({ name, from: oldVersion, version }) =>
    oldVersion === undefined ? [] : `${name} ${oldVersion} to ${version}`,
  )
  return [
    ...(added.length === 0 ? [] : [`also installs ${added.sort().join(', ')}`]),
    ...(upgraded.length === 0 ? [] : [`also upgrades ${upgraded.sort().join(', ')}`]),
  ].join('; ')
}

/** Simulates the queries for a step's extra packages (always none) and for the current commit of a git checkout. */
export const simulatePlanNotes: InstantSimulator = (line, host, simulation) => {
  const script = parseScriptCall(line)
  if (script?.name === PACKAGES_SCRIPT_NAME) return exit(0, 'end\n')
  if (script?.name !== COMMIT_SCRIPT_NAME) return undefined
  const head = simulation.hosts[host]?.files[`${script.args[0] ?? ''}/.git/HEAD`]
  return exit(0, head?.content.replace(/^\S+ /, '') ?? 'none\n')
}
