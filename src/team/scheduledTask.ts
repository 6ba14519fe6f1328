import { existsSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import type { DrillReport } from '../drills/report/report.ts'
import { forecastPlan } from '../plan/preview.ts'
import { computeMargins, type Margin } from '../plan/quorum.ts'
import { readSavedPlan } from '../plan/saved.ts'
import { exits, Quit } from '../workflow/terminal/exit.ts'
import type { Io } from '../workflow/terminal/io.ts'
import { type ChildResult, outputTail, spawnRunbook } from './child.ts'
import { renderShortPlan } from './noticeTexts.ts'
import type { Schedule } from './settings.ts'
import { runOrResume, toPathArgument, ensureWorkflowFolder } from './stages.ts'

export interface ScheduleResult {
  readonly code: number
  /** The problems found. Each text stays the same between runs, so that changes can be detected. */
  readonly wrong: readonly string[]
  readonly said: string
  /** The cluster as a drift check found it. Absent if no plan could be made. */
  readonly cluster?: {
    readonly name: string
    readonly groups: { readonly [name: string]: Margin }
    /** The plan as text, if it changes anything or is refused. */
    readonly plan?: string
  }
}

/**
 * Runs a scheduled task once.
 * @param id identifies this occurrence, so that another worker can continue it after a crash
 */
export async function runScheduledTask(
  { does, file }: Schedule,
  id: string,
  io: Io,
): Promise<ScheduleResult> {
  let target: string
  try {
    target = toPathArgument(file, io.cwd)
  } catch (error) {
    if (!(error instanceof Quit)) throw error
    return { code: exits[error.exit], wrong: [error.message], said: '' }
  }
  const folder = ensureWorkflowFolder('schedules', id, io.cwd)
  const result = await runIn(folder)
  // Keep the folder of a failed backup, so that an operator can resume the backup.
  if (does !== 'backup' || result.code === exits.ok) rmSync(folder, { recursive: true, force: true })
  return result

  async function runIn(folder: string): Promise<ScheduleResult> {
    switch (does) {
      case 'drift': {
        const path = join(folder, 'plan.json')
        const ended = await spawnRunbook(['plan', target, '--detailed-exitcode', `--out=${path}`], io.cwd)
        if (!existsSync(path)) return toScheduleResult(ended, [])
        const plan = readFileSync(path, 'utf8')
        return {
          ...toScheduleResult(ended, ended.code === exits.changes ? listDriftedSteps(plan) : []),
          cluster: {
            ...describeCluster(plan),
            ...(ended.code !== exits.ok && { plan: renderShortPlan(plan) }),
          },
        }
      }
      case 'readiness': {
        const dir = `--drills-dir=${folder}`
        const ended = await spawnRunbook(['drill', 'run', target, '--mode=readiness', '--yes', dir], io.cwd)
        const { out } = await spawnRunbook(['drill', 'report', '--format=json', dir], io.cwd)
        return toScheduleResult(ended, listFailedGuards(out))
      }
      case 'drills': {
        const ended = await spawnRunbook(['drill', 'check', target], io.cwd)
        return toScheduleResult(
          ended,
          [...ended.out.matchAll(/^(\S+): .*OVERDUE$/gm)].map(([, drill = '']) => `${drill} is overdue`),
        )
      }
      case 'backup':
        return toScheduleResult(
          await runOrResume(
            { runsDir: join(folder, 'runs'), file: target, begin: ['backup', 'create', target, '--yes'] },
            io,
          ),
          [],
        )
    }
  }
}

function toScheduleResult(ended: ChildResult, wrong: readonly string[]): ScheduleResult {
  const { code } = ended
  const isOk = code === exits.ok
  return {
    code,
    wrong: isOk || wrong.length > 0 ? wrong : [`exit code ${code}`],
    said: outputTail(ended),
  }
}

function describeCluster(text: string): NonNullable<ScheduleResult['cluster']> {
  const { plan, facts } = readSavedPlan(text)
  return { name: plan.name, groups: computeMargins(plan.quorums, new Map(Object.entries(facts))) }
}

function listDriftedSteps(text: string): readonly string[] {
  const { plan, facts } = readSavedPlan(text)
  const titles = new Map(plan.steps.map(step => [step.id, step.title]))
  return forecastPlan(plan, new Map(Object.entries(facts))).flatMap(({ step, will }) =>
    will === 'hold' ? [] : [`${will === 'run' ? 'would run' : 'may run'}: ${titles.get(step) ?? step}`],
  )
}

function listFailedGuards(out: string): readonly string[] {
  try {
    const { guards } = JSON.parse(out) as DrillReport
    return guards.flatMap(({ guard, ok }) =>
      ok === true ? [] : [`${guard}: ${ok === null ? 'not told' : 'no'}`],
    )
  } catch {
    // There is no report, because the drill was rejected before it started.
    return []
  }
}

export function haveProblemsChanged(
  current: ScheduleResult,
  previous: Pick<ScheduleResult, 'wrong'> | undefined,
): boolean {
  return JSON.stringify(current.wrong) !== JSON.stringify(previous?.wrong ?? [])
}
