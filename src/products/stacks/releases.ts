// Reads and writes a stack's release history. Each release is one deployment, and is stored in swarm configs
// (see releaseRecords.sh).
import { gunzipSync } from 'node:zlib'
import { scriptCommand } from '../../os/scriptCall.ts'
import { getProperty, requireStringArg, parseKeyValueLines } from '../../os/text.ts'
import { getOwn } from '../../plan/collections.ts'
import type { Exit } from '../../plan/exit.ts'
import { type Fact, factQuery } from '../../plan/fact.ts'
import type { HostName, Json, Op } from '../../plan/step.ts'
import { parseOrReport, type ReportBadFile } from '../../plan/stored.ts'
import { compareValues } from './compose/service.ts'
import type { Texts } from './compose/spec.ts'
import { stackScriptOp } from './deployOps.ts'
import { parseApiLines } from './liveStack.ts'
import { beginScript, CURRENT_RUN_ID, releasesScript, RUN_LABEL, restoredScript } from './scripts.ts'
import { imitateReleasesScript } from './shortcuts.ts'
import type { StackSpec } from '../../playbook/stacks.ts'
import { digest } from '../../plan/canonical.ts'

/** The images and variable values with which a stack was deployed in one release. */
export type ReleaseContent = {
  /** The image of each deployed service, by service name. */
  readonly images: Texts
  /** The values of all non-secret variables of the stack, even if only some services were deployed. */
  readonly variables: Texts
  /** For each variable whose value came from `--set`, the assignments on the command line, such as 'tag=1.4'. */
  readonly given: { readonly [variable: string]: readonly string[] }
  /**
   * For each variable that was overridden by `--set` or by a rollback, the value that the playbook had at that time. Absent in
   * releases that older versions of runbook have recorded.
   */
  readonly overridden?: Texts
  /** A hash of the service specs that were deployed. */
  readonly fingerprint: string
  /** Set for a rollback: the number of the earlier release whose specs were deployed again. */
  readonly returnsTo?: number
  /** True if a repair has redeployed the current release unchanged. The flag keeps that from being mistaken for a rollback. */
  readonly isRepeat?: boolean
}

export type Release = ReleaseContent & {
  readonly number: number
  readonly at: string
  readonly operator: string
  readonly run: string
  readonly outcome: 'unfinished' | 'done' | 'failed' | 'undone'
  /** Why the release failed. The reason is kept even if the release is undone later. */
  readonly reason?: string
  /**
   * The secrets and configs that the release's services used, as `secret NAME` or `config NAME`. Set only if
   * the release succeeded.
   */
  readonly objects?: readonly string[]
  /** The `beforeRelease` commands that were started for this release. `text` has the form `SERVICE: COMMAND`. */
  readonly commands?: readonly { readonly text: string; readonly hasSucceeded: boolean }[]
  /** For each volume that was restored during this release, the images that the services ran when the volume was backed up. */
  readonly restoredImages?: readonly Texts[]
}

export interface ApiConfig {
  readonly CreatedAt: string
  readonly Spec: { readonly Name: string; readonly Labels?: Texts; readonly Data?: string }
}

const MAX_UNZIPPED_BYTES = 32 * 2 ** 20

/** @throws Error if the config's data is not valid gzip, or is too large */
export function unzipConfigData({ Spec }: ApiConfig, report?: ReportBadFile): string {
  const zipped = Buffer.from(Spec.Data ?? '', 'base64')
  try {
    return gunzipSync(zipped, { maxOutputLength: MAX_UNZIPPED_BYTES }).toString()
  } catch (error) {
    report?.(`config ${Spec.Name}`, 'cannot be unzipped')
    throw error
  }
}

/** Splits saved service specs into one line per service. Throws if a line is not a valid spec. */
export function splitSavedSpecs(text: string, file: string, report?: ReportBadFile): readonly string[] {
  const lines = text.split('\n').filter(Boolean)
  if (lines.every(line => parseOrReport('serviceSpec', line, file, report))) return lines
  throw new Error(`${file} is damaged`)
}

