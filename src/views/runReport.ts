// Builds the human-readable report of a run. All sections are derived from the plan and the run's event log.
import { formatScalar } from './waiting.ts'
import { hasLateCondition } from '../plan/actionKinds.ts'
import { allowsSkip } from '../plan/questions.ts'
import type { Json, Plan, Step, StepId } from '../plan/step.ts'
import type { Event } from '../run/event.ts'
import { isRescued, isStopFailure, type Run, type StepRun } from '../run/fold.ts'
import { sanitizeOutput } from './clean.ts'
import {
  type Block,
  type Cell,
  formatDateAndTime,
  formatTime,
  type ReportDocument,
  section,
  table,
} from './document.ts'
import {
  describeFailure,
  getFailureOutputTail,
  labelEnding,
  labelFailure,
  listFailureDetails,
} from './failure.ts'
import { formatDuration, pluralize } from './layout.ts'
import { isObject } from '../plan/check.ts'

export interface RunRecord {
  /** The command that began the run, such as 'apply'. */
  readonly verb: string
  readonly plan: Plan
  readonly run: Run
  readonly events: readonly Event[]
  readonly inputs: readonly (readonly [name: string, value: string])[]
  /** Sentences about the run's history, such as 'It was abandoned.' or which earlier run it continues. */
  readonly remarks: readonly string[]
  readonly provenance: readonly (readonly [label: string, value: string])[]
}

const MAX_OUTPUT_LINES = 50

export function buildRunDocument(record: RunRecord): ReportDocument {
  const { verb, plan, events, inputs, remarks, provenance } = record
  const attempts = listAttempts(events)
  const outcome = attempts.at(-1)?.outcome ?? 'not ended'
  const [first] = attempts
  const beginning = first && `Run by ${first.by} on ${formatDateAndTime(first.startedAt)} UTC.`
  const attemptRows = attempts.map(({ by, startedAt, endedAt, outcome: end }) => [
    formatDateAndTime(startedAt),
    by,
    formatTimeBetween(startedAt, endedAt),
    end === 'waiting' ? 'waited for an answer' : (end ?? 'not ended'),
  ])
  return {
    title: `${plan.name}: ${verb}`,
    result: RESULTS[outcome],
    passed: outcome === 'done' || (outcome === 'failed' ? false : null),
    introduction: [beginning ?? 'The run has not begun.', ...remarks],
    sections: [
      section(FAILURE_HEADINGS[outcome] ?? 'Failures', ...describeFailures(listFailures(record))),
      section('Failures that led to a rescue', ...describeFailures(listRescuedFailures(record))),
      section('Inputs', ...tableUnlessEmpty(['name', 'value'], inputs)),
      section('Attempts', ...tableUnlessEmpty(['started (UTC)', 'by', 'took', 'result'], attemptRows)),
      section(
        'Answers and decisions',
        ...tableUnlessEmpty(['time (UTC)', 'by', 'question', 'answer'], listDecisions(record)),
      ),
      section('Steps', ...describeSteps(record)),
      section('Output', ...describeOutput(record)),
      section('Provenance', table(['', ''], provenance)),
    ],
  }
}

type Ending = ReturnType<typeof labelEnding>

const FAILURE_HEADINGS: { readonly [outcome in Ending]?: string } = {
  waiting: 'Open questions',
  stopped: 'Cancelled steps',
}

const RESULTS: { readonly [outcome in Ending]: string } = {
  waiting: 'waiting for an answer',
  done: 'done',
  failed: 'failed',
  stopped: 'stopped before its end',
  'in-doubt': 'the outcome of a step is unknown',
  'not ended': 'not ended: it is still running, or its controller was killed',
}

const tableUnlessEmpty = (head: readonly string[], rows: readonly (readonly Cell[])[]): readonly Block[] =>
  rows.length === 0 ? [] : [table(head, rows)]

const formatTimeBetween = (from?: string, to?: string): string =>
  from === undefined || to === undefined ? '' : formatDuration((Date.parse(to) - Date.parse(from)) / 1000)

/** Lists the first start and each resume of a run. A killed attempt logs no end, so its last event counts as its end time. */
function listAttempts(events: readonly Event[]) {
  const attempts: { by: string; startedAt: string; endedAt: string; outcome?: Ending }[] = []
  for (const [i, event] of events.entries()) {
    if (event.kind === 'run-started')
      attempts.push({ by: event.by ?? 'an unrecorded operator', startedAt: event.at, endedAt: event.at })
    const attempt = attempts.at(-1)
    if (attempt) attempt.endedAt = event.at
    if (attempt && event.kind === 'run-ended') attempt.outcome = labelEnding(events.slice(0, i + 1))
  }
  return attempts
}

function listFailures({ plan, run }: RunRecord) {
  return plan.steps.flatMap(step => {
    const { state, failure } = run.steps.get(step.id) ?? {}
    return failure && state !== 'done' ? { step, failure } : []
  })
}

