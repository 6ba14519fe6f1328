import { randomBytes } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import type { DBOSClient } from '@dbos-inc/dbos-sdk'
import { exits, CommandError } from '../adapters/terminal/exit.ts'
import { countLiveWorkers } from './alive.ts'
import type { Approval, StageResult, ChangeMessage, PlanResult, ChangeRequest } from './change.ts'
import { createDatabasePool, type Database, databaseUnreachableError, loadDbos } from './dbos.ts'
import { DBOS_APPLICATION, workflowNames, lastFinishedRunQuery } from './names.ts'
import type { ScheduleResult } from './noticeTexts.ts'
import { listDeliveryProblems } from './notices.ts'
import { toSchedule, type Schedule } from './settings.ts'
import { isMissingTable, readRowsIfTableExists } from './tables.ts'
import { readSchedules } from './timetable.ts'

/** How far a change request has progressed. 'waiting' means queued, and 'over' means finished. */
export type ChangeStage = 'waiting' | 'planning' | 'to approve' | 'applying' | 'over'

export interface TeamChange {
  readonly id: string
  readonly cluster: string
  readonly file: string
  readonly inventory?: string
  readonly by: string
  readonly commit?: string
  readonly reason?: string
  /** The creation time in RFC 3339 format. */
  readonly at: string
  readonly stage: ChangeStage
  readonly digest?: string
  /** All approvals received. Only approvals whose digest matches the current plan are valid. */
  readonly approvals: readonly { readonly by: string; readonly digest: string }[]
  readonly missing?: string
  /** Number of times that a worker has checked this change request's approvals. */
  readonly counts: number
  readonly steps: number
  readonly worker?: string
  /** The exit code of runbook, set once the change has ended. */
  readonly code?: number
  readonly endedAt?: string
}

export interface ChangeDetails extends TeamChange {
  readonly plan?: string
  /** All saved plans that the change has had, oldest first. */
  readonly plans: readonly string[]
  /** The last lines that runbook printed while planning or applying the change. */
  readonly said: string
}

/** A schedule and its latest result. The result fields are absent before the first run. */
export interface ScheduleStatus extends Schedule, Partial<ScheduleResult> {
  readonly endedAt?: string
}

export class TeamClient {
  readonly #client: DBOSClient
  readonly #database: Database
  private constructor(client: DBOSClient, database: Database) {
    this.#client = client
    this.#database = database
  }

  /** @throws CommandError if the database is unreachable or no worker has initialized it */
  static async open(url: string): Promise<TeamClient> {
    const { DBOSClient } = loadDbos()
    const database = createDatabasePool(url)
    // Check that the database is up first. The workflow engine (DBOS) would wait forever for an unreachable database.
    await requireInitializedDatabase(database.query('SELECT 1'), () => database.end())
    const ignoreLog = (): void => undefined
    const silent = { info: ignoreLog, debug: ignoreLog, warn: ignoreLog, error: ignoreLog }
    const client = await DBOSClient.create({
      systemDatabaseUrl: url,
      applicationName: DBOS_APPLICATION,
      logger: silent,
    })
    const team = new TeamClient(client, database)
    await requireInitializedDatabase(client.listWorkflows({ limit: 1 }), () => team.close())
    return team
  }

  static async use<Result>(url: string, task: (client: TeamClient) => Promise<Result>): Promise<Result> {
    const client = await TeamClient.open(url)
    try {
      return await task(client)
    } finally {
      await client.close()
    }
  }