function parseReleases(exit: Exit, report?: ReportBadFile): readonly Release[] | null | undefined {
  const answers = parseApiLines(exit, 1)
  if (!answers) return answers
  const configs = new Map(
    (answers.flat() as unknown as ApiConfig[]).map(config => [config.Spec.Name, config]),
  )
  const releases = [...configs].flatMap(([name, config]): Release | [] => {
    const number = Number(/_release_(\d+)$/.exec(name)?.[1])
    if (Number.isNaN(number)) return []
    const [operator = '', json = ''] = unzipConfigData(config, report).split('\n')
    const content = parseOrReport<ReleaseContent>('release', json, `config ${name}`, report)
    // Do not skip a damaged release, because an earlier release would then be mistaken for the current release.
    if (!content) throw new Error(`config ${name} is damaged`)
    const { images, variables, given, overridden, fingerprint, returnsTo, isRepeat } = content
    const findEndRecord = (outcome: Release['outcome']) => configs.get(`${name}_${outcome}`)
    const [specs, reason] = [findEndRecord('done'), findEndRecord('failed')].map(
      record => record && unzipConfigData(record, report),
    )
    const commands = [...configs]
      .filter(([title]) => title.startsWith(`${name}_started`))
      .sort(([a], [b]) => compareValues(a, b))
      .map(([title, record]) => ({
        text: unzipConfigData(record, report).trim(),
        hasSucceeded: configs.has(title.replace(/started(?=\d+$)/, 'ran')),
      }))
    const restoredImages = [...configs]
      .filter(([title]) => title.startsWith(`${name}_older`))
      .sort(([a], [b]) => compareValues(a, b))
      .map(([, record]) => Object.fromEntries(parseKeyValueLines(unzipConfigData(record, report))))
    return {
      number,
      at: `${config.CreatedAt.slice(0, 19)}Z`,
      operator,
      run: config.Spec.Labels?.[RUN_LABEL] ?? '',
      outcome: (['undone', 'done', 'failed'] as const).find(findEndRecord) ?? 'unfinished',
      ...{ images, variables, given, fingerprint, ...(returnsTo !== undefined && { returnsTo }) },
      ...(overridden && { overridden }),
      ...(isRepeat && { isRepeat }),
      ...(restoredImages.length > 0 && { restoredImages }),
      ...(commands.length > 0 && { commands }),
      ...(specs === undefined
        ? reason && { reason: reason.trim() }
        : { objects: listSecretsAndConfigs(specs) }),
    }
  })
  return releases.sort((a, b) => b.number - a.number)
}

function listSecretsAndConfigs(specs: string): readonly string[] {
  const matches = [...specs.matchAll(/"(Secret|Config)Name":"([^"]+)"/g)]
  return [...new Set(matches.map(([, kind = '', name = '']) => `${kind.toLowerCase()} ${name}`))].sort()
}

export const releasesFact: Fact<readonly Release[]> = {
  name: 'stack.releases',
  subject: args => `the releases of stack ${requireStringArg(args, 'stack')}`,
  about:
    "A stack's release history, args {stack}, newest first, read on a manager: [{number, at, operator, run, outcome, images, variables, given, …}]; null on a host that is not a manager. outcome: unfinished, done, failed or undone.",
  scope: 'cluster',
  probe(args) {
    const stack = requireStringArg(args, 'stack')
    return {
      ...scriptCommand(releasesScript, 'runbook-stack-releases', [stack]),
      shortcut: imitateReleasesScript(stack),
    }
  },
  parse: (exit, _args, _masked, report) => parseReleases(exit, report),
}

export function releasesQuery(stack: string, manager: HostName) {
  return factQuery(releasesFact, manager, { stack })
}

export const overwrittenVariablesFact: Fact<readonly string[]> = {
  name: 'stack.otherValues',
  about:
    'Lists the variables whose value differs from the current release, args {stack, values, ifReleased}. A variable under ifReleased counts only if the release overrode its playbook value. That playbook value must be unchanged or unknown.',
  scope: 'cluster',
  probe: args => releasesFact.probe(args),
  parse(exit, args) {
    const releases = parseReleases(exit)
    const deployed = findPresentRelease(releases)?.variables ?? {}
    const values = Object.entries(getProperty(args, 'values') as Texts)
    const differing = values.filter(([name, value]) => (getOwn(deployed, name) ?? value) !== value)
    const released = Object.entries((getProperty(args, 'ifReleased') ?? {}) as Texts).filter(
      ([name, value]) => ['stays', 'undecided'].includes(judgeReleasedValue(releases, name, value)),
    )
    return releases && [...differing, ...released].map(([name]) => name)
  },
  reason: names =>
    `the value of ${names?.join(', ') ?? 'a variable'} in the swarm differs from the plan; apply again`,
}

export function isInEffect({ outcome, commands = [] }: Release): boolean {
  return (outcome === 'done' || outcome === 'unfinished') && commands.every(one => one.hasSucceeded)
}

/**
 * Returns the current release, which is the newest release that has neither failed nor been undone. A release does not count
 * until all its `beforeRelease` commands have succeeded.
 */
export function findPresentRelease(releases: readonly Release[] | null | undefined): Release | undefined {
  return releases?.find(isInEffect)
}

/** True if a user has rolled the stack back to an earlier release, whose values then take precedence over the playbook's. */
export function isRollback({ returnsTo, isRepeat }: Release): boolean {
  return returnsTo !== undefined && !isRepeat
}