function listRescuedFailures({ plan, run }: RunRecord) {
  return plan.steps.flatMap(step => {
    const failure = run.steps.get(step.id)?.rescued?.failure
    return failure ? { step, failure } : []
  })
}

function describeFailures(failures: ReturnType<typeof listFailures>): readonly Block[] {
  return failures.flatMap(({ step, failure }): readonly Block[] => {
    if ('unanswered' in failure) return [`${step.title}: ${failure.unanswered}`]
    if (isStopFailure(failure)) return [`${step.title}: ${describeFailure(failure)}`]
    const output = getFailureOutputTail(failure).map(line => `| ${sanitizeOutput(line)}`)
    const lines = [...listFailureDetails(failure), ...output]
    return [`${step.title}: ${describeFailure(failure)}`, ...(lines.length > 0 ? [{ lines }] : [])]
  })
}

function listDecisions({ plan, events }: RunRecord): readonly (readonly string[])[] {
  const steps = new Map(plan.steps.map(step => [step.id, step]))
  const getTitle = (id: StepId): string => steps.get(id)?.title ?? id
  const waived = new Set<string>()
  const rows: string[][] = []
  for (const event of events) {
    const add = (...cells: string[]) => rows.push([formatDateAndTime(event.at), ...cells])
    if (event.kind === 'answered') {
      const op = steps.get(event.step)?.run[event.op]
      const question = op && 'ask' in op ? op : undefined
      const isStop = event.answer === false && allowsSkip(question?.answer ?? null)
      add(event.by, question?.ask ?? getTitle(event.step), isStop ? 'stop' : describeAnswer(event.answer))
    }
    if (event.kind === 'assumed')
      add(event.by, `Did '${getTitle(event.step)}' complete?`, formatScalar(event.done))
    // A resumed run logs all previously waived checks again, so list each check just the first time that it appears.
    for (const { check, reason, by } of (event.kind === 'run-started' && event.waivers) || []) {
      if (!waived.has(check)) add(by, `Waive the check '${check}'?`, `yes: ${reason}`)
      waived.add(check)
    }
  }
  return rows
}

function describeAnswer(answer: Json): string {
  if (!isObject(answer)) return formatScalar(answer)
  const { by = '', ...evidence } = answer
  const details = Object.entries(evidence).map(([name, value]) => `${name}: ${formatScalar(value)}`)
  return [`done by ${formatScalar(by)}`, ...details].join('; ')
}

function nameStepResult(step: Step, { state, how, lacks, skipped, failure }: StepRun): string {
  if (state === 'waiting') return 'not started'
  if (state === 'failed') return failure ? labelFailure(failure).toLowerCase() : 'failed'
  if (state !== 'done') return 'outcome unknown'
  if (how === 'assumed') return 'assumed done'
  if (how === 'changed') return 'done'
  if (lacks !== undefined || skipped || hasLateCondition(step)) return 'skipped'
  return step.kind === 'step.assert' || step.kind === 'step.waitFor' ? 'passed' : NOTHING_TO_DO
}

const NOTHING_TO_DO = 'already done'

function describeSteps({ plan, run }: RunRecord): readonly Block[] {
  const results = plan.steps.flatMap(step => {
    const state = run.steps.get(step.id)
    if (!state || step.template) return []
    const afterFailure = isRescued(state, run) ? 'failed, and rescued' : 'failed'
    return { ...state, step, result: state.rescued ? afterFailure : nameStepResult(step, state) }
  })
  const counts = [...Map.groupBy(results, ({ result }) => result)].map(
    ([result, { length }]) => `${length} ${result}`,
  )
  const rows = results
    .filter(({ result }) => result !== NOTHING_TO_DO)
    .map(({ step, result, startedAt, endedAt }) => [
      step.title,
      step.host,
      result === 'failed' ? { text: result, passed: false } : result,
      startedAt === undefined ? '' : formatTime(startedAt),
      formatTimeBetween(startedAt, endedAt),
    ])
  const head = ['step', 'host', 'result', 'started (UTC)', 'took']
  return [
    `${[pluralize(results.length, 'step'), counts.join(', ')].join(': ')}.`,
    ...tableUnlessEmpty(head, rows),
  ]
}

function describeOutput({ plan, events }: RunRecord): readonly Block[] {
  const outputByStep = Map.groupBy(
    events.filter(event => event.kind === 'output'),
    ({ step }) => step,
  )
  return plan.steps.flatMap(({ id, title }) => {
    const output = outputByStep.get(id) ?? []
    const lines = output.slice(-MAX_OUTPUT_LINES).map(({ line }) => sanitizeOutput(line))
    const extent = output.length > lines.length ? ` (the last ${lines.length} of ${output.length} lines)` : ''
    return lines.length === 0 ? [] : [`${title}${extent}:`, { lines }]
  })
}
