import { chmodSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { requireNoRunId } from '../../adapters/terminal/runId.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { describeVersion, packageVersion } from '../../adapters/terminal/package.ts'
import { selectFactsForReview } from '../../compile/compile.ts'
import { type Finding, means } from '../../findings/finding.ts'
import { decodeText, toUtf8 } from '../../plan/encoding.ts'
import type { Paces } from '../../plan/pace.ts'
import { forecastPlan } from '../../plan/forecast.ts'
import type { RehearsalResult } from '../../plan/rehearsed.ts'
import {
  isSavedPlan,
  type FactSource,
  InvalidSavedPlanError,
  readSavedPlan,
  type SavedPlan,
  createSavedPlan,
} from '../../plan/saved.ts'
import { undefinedOnError } from '../../plan/undefinedOnError.ts'
import { buildClusterOverview } from '../../procedures/catalog/clusterOverview.ts'
import { stepDescriber } from '../../procedures/catalog/describeStep.ts'
import { products } from '../../procedures/catalog/products.ts'
import { escapeControlsExceptColours } from '../../views/escapeControls.ts'
import { leaveErrorsToRefusal, markPreexistingFindings } from '../../views/findings.ts'
import { renderPlanJson } from '../../views/json.ts'
import { type Style, plainStyle } from '../../views/layout.ts'
import { listPendingSteps } from '../../views/overview.ts'
import type { PlanFormat } from '../../views/planFormats.ts'
import type { PlanReport } from '../../views/planReport.ts'
import { renderPlanText, type TextOptions } from '../../views/text.ts'
import { renderStepText } from '../../views/textEntries.ts'
import { indexFactDefinitions } from '../observe/connect.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import type { Observation } from '../observe/observation.ts'

/** Builds the saved form of a plan, from which every output format is rendered. */
export function buildSavedPlan(
  playbook: ValidPlaybook,
  observation: Observation,
  level: FactSource,
  extras: {
    readonly present?: SavedPlan['present']
    readonly at?: string
    readonly hostKeys?: { readonly [host: string]: string }
    readonly after?: string
    readonly edit?: string | undefined
    /** The errors and warnings of the previously applied version of the playbook. */
    readonly earlierFindings?: readonly Finding[]
    readonly paces?: Paces
    readonly rehearsed?: RehearsalResult
  } = {},
): SavedPlan {
  const places = Object.keys(playbook.topology.hosts).flatMap((host): [string, string][] => {
    const dummyFinding: Finding = { code: 'RB0860', severity: 'note', message: '', path: ['hosts', host] }
    const place = playbook.place([dummyFinding])[0]?.place
    return place === undefined ? [] : [[host, place]]
  })
  return createSavedPlan({
    tool: packageVersion(),
    build: describeVersion(),
    plan: observation.plan,
    playbook: playbook.file,
    level,
    ...(playbook.topology.prune === true && { prune: true as const }),
    ...(playbook.topology.mayFail !== undefined && { mayFail: playbook.topology.mayFail }),
    ...(playbook.set.length > 0 && { set: playbook.set }),
    facts: selectFactsForReview(products, observation.plan, observation.facts),
    findings: markPreexistingFindings(playbook.place(observation.findings), extras.earlierFindings ?? []),
    places: Object.fromEntries(places),
    present: extras.present ?? {},
    overview: buildClusterOverview(playbook.topology),
    ...(extras.hostKeys !== undefined && { hostKeys: extras.hostKeys }),
    ...(Object.keys(extras.paces ?? {}).length > 0 && { paces: extras.paces ?? {} }),
    ...(extras.at !== undefined && { seen: { at: extras.at } }),
    ...(extras.edit !== undefined && { edit: extras.edit }),
    ...(extras.after !== undefined && { after: extras.after }),
    ...(extras.rehearsed !== undefined && { rehearsed: extras.rehearsed }),
  })
}

const reportCache = new WeakMap<SavedPlan, PlanReport>()

export function getPlanReport(saved: SavedPlan): PlanReport {
  return reportCache.getOrInsertComputed(saved, () => buildPlanReport(saved))
}

function buildPlanReport(saved: SavedPlan): PlanReport {
  const facts = new Map(Object.entries(saved.facts))
  const unseen = saved.findings.find(({ finding }) => means(finding, 'clusterUnseen'))?.finding
  return {
    plan: saved.plan,
    digest: saved.digest,
    facts,
    level: saved.level,
    ...(saved.level === 'snapshot' && saved.seen !== undefined && { seenAt: saved.seen.at }),
    ...(saved.edit !== undefined && { edit: saved.edit }),
    ...(saved.after !== undefined && { after: saved.after }),
    ...(saved.rehearsed !== undefined && { rehearsed: saved.rehearsed }),
    ...(saved.paces !== undefined && { paces: saved.paces }),
    ...(saved.overview !== undefined && { overview: saved.overview }),
    present: new Map(Object.entries(saved.present)),
    forecasts: forecastPlan(saved.plan, facts),
    findings: saved.findings,
    ...(unseen && { unseen }),
    describer: stepDescriber,
  }
}

export interface PlanDetailFlags {
  readonly commands?: boolean
  readonly verbose?: boolean
  readonly step?: number
}

interface RenderOptions extends PlanDetailFlags, Pick<TextOptions, 'folds'> {
  readonly savedFileName?: string
  /** True if the command reports the plan's errors afterwards, so that they need not be printed with the plan. */
  readonly refusesErrors?: boolean
}

export async function renderPlan(
  saved: SavedPlan,
  format: PlanFormat,
  style: Style,
  { commands = false, verbose, folds, step, savedFileName, refusesErrors }: RenderOptions = {},
): Promise<string> {
  const report = getPlanReport(saved)
  if (step !== undefined) return renderStepText(report, requireStepNumber(report, step, format), style)
  const origin = { playbook: saved.playbook, places: saved.places, tool: saved.tool }
  switch (format) {
    case 'text':
      return renderPlanText(refusesErrors ? leaveErrorsToRefusal(report, () => true) : report, style, {
        commands,
        folds: folds === true && !commands && !verbose,
        hint: 'To see commands, add --step N for one step or --commands for all.',
        isDryRun: true,
      })
    case 'json':
      return renderPlanJson(report)
    case 'md':
      return (await import('../../views/markdown.ts')).renderPlanMarkdown(report, {
        detail: commands ? 'commands' : 'changes',
        playbook: saved.playbook,
        ...(savedFileName !== undefined && { saved: savedFileName }),
      })
    case 'html':
      return (await import('../../views/html.ts')).renderPlanHtml(report, saved.playbook)
    case 'sarif':
      return (await import('../../views/sarif.ts')).renderPlanSarif(report, origin)
    case 'junit':
      return (await import('../../views/junit.ts')).renderPlanJunit(report, origin)
    case 'gitlab':
      return (await import('../../views/gitlab.ts')).renderChangeCountsForGitlab(report)
    case 'bash':
      requireNoRuntimeLoop(report.plan)
      return (await import('../../views/bash.ts')).renderPlanBash(report, indexFactDefinitions(products))
    case 'runbook.md':
      return (await import('../../views/printableRunbook.ts')).renderPrintableRunbook(
        report,
        indexFactDefinitions(products),
      )
  }
}

function requireStepNumber(report: PlanReport, step: number, format: PlanFormat): number {
  if (format !== 'text')
    throw new CommandError(
      'usage',
      `--step cannot be combined with --format ${format}`,
      'leave out --format, or use --commands',
    )
  if (Number.isInteger(step) && step >= 1 && step <= report.plan.steps.length) return step
  const shownCount = listPendingSteps(report).length
  throw new CommandError(
    'usage',
    `--step takes the number of a step, and this plan shows ${shownCount === 0 ? 'no steps' : `steps 1 to ${shownCount}`}`,
    'the plan shows the number at the start of each line',
  )
}

export function readFileTextIfSavedPlan(path: string): string | undefined {
  try {
    const text = decodeText(readFileSync(path), path)
    return text.startsWith('{') && isSavedPlan(JSON.parse(text)) ? text : undefined
  } catch {
    return undefined
  }
}

export function loadSavedPlan(file: string, io: Io): SavedPlan {
  let text: string
  try {
    text = decodeText(readFileSync(resolve(io.cwd, file)), file)
  } catch (error) {
    requireNoRunId(file)
    throw new CommandError(
      'usage',
      `the saved plan cannot be read: ${(error as Error).message}`,
      'create a saved plan with: runbook plan FILE -o PLAN',
    )
  }
  try {
    return readSavedPlan(text)
  } catch (error) {
    if (!(error instanceof InvalidSavedPlanError)) throw error
    throw new CommandError(
      'refused',
      `${file} is refused: ${error.message}`,
      'nothing was changed; make a new plan',
    )
  }
}

export function writeOutputFile(file: string, text: string, io: Io, mode?: number): void {
  const path = resolve(io.cwd, file)
  try {
    if (mode !== undefined && statSync(path, { throwIfNoEntry: false })?.isFile()) chmodSync(path, mode)
    writeFileSync(path, text, { mode })
  } catch (error) {
    throw new CommandError(
      'usage',
      `${file} cannot be written: ${(error as Error).message}`,
      'choose a path in a folder that you can write to',
    )
  }
}

/** Returns an `Io` that writes a command's one result to a file, without colours. Without a file, returns `io` itself. */
export function redirectResult(file: string | undefined, io: Io): Io {
  if (file === undefined) return io
  const write = (text: string): void => writeOutputFile(file, escapeControlsExceptColours(text), io)
  return { ...io, out: write, page: write, outStyle: plainStyle }
}

/**
 * Writes a plan or snapshot to a file that only its owner can read. Refuses to overwrite a non-JSON file, such as the playbook.
 */
export function savePlanOrSnapshot(file: string, text: string, io: Io): void {
  const firstCharacter = readFirstCharacter(resolve(io.cwd, file))
  if (firstCharacter !== '' && firstCharacter !== '{')
    throw new CommandError(
      'usage',
      `${file} already exists, and is neither a saved plan nor a snapshot`,
      'name another file',
    )
  writeOutputFile(file, text, io, 0o600)
}

function readFirstCharacter(path: string): string {
  // The file may be missing or unreadable. The write that follows reports any real problem.
  const content = undefinedOnError(() => statSync(path).isFile() && toUtf8(readFileSync(path)).toString())
  return content ? content.slice(0, 1) : ''
}

function requireNoRuntimeLoop({ steps }: PlanReport['plan']): void {
  const looped = steps.find(({ loop }) => loop)
  if (looped === undefined) return
  const message = `a shell script cannot evaluate the list of '${looped.title}', which is read during the run`
  throw new CommandError('usage', message, 'for a printable checklist, use --format runbook.md')
}