/** True if the variable's value in this release came from `--set` or from a rollback, instead of from the playbook. */
export function isOverridden(release: Release, name: string): boolean {
  if (release.overridden && Object.hasOwn(release.overridden, name)) return true
  return Object.hasOwn(release.given, name) || isRollback(release)
}

/** Returns the value that the playbook had for a variable when this release overrode it. Undefined if that was not recorded. */
export function findOverriddenValue(release: Release | undefined, name: string): string | undefined {
  return getOwn(release?.overridden ?? {}, name)
}

/**
 * A release may have overridden a variable, by `--set` or by a rollback. Decides whether the override still applies:
 * - `none`: the variable is not overridden.
 * - `stays`: the playbook's value is unchanged since the override, so the override applies.
 * - `edited`: the playbook's value was edited after the override, so the playbook wins.
 * - `undecided`: it is unknown whether the playbook was edited before or after the override.
 */
export function judgeReleasedValue(
  newestFirst: readonly Release[] | null | undefined,
  name: string,
  ownValue: string,
): 'none' | 'stays' | 'edited' | 'undecided' {
  const present = findPresentRelease(newestFirst)
  if (!present || !isOverridden(present, name)) return 'none'
  if ((getOwn(present.variables, name) ?? ownValue) === ownValue) return 'none'
  const overridden = findOverriddenValue(present, name)
  if (overridden !== undefined) return overridden === ownValue ? 'stays' : 'edited'
  // The playbook's value at the time of the override is unknown, so use the last release without an override as the reference.
  // A different value there means that the playbook was edited, but not when.
  const lastFromPlaybook = newestFirst?.find(one => one.number < present.number && !isOverridden(one, name))
  return getOwn(lastFromPlaybook?.variables ?? {}, name) === ownValue ? 'stays' : 'undecided'
}

/** Returns the target of a rollback: the newest successful release before the current release. Undone releases are skipped. */
export function findPreviousRelease(releases: readonly Release[]): Release | undefined {
  const [, ...beforeCurrent] = releases.filter(({ outcome }) => outcome !== 'undone')
  return beforeCurrent.find(({ outcome }) => outcome === 'done')
}

export function buildRecordNewReleaseOp(stack: string, content: ReleaseContent): Op {
  const operatorName = { run: 'operator' } as const
  const releaseToSpareFromPruning = String(content.returnsTo ?? '')
  const stdin = { join: [operatorName, `\n${JSON.stringify(content satisfies Json)}\n`] }
  return stackScriptOp(beginScript, 'begin', [stack, CURRENT_RUN_ID, releaseToSpareFromPruning], { stdin })
}

/** Compares two image names. If only one of the names includes a digest, the digest is ignored. */
export const isSameImage = (one: string, other: string): boolean =>
  one === other || one.startsWith(`${other}@`) || other.startsWith(`${one}@`)

/**
 * True if the service's `beforeRelease` command, such as a database migration, has to run again.
 * That is needed after a restore of data that was backed up under a different image.
 */
export function isAheadOfData(newestFirst: readonly Release[], service: string): boolean {
  const image = newestFirst
    .filter(isInEffect)
    .map(({ images }) => getOwn(images, service))
    .find(Boolean)
  if (image === undefined) return false
  for (const { restoredImages = [], commands = [] } of newestFirst) {
    if (restoredImages.some(images => !isSameImage(getOwn(images, service) ?? '', image))) return true
    if (commands.some(({ text, hasSucceeded }) => hasSucceeded && text.startsWith(`${service}: `))) break
  }
  return false
}

export const aheadOfDataFact: Fact<boolean> = {
  name: 'stack.aheadOfData',
  about:
    "Whether a service's `beforeRelease` command must run again because of a restore, args {stack, service}.",
  scope: 'cluster',
  probe: args => releasesFact.probe(args),
  parse(exit, args) {
    const releases = parseReleases(exit)
    return releases && isAheadOfData(releases, requireStringArg(args, 'service'))
  },
}

/** @param images the images at the time of the backup, by the services' full names */
export function buildRecordRestoredDataOp(
  { name, beforeRelease = {} }: StackSpec,
  volume: string,
  images: Texts,
): Op {
  const lines = Object.keys(beforeRelease).map(
    service => `${service}=${getOwn(images, `${name}_${service}`) ?? ''}\n`,
  )
  // Use a short hash of the volume's name, because this becomes part of a swarm config's name, which is limited to 64 characters.
  const record = `older${digest([volume]).slice(0, 3)}`
  return stackScriptOp(restoredScript, 'restored', [name, record], { stdin: lines.join('') })
}
