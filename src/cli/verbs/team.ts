import { setTimeout as sleep } from 'node:timers/promises'
import { sshHome } from '../../hosts/login/home.ts'
import { localUserName } from '../../hosts/login/localUser.ts'
import { readSavedPlan } from '../../plan/saved.ts'
import { resolveDatabaseUrl } from '../../team/database.ts'
import { type TeamChange, TeamClient, type ScheduleStatus } from '../../team/requests.ts'
import { requirePathInside } from '../../team/stages.ts'
import { alignColumns } from '../../views/layout.ts'
import { renderPlanHeader } from '../../views/text.ts'
import { loadValidPlaybook } from '../../workflow/reach/load.ts'
import { signPlan } from '../../workflow/review/approvals.ts'
import { renderPlan, getPlanReport, saveDocument } from '../../workflow/review/planFile.ts'
import { exits, Quit } from '../../workflow/terminal/exit.ts'
import type { Io } from '../../workflow/terminal/io.ts'

interface DatabaseArgs {
  readonly database?: string
}
interface ChangeArgs extends DatabaseArgs {
  readonly change: string
}

/** Maximum number of changes to list. */
const MAX_LISTED_CHANGES = 50
const PAUSE_MS = 500
/** Time to wait for a worker to register an approval, which normally takes under a second. */
const APPROVAL_WAIT_MS = 10_000

/** Submits a change request for the team's workers to plan and apply. */
export async function request(
  args: DatabaseArgs & {
    readonly file: string
    readonly prune?: boolean
    readonly without?: string
    readonly only?: string
    readonly wait: boolean
  },
  io: Io,
): Promise<number> {
  const file = requirePathInside(args.file, io.cwd)
  const { topology } = await loadValidPlaybook(args.file, io, args.prune, args.without, args.only)
  return withRequests(args, io, async requests => {
    const id = await requests.ask(topology.name, {
      file,
      by: localUserName(),
      ...(args.prune === true && { prune: true }),
      ...(args.without !== undefined && { without: args.without }),
      ...(args.only !== undefined && { only: args.only }),
    })
    io.out(`${id}\n`)
    if (!args.wait) {
      io.err(`next: runbook team show ${id}\n`)
      return exits.ok
    }
    for (let last = ''; ;) {
      const change = await requests.find(id)
      const now = describeStage(change)
      if (now !== last) io.err(`${now}\n`)
      last = now
      if (change.code !== undefined) {
        io.err(change.said)
        return change.code
      }
      await sleep(PAUSE_MS)
    }
  })
}

/** Approves a change request by signing its plan. */
export async function approve(
  args: ChangeArgs & { readonly key?: string; readonly as?: string },
  io: Io,
): Promise<number> {
  return withRequests(args, io, async requests => {
    const change = await requests.find(args.change)
    if (change.stage !== 'to approve' || change.plan === undefined)
      throw new Quit('usage', `${args.change} waits for no approval: ${describeStage(change)}`)
    const saved = readSavedPlan(change.plan)
    io.err(`${renderPlanHeader(getPlanReport(saved), io.errPaint)}\n`)
    const by = args.as ?? localUserName()
    const signature = signPlan(saved.digest, args.key ?? `${sshHome(io.env)}/.ssh/id_ed25519`, io)
    await requests.tell(args.change, { kind: 'approval', by, digest: saved.digest, signature })
    io.out(`${by} approves plan ${saved.digest.slice(0, 12)} of ${args.change}\n`)
    const until = performance.now() + APPROVAL_WAIT_MS
    while (performance.now() < until) {
      const now = await requests.find(args.change)
      if (now.counts !== change.counts) {
        io.err(`${describeStage(now)}\n`)
        return exits.ok
      }
      await sleep(PAUSE_MS)
    }
    io.err('no worker has registered the approval yet; start a worker with runbook team start\n')
    return exits.ok
  })
}