  async close(): Promise<void> {
    await Promise.all([this.#client.destroy(), this.#database.end()])
  }

  /** Returns warnings about the team's setup as a whole, rather than about one change. */
  async warnings(): Promise<readonly string[]> {
    const hasWorker = (await countLiveWorkers(this.#database)) > 0
    return [
      ...(hasWorker
        ? []
        : ['no worker is running, so no changes or schedules run; start a worker with runbook team start']),
      ...(await listDeliveryProblems(this.#database)).map(
        problem => `notifications could not be sent: ${problem}`,
      ),
    ]
  }

  async ask(cluster: string, request: ChangeRequest): Promise<string> {
    const stamp = new Date().toISOString().slice(0, 19).replaceAll(/[-:]/g, '').replace('T', '-')
    const id = `${stamp}-${cluster.replaceAll(/[^A-Za-z0-9._-]/g, '-')}-${randomBytes(2).toString('hex')}`
    const queue = { queueName: workflowNames.changes, queuePartitionKey: cluster }
    const workflow = { workflowName: workflowNames.change, workflowID: id, attributes: { cluster } }
    await this.#client.enqueue({ ...workflow, ...queue }, request)
    return id
  }

  async tell(id: string, message: ChangeMessage): Promise<void> {
    await this.#client.send(id, message, workflowNames.heard)
  }

  /**
   * Remembers which plan of a change request a user was last shown. Errors are ignored, so that users with read-only access to
   * the database can still view plans.
   */
  async recordShownPlan(id: string, login: string, digest: string): Promise<void> {
    const upsert =
      'INSERT INTO runbook.shown_plans VALUES ($1, $2, $3) ON CONFLICT (change, login) DO UPDATE SET digest = $3'
    await this.#database.query(upsert, [id, login, digest]).catch(() => undefined)
  }

  async findShownPlan(id: string, login: string): Promise<string | undefined> {
    const select = 'SELECT digest FROM runbook.shown_plans WHERE change = $1 AND login = $2'
    const [row] = await readRowsIfTableExists(this.#database, select, [id, login])
    return row && String(row['digest'])
  }

  /** Returns the most recent changes and all unfinished ones, oldest first. */
  async list(limit: number): Promise<readonly ChangeDetails[]> {
    const query = { workflowName: workflowNames.change, sortDesc: true, loadInput: true, loadOutput: true }
    const recent = await this.#client.listWorkflows({ ...query, limit })
    const unfinished = await this.#client.listWorkflows({ ...query, status: ['ENQUEUED', 'PENDING'] })
    const older = unfinished.filter(
      ({ workflowID }) => !recent.some(other => other.workflowID === workflowID),
    )
    return Promise.all([...recent, ...older].reverse().map(workflow => this.#change(workflow)))
  }

  async schedules(): Promise<readonly ScheduleStatus[]> {
    const all = await readSchedules(this.#database, this.#client)
    const statuses = await Promise.all(
      all.map(async schedule => {
        const [lastRun] = await this.#client.listWorkflows(lastFinishedRunQuery(schedule.name))
        return {
          ...toSchedule(schedule),
          ...(lastRun?.output as ScheduleResult | undefined),
          ...(lastRun?.completedAt !== undefined && { endedAt: new Date(lastRun.completedAt).toISOString() }),
        }
      }),
    )
    return statuses.sort((a, b) => (a.name < b.name ? -1 : 1))
  }

  async find(id: string): Promise<ChangeDetails> {
    const [workflow] = await this.#client.listWorkflows({
      workflowIDs: [id],
      workflowName: workflowNames.change,
    })
    if (workflow === undefined)
      throw new CommandError(
        'usage',
        `no change request has the id '${id}'`,
        'runbook team list shows all change requests',
      )
    return this.#change(workflow)
  }

  async #change(workflow: StoredWorkflow): Promise<ChangeDetails> {
    const request = workflow.input?.[0] as ChangeRequest
    const steps = (await this.#client.listWorkflowSteps(workflow.workflowID)) ?? []
    const plan = lastStepOutput(steps, workflowNames.plan) as PlanResult | undefined
    const missing = lastStepOutput(steps, workflowNames.approvals) as StageResult | null | undefined
    const result = getResultIfFinished(workflow)
    // Ignore approvals that arrived after the worker's last signature check, because they are not verified yet.
    const lastCheckIndex = steps.findLastIndex(({ name }) => name === workflowNames.approvals)
    const approvals = listDistinctApprovals(steps.slice(0, lastCheckIndex))
    const stage = result === undefined ? getStageOfOpenChange(workflow, steps) : 'over'
    return {
      id: workflow.workflowID,
      cluster: workflow.queuePartitionKey ?? '',
      file: request.file,
      ...(request.inventory !== undefined && { inventory: request.inventory }),
      by: request.by,
      ...(request.commit !== undefined && { commit: request.commit }),
      ...(request.reason !== undefined && { reason: request.reason }),
      at: new Date(workflow.createdAt).toISOString(),
      stage,
      ...(plan?.digest !== undefined && { digest: plan.digest }),
      approvals,
      counts: steps.filter(({ name }) => name === workflowNames.approvals).length,
      steps: steps.length,
      ...(result === undefined && workflow.executorId !== undefined && { worker: workflow.executorId }),
      ...(stage === 'to approve' && missing && { missing: missing.said }),
      ...(result !== undefined && { code: result.code }),
      ...(workflow.completedAt !== undefined && { endedAt: new Date(workflow.completedAt).toISOString() }),
      ...(plan?.plan !== undefined && { plan: plan.plan }),
      plans: steps.flatMap(
        ({ name, output }) => (name === workflowNames.plan && (output as PlanResult | null)?.plan) || [],
      ),
      said: result?.said ?? plan?.said ?? '',
    }
  }
}

function getStageOfOpenChange({ status }: StoredWorkflow, steps: readonly StoredStep[]): ChangeStage {
  const lastFinishedStep = steps.findLast(({ name }) => Object.values<string>(workflowNames).includes(name))
  if (lastFinishedStep === undefined) return status === 'ENQUEUED' ? 'waiting' : 'planning'
  const isPlanningAgainAfterApply = lastFinishedStep.name === workflowNames.apply
  if (isPlanningAgainAfterApply) return 'planning'
  const { name: lastStepName, output: missingApprovals } = lastFinishedStep
  const hasPassedApprovalCheck = lastStepName === workflowNames.approvals && !missingApprovals
  return hasPassedApprovalCheck ? 'applying' : 'to approve'
}

type StoredWorkflow = Awaited<ReturnType<DBOSClient['listWorkflows']>>[number]
type StoredStep = NonNullable<Awaited<ReturnType<DBOSClient['listWorkflowSteps']>>>[number]

/**
 * Awaits a test query. If the query fails, closes the connections and throws an error that says whether the database is
 * unreachable or has not been set up yet.
 */
async function requireInitializedDatabase(
  query: Promise<unknown>,
  close: () => Promise<void>,
): Promise<void> {
  try {
    await query
  } catch (error) {
    await close()
    if (!isMissingTable(error)) throw databaseUnreachableError((error as Error).message)
    const help = 'start a worker with runbook team start'
    throw new CommandError('usage', 'no team worker has set up this database yet', help)
  }
}

function listDistinctApprovals(steps: readonly StoredStep[]): TeamChange['approvals'] {
  return steps
    .map(({ output }) => output as ChangeMessage | null | undefined)
    .filter((message): message is Approval => message?.kind === 'approval')
    .map(({ by, digest }) => ({ by, digest }))
    .filter((approval, i, all) => all.findLastIndex(other => isDeepStrictEqual(other, approval)) === i)
}

function lastStepOutput(steps: readonly StoredStep[], name: string): unknown {
  return steps.findLast(step => step.name === name)?.output
}

/** Returns a workflow's result, or undefined while it is running. A workflow that threw an exception counts as a bug. */
function getResultIfFinished({ status, output, error }: StoredWorkflow): StageResult | undefined {
  if (status === 'SUCCESS') return output as StageResult
  if (status === 'PENDING' || status === 'ENQUEUED' || status === 'DELAYED') return undefined
  return { code: exits.bug, said: error instanceof Error ? error.message : status }
}
