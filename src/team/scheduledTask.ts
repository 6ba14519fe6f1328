import { existsSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { exits, CommandError } from '../adapters/terminal/exit.ts'
import type { Io } from '../adapters/terminal/io.ts'
import { rememberInventoryFlag } from '../adapters/terminal/inventoryFlag.ts'
import type { DrillReport } from '../drills/report/report.ts'
import { forecastPlan } from '../plan/forecast.ts'
import { quote } from '../plan/quote.ts'
import { computeQuorumMargins } from '../plan/quorum.ts'
import { readSavedPlan } from '../plan/saved.ts'
import { type ChildResult, formatOutputTail } from '../adapters/terminal/childProcess.ts'
import { spawnRunbookRetryingReadOnly } from './child.ts'
import { renderShortPlan, type ScheduleResult } from './noticeTexts.ts'
import type { Schedule } from './settings.ts'
import { runOrResume, type Target, toTarget, ensureWorkflowFolder } from './stages.ts'
import { readHealth } from './health.ts'
import { isPartOfProcedure } from '../plan/only.ts'

/**
 * Runs a scheduled task, such as a backup or drift check, once.
 * @param id unique id of this execution, by which another worker can continue it after a crash
 */
export async function runScheduledTask(schedule: Schedule, id: string, io: Io): Promise<ScheduleResult> {
  const { does: taskKind } = schedule
  let target: Target
  try {
    target = toTarget(schedule, io.cwd)
  } catch (error) {
    if (!(error instanceof CommandError)) throw error
    return { code: exits[error.exit], wrong: [error.message], said: '' }
  }
  const folder = ensureWorkflowFolder('schedules', id, io.cwd)
  const result = await runTask(taskKind, target, folder, io)
  const isNeededToResumeBackup =
    taskKind === 'backup' && result.code !== exits.ok && result.code !== exits.atRisk
  if (!isNeededToResumeBackup) rmSync(folder, { recursive: true, force: true })
  return result
}

async function runTask(
  task: Schedule['does'],
  target: Target,
  folder: string,
  io: Io,
): Promise<ScheduleResult> {
  const spawnRunbook = (...args: readonly string[]) => spawnRunbookRetryingReadOnly(args, io.cwd)
  switch (task) {
    case 'status': {
      const { child, health } = await readHealth(target, io.cwd)
      if (!health) return toScheduleResult(child)
      return {
        code: child.code,
        wrong: health.verdict === 'ok' ? [] : [health.headline],
        said: health.text,
        health,
      }
    }
    case 'drill':
      return runDrillOnSpareHosts(target, io)
    case 'drift': {
      const path = join(folder, 'plan.json')
      const planned = await spawnRunbook('plan', ...target, '--detailed-exitcode', `--out=${path}`)
      if (!existsSync(path)) return toScheduleResult(planned)
      const plan = readFileSync(path, 'utf8')
      const pending = planned.code === exits.changes ? describePendingSteps(plan) : []
      const isOnlyProcedureDue = planned.code === exits.changes && pending.length === 0
      const child = isOnlyProcedureDue ? { ...planned, code: exits.ok } : planned
      // To `runbook plan`, an outage looks like any other difference from the playbook. Run `runbook status` to tell them apart.
      const { health } = child.code === exits.ok ? {} : await readHealth(target, io.cwd)
      // The output suggests applying the saved plan, which we are about to delete. Suggest `runbook team request` instead.
      const err = child.err.replace(
        /^next: runbook apply .*/m,
        () => `next: runbook team request ${target.map(word => quote(word.replace(/^\.\//, ''))).join(' ')}`,
      )
      return {
        ...toScheduleResult({ ...child, err }, pending),
        ...(health && health.verdict !== 'ok' && { health }),
        cluster: {
          ...describeCluster(plan),
          ...(child.code !== exits.ok && { plan: renderShortPlan(plan) }),
        },
      }
    }
    case 'readiness': {
      const dirFlag = `--drills-dir=${folder}`
      const child = await spawnRunbook('drill', 'run', ...target, '--mode=readiness', '--yes', dirFlag)
      const { out } = await spawnRunbook('drill', 'report', '--format=json', dirFlag)
      return toScheduleResult(child, listUnmetDrillPreconditions(out))
    }
    case 'drills': {
      const child = await spawnRunbook('drill', 'check', ...target)
      const overdueLines = [...child.out.matchAll(/^(\S+): .*OVERDUE$/gm)]
      const problems = overdueLines.map(([, drill = '']) => `${drill} is overdue`)
      return toScheduleResult(child, problems)
    }
    case 'backup': {
      const startArgs = ['backup', 'create', ...target, '--yes']
      const child = await runOrResume({ runsDir: join(folder, 'runs'), target, startArgs }, io)
      // Detect a data loss from the warnings, because `runbook backup create` exits with 0 even then.
      // Leave the backup's name out of the text. A new name would trigger a new notification after every backup.
      const warnings = child.err.matchAll(
        /^warning\[(\w+)\] backup \S+ is marked as suspect, because (.*)$/gm,
      )
      const marks = [...warnings].map(
        ([, code = '', why = '']) => `the backup is marked as suspect (${code}), because ${why}`,
      )
      const risks = [...child.err.matchAll(/^risk\[(\w+)\] (.*)$/gm)].map(
        ([, code = '', risk = '']) => `the backup was made, but ${risk} (${code})`,
      )
      const isComplete = child.code === exits.ok || child.code === exits.atRisk
      return toScheduleResult(child, isComplete ? [...marks, ...risks] : [])
    }
  }
}

/**
 * Runs a drill (a failure recovery exercise), but only if it uses spare hosts. Drills do not check for approvals, so a schedule
 * must never start a drill that could touch production.
 */
async function runDrillOnSpareHosts(target: Target, io: Io): Promise<ScheduleResult> {
  const { loadValidDrill } = await import('../drills/load.ts')
  let diagnostics = ''
  try {
    const [file, , inventory] = target
    rememberInventoryFlag(file, inventory, io.cwd)
    const { spare } = await loadValidDrill(file, { ...io, err: text => void (diagnostics += text) })
    if (!spare)
      throw new CommandError('refused', 'only a drill on spare hosts can be scheduled (docs/spare-hosts.md)')
  } catch (error) {
    if (!(error instanceof CommandError)) throw error
    return { code: exits[error.exit], wrong: [error.message], said: diagnostics }
  }
  const child = await spawnRunbookRetryingReadOnly(['drill', 'run', ...target, '--yes'], io.cwd)
  return toScheduleResult(child, child.code === exits.unsteady ? ['the drill has missed an objective'] : [])
}

function toScheduleResult(child: ChildResult, problems: readonly string[] = []): ScheduleResult {
  const { code } = child
  const isUnexplainedFailure = code !== exits.ok && problems.length === 0
  return {
    code,
    wrong: isUnexplainedFailure ? [`exit code ${code}`] : problems,
    said: formatOutputTail(child),
  }
}

function describeCluster(planJson: string): NonNullable<ScheduleResult['cluster']> {
  const { plan, facts } = readSavedPlan(planJson)
  return { name: plan.name, groups: computeQuorumMargins(plan.quorums, new Map(Object.entries(facts))) }
}

function describePendingSteps(planJson: string): readonly string[] {
  const { plan, facts } = readSavedPlan(planJson)
  const lasting = plan.steps.filter(step => !isPartOfProcedure(plan, step))
  const titles = new Map(lasting.map(step => [step.id, step.title]))
  const forecasts = forecastPlan(plan, new Map(Object.entries(facts)))
  const pending = forecasts.filter(({ step, will }) => will !== 'hold' && titles.has(step))
  return pending.map(forecast => {
    const label = forecast.will === 'run' ? 'would run' : 'may run'
    return `${label}: ${titles.get(forecast.step) ?? forecast.step}`
  })
}

function listUnmetDrillPreconditions(drillReportJson: string): readonly string[] {
  try {
    const { guards } = JSON.parse(drillReportJson) as DrillReport
    const unmet = guards.filter(({ ok }) => ok !== true)
    return unmet.map(({ guard, ok }) => (ok === null ? `${guard}: unknown` : `${guard}: no`))
  } catch {
    // The output is not JSON if the drill was rejected before it started, so there are no failed checks to list.
    return []
  }
}

export function haveProblemsChanged(
  current: ScheduleResult,
  previous: Pick<ScheduleResult, 'wrong' | 'health'> | undefined,
): boolean {
  const describe = ({ wrong = [], health }: Partial<ScheduleResult> = {}): string =>
    JSON.stringify([wrong, health?.verdict ?? 'ok'])
  return describe(current) !== describe(previous)
}