export async function withdraw(args: ChangeArgs & { readonly as?: string }, io: Io): Promise<number> {
  return withRequests(args, io, async requests => {
    const { stage } = await requests.find(args.change)
    if (stage === 'applying' || stage === 'over')
      throw new Quit(
        'usage',
        `${args.change} cannot be withdrawn any more: it is ${stage}`,
        'a run is ended by runbook abort, and undone by runbook rollback',
      )
    await requests.tell(args.change, { kind: 'withdrawn', by: args.as ?? localUserName() })
    io.out(`${args.change} is withdrawn\n`)
    return exits.ok
  })
}

/** Lists the newest change requests and the latest result of each schedule. */
export async function list(args: DatabaseArgs & { readonly json: boolean }, io: Io): Promise<number> {
  return withRequests(args, io, async requests => {
    const [changes, schedules] = [await requests.list(MAX_LISTED_CHANGES), await requests.schedules()]
    const lines = args.json
      ? [
          ...changes.map(change => JSON.stringify({ format: 'runbook.change/1', ...change })),
          ...schedules.map(schedule => JSON.stringify({ format: 'runbook.schedule/1', ...schedule })),
        ]
      : [
          ...alignColumns(changes.map(change => [change.id, change.by, change.file, describeStage(change)])),
          ...alignColumns(
            schedules.map(schedule => [
              schedule.name,
              `${schedule.does} of ${schedule.file}`,
              describeScheduleResult(schedule),
            ]),
          ),
        ]
    io.out(lines.map(line => `${line}\n`).join(''))
    return exits.ok
  })
}

/** Prints one change request with its plan. */
export async function show(
  args: ChangeArgs & { readonly json: boolean; readonly out?: string },
  io: Io,
): Promise<number> {
  return withRequests(args, io, async requests => {
    const { plan, said, ...change } = await requests.find(args.change)
    if (args.out !== undefined) {
      if (plan === undefined) throw new Quit('usage', `${args.change} has no plan: ${describeStage(change)}`)
      saveDocument(args.out, plan, io)
    }
    if (args.json) {
      io.out(`${JSON.stringify({ format: 'runbook.change/1', ...change, said })}\n`)
      return exits.ok
    }
    const signed = change.approvals.filter(({ digest }) => digest === change.digest).map(({ by }) => by)
    const head = [
      `${change.id}: ${change.file}, requested by ${change.by} at ${change.at}`,
      describeStage(change),
      ...(signed.length === 0 ? [] : [`approved by ${signed.join(', ')}`]),
    ]
    const body =
      change.code === undefined && plan !== undefined
        ? await renderPlan(readSavedPlan(plan), 'text', io.outPaint)
        : said
    ;(io.page ?? io.out)(`${head.join('\n')}\n\n${body}`)
    if (change.stage === 'to approve') io.err(`next: runbook team approve ${change.id}\n`)
    return exits.ok
  })
}

function describeStage({ stage, missing, code, digest }: TeamChange): string {
  const plan = digest === undefined ? '' : ` plan ${digest.slice(0, 12)}`
  switch (stage) {
    case 'waiting':
      return 'waits for a worker, or for another change of this cluster'
    case 'planning':
      return 'is planned'
    case 'to approve':
      return missing === undefined ? `approvals of${plan} are counted` : missing.replaceAll(/\s*\n\s*/g, '; ')
    case 'applying':
      return `applies${plan}`
    case 'over':
      return code === exits.ok ? 'done' : `ended with exit code ${code ?? exits.bug}`
  }
}

function describeScheduleResult({ wrong: problems, endedAt }: ScheduleStatus): string {
  if (problems === undefined || endedAt === undefined) return 'did not run yet'
  return `${endedAt}: ${problems.length === 0 ? 'all is well' : problems.join('; ')}`
}

async function withRequests<T>(
  args: DatabaseArgs,
  io: Io,
  use: (requests: TeamClient) => Promise<T>,
): Promise<T> {
  const requests = await TeamClient.open(await resolveDatabaseUrl(args.database, io))
  try {
    return await use(requests)
  } finally {
    await requests.close()
  }
}
