/** Downloads and checks the copy of a run that a host keeps. */
import { planDigest } from '../../plan/canonical.ts'
import type { Plan } from '../../plan/step.ts'
import { parseStored, type StoredKind } from '../../plan/stored.ts'
import type { Event } from '../../run/event.ts'
import { applyEvents, createRunState, withItemsOfJournal } from '../../run/fold.ts'
import { downloadRunFile, wasJsonUploadCutOffBetweenChunks } from '../../run/replicate.ts'
import type { Sessions } from '../../run/runtime.ts'
import { describeCommandsForReview } from './fetchedWork.ts'
import type { PlanWithOrigin, RunOrigin } from './runFolder.ts'

/** This size limit is higher than for other stored files, because the plan of a large cluster is huge. */
const MAX_RUN_CHARACTERS = 2 ** 28

type RunCopy = { readonly [part in 'plan' | 'run' | 'journal']: Buffer }

/** Downloads one copy of a run. Returns undefined if the host lacks a part. @throws Error if a part cannot be unpacked */
export async function downloadRun(
  host: string,
  id: string,
  sessions: Sessions,
): Promise<RunCopy | undefined> {
  const download = async (part: string): Promise<Buffer | undefined> => {
    const content = await downloadRunFile(host, `${id}/${part}.kept`, sessions)
    if (content?.length === 0)
      throw new Error(`its ${part} file is empty, perhaps because the host lost power`)
    return content
  }
  const [plan, run, journal] = [await download('plan'), await download('run'), await download('journal')]
  return plan && run && journal && { plan, run, journal }
}

/** Thrown if a host has only part of a run's plan. The plan is uploaded in chunks while the run begins. */
export class IncompleteCopy extends Error {}

/** @throws Error if a part of the copy is malformed, or does not fit the others */
export function parseAndValidateRun(id: string, { plan: planFile, run: runFile, journal }: RunCopy) {
  const parse = (part: string, kind: StoredKind, text: string): unknown => {
    const { content, problem } = parseStored(kind, text, MAX_RUN_CHARACTERS)
    if (problem === undefined) return content
    if (part === 'plan' && wasJsonUploadCutOffBetweenChunks(planFile))
      throw new IncompleteCopy('the upload of its plan has not finished')
    throw new Error(`its ${part} ${problem}`)
  }
  const plan = parse('plan', 'runPlan', planFile.toString()) as Plan
  const origin = parse('run', 'runOrigin', runFile.toString()) as RunOrigin
  const completeLines = journal.toString().split('\n').slice(0, -1)
  const events = completeLines.map(line => parse('journal', 'runEvent', line) as Event)
  throwUnlessReplayableAndPrintable(id, { plan, origin }, events)
  return { plan: withItemsOfJournal(plan, events), origin, journal, events }
}

/** Throws for defects that schema validation cannot detect, such as journal events in an impossible order. */
function throwUnlessReplayableAndPrintable(id: string, run: PlanWithOrigin, events: readonly Event[]): void {
  applyEvents(createRunState(id, run.plan, planDigest(run.plan)), events)
  describeCommandsForReview(run, run.plan.steps)
}
