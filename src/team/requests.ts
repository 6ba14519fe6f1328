import { randomBytes } from 'node:crypto'
import type { DBOSClient } from '@dbos-inc/dbos-sdk'
import { exits, Quit } from '../workflow/terminal/exit.ts'
import type { End, Heard, Planned, Wanted } from './change.ts'
import { awayFrom, connectionTo, loadDbos } from './dbos.ts'
import type { Found } from './look.ts'
import { APPLICATION, names } from './names.ts'
import type { Schedule } from './settings.ts'

/** The progress of a change. Only one change per cluster runs at a time, so 'planning' can include waiting. */
export type Stage = 'waiting' | 'planning' | 'to approve' | 'applying' | 'over'

export interface Change {
  readonly id: string
  readonly cluster: string
  readonly file: string
  readonly by: string
  /** The creation time in RFC 3339 format. */
  readonly at: string
  readonly stage: Stage
  /** The digest of the current plan. */
  readonly digest?: string
  /** All approvals received. Only approvals whose digest matches the current plan are valid. */
  readonly approvals: readonly { readonly by: string; readonly digest: string }[]
  /** A message that lists the approvals still needed. */
  readonly missing?: string
  /** Number of times the approvals have been checked. */
  readonly counts: number
  readonly steps: number
  /** The id of the worker that is processing the change. */
  readonly worker?: string
  /** The exit code of runbook, set once the change has ended. */
  readonly code?: number
  readonly endedAt?: string
}

/** A schedule and its latest result. The result fields are absent before the first run. */
export interface Scheduled extends Schedule {
  readonly code?: number
  readonly wrong?: readonly string[]
  readonly endedAt?: string
}

/** A database client for submitting and inspecting the team's changes. */
export class Requests {
  readonly #client: DBOSClient
  private constructor(client: DBOSClient) {
    this.#client = client
  }

  /** @throws Quit if the database is unreachable or no worker has initialized it */
  static async open(url: string): Promise<Requests> {
    const { DBOSClient } = loadDbos()
    await requireTables(url)
    const silent = { info: mute, debug: mute, warn: mute, error: mute }
    const client = await DBOSClient.create({
      systemDatabaseUrl: url,
      applicationName: APPLICATION,
      logger: silent,
    })
    return new Requests(client)
  }

  close(): Promise<void> {
    return this.#client.destroy()
  }

