import { readFileSync, statSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { stableFacts } from '../../catalog/compile.ts'
import { products } from '../../catalog/index.ts'
import { decodeText } from '../../plan/encoding.ts'
import type { Paces } from '../../plan/pace.ts'
import { preview } from '../../plan/preview.ts'
import type { Rehearsed } from '../../plan/rehearsed.ts'
import {
  isSavedPlan,
  type Level,
  NotSaved,
  readSavedPlan,
  type SavedPlan,
  savedPlan,
} from '../../plan/saved.ts'
import { planDocument } from '../../views/json.ts'
import type { Paint } from '../../views/layout.ts'
import type { PlanFormat } from '../../views/planFormats.ts'
import { type PlanReport, planText } from '../../views/text.ts'
import { factsOf } from '../reach/connect.ts'
import type { ValidPlaybook } from '../reach/load.ts'
import type { Survey } from '../reach/survey.ts'
import { Quit } from '../terminal/exit.ts'
import type { Io } from '../terminal/io.ts'
import { packageVersion } from '../terminal/package.ts'

/** Puts together what is saved of a plan: it is all that any form of it is drawn from. */
export function toSave(
  playbook: ValidPlaybook,
  seen: Survey,
  level: Level,
  more: {
    readonly present?: SavedPlan['present']
    readonly at?: string
    readonly hostKeys?: { readonly [host: string]: string }
    readonly after?: string
    readonly paces?: Paces
    readonly rehearsed?: Rehearsed
  } = {},
): SavedPlan {
  const places = Object.keys(playbook.topology.hosts).flatMap((host): [string, string][] => {
    const [placed] = playbook.place([{ code: '', severity: 'note', message: '', path: ['hosts', host] }])
    return placed?.place === undefined ? [] : [[host, placed.place]]
  })
  return savedPlan({
    tool: packageVersion(),
    plan: seen.plan,
    playbook: playbook.file,
    level,
    ...(playbook.topology.prune === true && { prune: true as const }),
    ...(playbook.topology.mayFail !== undefined && { mayFail: playbook.topology.mayFail }),
    ...(playbook.set.length > 0 && { set: playbook.set }),
    facts: stableFacts(products, seen.facts),
    findings: playbook.place(seen.findings),
    places: Object.fromEntries(places),
    present: more.present ?? {},
    ...(more.hostKeys !== undefined && { hostKeys: more.hostKeys }),
    ...(Object.keys(more.paces ?? {}).length > 0 && { paces: more.paces ?? {} }),
    ...(more.at !== undefined && { seen: { at: more.at } }),
    ...(more.after !== undefined && { after: more.after }),
    ...(more.rehearsed !== undefined && { rehearsed: more.rehearsed }),
  })
}

const reports = new WeakMap<SavedPlan, PlanReport>()

/** All that is said about a saved plan, computed from it. */
export function reportOfSaved(saved: SavedPlan): PlanReport {
  const known = reports.get(saved) ?? makeReport(saved)
  reports.set(saved, known)
  return known
}

function makeReport(saved: SavedPlan): PlanReport {
  const facts = new Map(Object.entries(saved.facts))
  return {
    plan: saved.plan,
    digest: saved.digest,
    facts,
    level: saved.level,
    ...(saved.level === 'snapshot' && saved.seen !== undefined && { seenAt: saved.seen.at }),
    ...(saved.after !== undefined && { after: saved.after }),
    ...(saved.rehearsed !== undefined && { rehearsed: saved.rehearsed }),
    ...(saved.paces !== undefined && { paces: saved.paces }),
    present: new Map(Object.entries(saved.present)),
    outlooks: preview(saved.plan, facts),
    findings: saved.findings,
  }
}

/** A plan in one of its forms. What is not asked for is not loaded. */
export async function render(
  saved: SavedPlan,
  format: PlanFormat,
  paint: Paint,
  /** Name of the saved file, where there is one. */
  named?: string,
): Promise<string> {
  const report = reportOfSaved(saved)
  const origin = { playbook: saved.playbook, places: saved.places, tool: saved.tool }
  switch (format) {
    case 'text':
      return planText(report, paint)
    case 'json':
      return planDocument(report)
    case 'md':
      return (await import('../../views/markdown.ts')).planMarkdown(report, {
        degree: 0,
        playbook: saved.playbook,
        ...(named !== undefined && { saved: named }),
      })
    case 'html':
      return (await import('../../views/html.ts')).planHtml(report, saved.playbook)
    case 'sarif':
      return (await import('../../views/sarif.ts')).planSarif(report, origin)
    case 'junit':
      return (await import('../../views/junit.ts')).planJunit(report, origin)
    case 'gitlab':
      return (await import('../../views/gitlab.ts')).planGitlab(report)
    case 'bash':
      return (await import('../../views/bash.ts')).planBash(report, factsOf(products))
    case 'runbook.md':
      return (await import('../../views/paper.ts')).planPaper(report, factsOf(products))
  }
}

/** A file's content when it says that it is a saved plan; undefined for anything else, a playbook above all. */
export function savedText(path: string): string | undefined {
  let text: string
  try {
    text = decodeText(readFileSync(path))
  } catch {
    return undefined
  }
  if (!text.startsWith('{')) return undefined
  try {
    return isSavedPlan(JSON.parse(text)) ? text : undefined
  } catch {
    return undefined
  }
}

/** Reads a saved plan. @throws Quit when it cannot be read, or was tampered with */
export function readSaved(file: string, io: Io): SavedPlan {
  let text: string
  try {
    text = decodeText(readFileSync(resolve(io.cwd, file)))
  } catch (error) {
    throw new Quit(
      'usage',
      `the saved plan cannot be read: ${(error as Error).message}`,
      'runbook plan FILE -o PLAN writes one',
    )
  }
  try {
    return readSavedPlan(text)
  } catch (error) {
    if (!(error instanceof NotSaved)) throw error
    throw new Quit('refused', `${file} is refused: ${error.message}`, 'nothing was changed; make a new plan')
  }
}

/** Writes a result file. @throws Quit when it cannot be written */
export function save(file: string, text: string, io: Io): void {
  try {
    writeFileSync(resolve(io.cwd, file), text)
  } catch (error) {
    throw new Quit(
      'usage',
      `${file} cannot be written: ${(error as Error).message}`,
      'name a file in a folder that you may write to',
    )
  }
}

/** As `save`, for JSON of ours. @throws Quit also where something else lies, as the playbook that it is made of */
export function saveDocument(file: string, text: string, io: Io): void {
  const path = resolve(io.cwd, file)
  if (!/^(\{|$)/.test(startOf(path)))
    throw new Quit(
      'usage',
      `${file} is there already, and is neither a saved plan nor a snapshot`,
      'name another file',
    )
  save(file, text, io)
}

function startOf(path: string): string {
  try {
    return statSync(path).isFile() ? decodeText(readFileSync(path)).slice(0, 1) : ''
  } catch {
    // It is not there, or nobody may look: writing tells whether it may be written.
    return ''
  }
}