  /** Submits a change and returns its id. */
  async ask(cluster: string, request: Wanted): Promise<string> {
    const stamp = new Date().toISOString().slice(0, 19).replaceAll(/[-:]/g, '').replace('T', '-')
    const id = `${stamp}-${cluster.replaceAll(/[^A-Za-z0-9._-]/g, '-')}-${randomBytes(2).toString('hex')}`
    await this.#client.enqueue(
      {
        workflowName: names.change,
        queueName: names.changes,
        queuePartitionKey: cluster,
        workflowID: id,
        attributes: { cluster },
      },
      request,
    )
    return id
  }

  async tell(id: string, message: Heard): Promise<void> {
    await this.#client.send(id, message, names.heard)
  }

  /** Returns the most recent changes, oldest first. */
  async list(limit: number): Promise<readonly Change[]> {
    const found = await this.#client.listWorkflows({
      workflowName: names.change,
      sortDesc: true,
      limit,
      loadInput: true,
      loadOutput: true,
    })
    return Promise.all(found.reverse().map(workflow => this.#change(workflow)))
  }

  /** Returns all schedules with their latest results, sorted by name. */
  async schedules(): Promise<readonly Scheduled[]> {
    const all = await this.#client.listSchedules({ workflowName: names.tick })
    const found = await Promise.all(
      all.map(async ({ scheduleName, context, schedule }) => {
        const [last] = await this.#client.listWorkflows({
          scheduleName,
          status: 'SUCCESS',
          sortDesc: true,
          limit: 1,
          loadOutput: true,
        })
        const { does, file } = context as Schedule
        const result = last?.output as Found | undefined
        return {
          name: scheduleName,
          at: schedule,
          does,
          file,
          ...(result !== undefined && { code: result.code, wrong: result.wrong }),
          ...(last?.completedAt !== undefined && { endedAt: new Date(last.completedAt).toISOString() }),
        }
      }),
    )
    return found.sort((a, b) => (a.name < b.name ? -1 : 1))
  }

  /** @throws Quit if there is no change with this id */
  async find(id: string): Promise<Change & { readonly plan?: string; readonly said: string }> {
    const [found] = await this.#client.listWorkflows({ workflowIDs: [id], workflowName: names.change })
    if (found === undefined)
      throw new Quit('usage', `there is no change '${id}'`, 'runbook team list shows them')
    const steps = await this.#steps(id)
    const plan = lastOf(steps, names.plan) as Planned | undefined
    const end = endOf(found)
    return {
      ...(await this.#change(found, steps)),
      ...(plan?.plan !== undefined && { plan: plan.plan }),
      said: end?.said ?? plan?.said ?? '',
    }
  }

  async #steps(id: string): Promise<readonly Step[]> {
    return (await this.#client.listWorkflowSteps(id)) ?? []
  }

  async #change(found: Stored, known?: readonly Step[]): Promise<Change> {
    const request = found.input?.[0] as Wanted
    const steps = known ?? (await this.#steps(found.workflowID))
    const plan = lastOf(steps, names.plan) as Planned | undefined
    const missing = lastOf(steps, names.approvals) as End | null | undefined
    const end = endOf(found)
    // Ignore approvals that arrived after the last approval check.
    const counted = steps.slice(
      0,
      steps.findLastIndex(({ name }) => name === names.approvals),
    )
    const approvals = counted.flatMap(({ output }, i) => {
      const message = output as Heard | null | undefined
      const isLast = !counted
        .slice(i + 1)
        .some(later => isSame(later.output as Heard | null | undefined, message))
      return message?.kind === 'approval' && isLast ? [{ by: message.by, digest: message.digest }] : []
    })
    const stage = end === undefined ? stageOf(found, steps) : 'over'
    return {
      id: found.workflowID,
      cluster: found.queuePartitionKey ?? '',
      file: request.file,
      by: request.by,
      at: new Date(found.createdAt).toISOString(),
      stage,
      ...(plan?.digest !== undefined && { digest: plan.digest }),
      approvals,
      counts: steps.filter(({ name }) => name === names.approvals).length,
      steps: steps.length,
      ...(end === undefined && found.executorId !== undefined && { worker: found.executorId }),
      ...(stage === 'to approve' && missing && { missing: missing.said }),
      ...(end !== undefined && { code: end.code }),
      ...(found.completedAt !== undefined && { endedAt: new Date(found.completedAt).toISOString() }),
    }
  }
}

/** Derives the stage of an unfinished change from its last completed step. */
function stageOf({ status }: Stored, steps: readonly Step[]): Stage {
  const last = steps.findLast(({ name }) => !name.startsWith('DBOS.'))
  if (last === undefined) return status === 'ENQUEUED' ? 'waiting' : 'planning'
  if (last.name === names.apply) return 'planning'
  return last.name === names.approvals && !last.output ? 'applying' : 'to approve'
}

type Stored = Awaited<ReturnType<DBOSClient['listWorkflows']>>[number]
type Step = NonNullable<Awaited<ReturnType<DBOSClient['listWorkflowSteps']>>>[number]

/** Fails fast if the database or its tables are missing. DBOS itself would wait forever. */
async function requireTables(url: string): Promise<void> {
  const connection = connectionTo(url)
  try {
    await connection.connect()
    await connection.query('SELECT FROM dbos.workflow_status LIMIT 0')
  } catch (error) {
    const { code, message } = error as Error & { readonly code?: string }
    // These codes mean a missing database, schema or table: https://postgresql.org/docs/current/errcodes-appendix.html
    if (code === '3D000' || code === '3F000' || code === '42P01')
      throw new Quit(
        'usage',
        'no team worker has set up this database yet',
        'start a worker with runbook team start',
      )
    throw awayFrom(message)
  } finally {
    await connection.end()
  }
}

function isSame(a: Heard | null | undefined, b: Heard | null | undefined): boolean {
  return a?.kind === 'approval' && b?.kind === 'approval' && a.by === b.by && a.digest === b.digest
}

const mute = (): void => undefined

function lastOf(steps: readonly Step[], name: string): unknown {
  return steps.findLast(step => step.name === name)?.output
}

/** Returns undefined while the workflow is running. An exception in the worker is reported as a bug in runbook. */
function endOf({ status, output, error }: Stored): End | undefined {
  if (status === 'SUCCESS') return output as End
  if (status === 'PENDING' || status === 'ENQUEUED' || status === 'DELAYED') return undefined
  return {
    code: exits.bug,
    said: error instanceof Error ? error.message : status,
  }
}
