import { resolve } from 'node:path'
import { leansOn } from '../catalog/backup/wanted.ts'
import type { Product } from '../catalog/product.ts'
import type { Pins } from '../hosts/login/pins.ts'
import type { Finding } from '../plan/finding.ts'
import { quote } from '../plan/quote.ts'
import { savedBytes, type SavedPlan } from '../plan/saved.ts'
import { type PlanReport, planSummary, planText } from '../views/text.ts'
import { onlyThese } from './reach/choose.ts'
import { leaveOutIdle } from './reach/leaveOut.ts'
import type { ValidPlaybook } from './reach/load.ts'
import { leaveOutFailing, silentHosts } from './reach/mayFail.ts'
import { type HostsRead, readHosts, requireAllowed, requireReachable } from './reach/readHosts.ts'
import { withRestorable } from './reach/restorable.ts'
import { fetchSecrets } from './reach/secrets.ts'
import { requireWorkingIdentity } from './reach/store/tryIdentity.ts'
import type { Survey } from './reach/survey.ts'
import { keptDurations } from './review/durations.ts'
import { reportOfSaved, saveDocument, toSave } from './review/planFile.ts'
import { presentFiles } from './review/presentFiles.ts'
import { passOf, requireUnlocked, requireUnlockedBefore } from './runs/lock.ts'
import { requireEnded } from './runs/mayResume.ts'
import { nextAfterFailure, pinnedBranches } from './runs/outdated.ts'
import { afterFailure } from './runs/rollback.ts'
import { keptRun, type Maker, newRun, nextAfter, type Origin, typedRun } from './runs/runFolder.ts'
import { lockAndRun, scopeOf } from './runs/runLocked.ts'
import { movingSteps } from './terminal/consent.ts'
import { exits, Quit } from './terminal/exit.ts'
import type { Io } from './terminal/io.ts'
import type { OnFailure, OutputKind } from './terminal/options.ts'
import { secondsOf } from './terminal/seconds.ts'
import { requireTrustedJob } from './terminal/trusted.ts'

/** What every command takes that shows a plan and runs it. */
export interface RunArgs {
  readonly dryRun: boolean
  readonly output: OutputKind
  readonly parallel: number
  /** Await each step before the next is sent to its host. */
  readonly oneByOne?: boolean
  readonly runsDir: string
  /** How long to wait for hosts that somebody else holds. Default: not at all. */
  readonly lockTimeout?: string
  /** Why it runs although the hosts are frozen. */
  readonly despiteFreeze?: string
  readonly onFailure?: OnFailure
  /** Runs that this one winds up: what they hold is ours. */
  readonly continues?: readonly string[]
}

/** Where all have to answer. */
const GONE = '; what is gone for good: take it out of `hosts`, and name it under absent.nodes'

/** A playbook, what to make of it, and who has to agree. */
export interface PlanRequest {
  readonly playbook: ValidPlaybook
  readonly of: readonly Product[]
  /** What a new plan of the rest would be made by. Absent: `apply`. */
  readonly by?: Maker
  /** SSH keys that the hosts must show. */
  readonly pins?: Pins
  /** Hosts that need not answer. Absent: all must, and nobody can choose otherwise. */
  readonly maySilent?: readonly string[]
  /** Go on without hosts that do not answer where no step needs one of them. */
  readonly withoutIdle?: true
  /** What is said about the plan, put in words that fit the command. */
  readonly worded?: (finding: Finding) => Finding
  /** Say only what the plan comes to. */
  readonly brief?: boolean
  /** What it closes must not stay closed: a person who stops it means that, too. */
  readonly undoStopped?: true
  /** Asked before the plan is shown. True: nothing is shown or run, since the caller has another plan to run first. */
  readonly defer?: (seen: Survey) => boolean
  /** Save the plan there. */
  readonly out?: string
  /** Called once no rule refuses the plan, also where it is only shown. @throws Quit when it is not the one that is wanted */
  readonly compare?: (now: SavedPlan, show: (text: string) => void) => void
  /** @throws Quit unless somebody agrees */
  readonly agree: (report: PlanReport, now: SavedPlan) => Promise<void> | void
}

/** @throws Quit when the flags make no sense, or a pull request of a stranger would change hosts. Asked before anything is read */
export function requireValidArgs({ dryRun, parallel }: RunArgs, io: Io): void {
  if (!Number.isInteger(parallel) || parallel < 1)
    throw new Quit('usage', '--parallel takes a whole number from 1')
  if (!dryRun) requireTrustedJob(io.env)
}

function waits({ lockTimeout }: RunArgs): boolean {
  return lockTimeout !== undefined && secondsOf(lockTimeout, '--lock-timeout') > 0
}

/**
 * How every command goes that changes hosts: read them, make the plan, show it, refuse it, have it agreed to, run it while its hosts are
 * locked.
 * @returns the exit code, and how many steps were to run: 0 where the plan was only shown
 */
export async function planAndRun(
  request: PlanRequest,
  args: RunArgs,
  io: Io,
): Promise<{ readonly code: number; readonly steps: number }> {
  const hosts = await readWanted(request, args, io)
  try {
    if (request.defer?.(hosts.seen) === true) return { code: exits.ok, steps: 0 }
    const { saved, report } = await makePlan(request, hosts, args, io)
    const show = args.output === 'json' && !args.dryRun ? io.err : io.out
    const paint = args.output === 'json' ? io.errPaint : io.outPaint
    show(request.brief === true ? `${planSummary(report, paint)}\n` : planText(report, paint))
    if (request.out !== undefined) saveDocument(request.out, savedBytes(saved), io)
    const mayPass = passOf({ ...args, backup: request.by?.verb === 'backup' })
    await refuse(hosts, args, mayPass)
    request.compare?.(saved, show)
    await requireReadableBackups(request.playbook, hosts, report, args, io)
    if (args.dryRun) return { code: exits.ok, steps: 0 }
    await requireReady(request, hosts, report, args, io)
    await request.agree(report, saved)
    return { code: await run(request, hosts, report, args, io), steps: movingSteps(report) }
  } finally {
    await hosts.sessions.closeAll()
  }
}

/** Asks the hosts. @throws Quit when one that is needed does not answer, or is still at what a run to be wound up began */
async function readWanted(request: PlanRequest, args: RunArgs, io: Io): Promise<HostsRead> {
  const { playbook, maySilent } = request
  const hosts = await readHosts(playbook, request.of, args.dryRun ? 'look' : 'change', io, request.pins)
  try {
    // A recipe that starts members on an emptied storage would hide the loss, as apply would.
    const read =
      request.by?.verb === 'recover' ? await withRestorable(playbook, hosts.seen, hosts, io) : hosts.seen
    const left = request.withoutIdle === true ? leaveOutIdle(read) : leaveOutFailing(read)
    const seen = { ...left, findings: left.findings.map(one => request.worded?.(one) ?? one) }
    const [old] = args.continues ?? []
    if (old !== undefined) await requireEnded(keptRun(resolve(io.cwd, args.runsDir), old), hosts.sessions)
    if (maySilent) requireReachable(seen, [...maySilent, ...silentHosts(seen)], playbook)
    else requireReachable(seen, seen.plan.without?.hosts, undefined, GONE)
    return { ...hosts, seen }
  } catch (error) {
    await hosts.sessions.closeAll()
    throw error
  }
}

/** The plan for what is there, as it is saved and as it is shown. */
async function makePlan(
  { playbook }: PlanRequest,
  { seen, world, sessions, hostKeys }: HostsRead,
  { runsDir }: RunArgs,
  io: Io,
): Promise<{ readonly saved: SavedPlan; readonly report: PlanReport }> {
  const present = await presentFiles(seen, world, sessions)
  const at = new Date(io.clock.now()).toISOString()
  const durations = keptDurations(resolve(io.cwd, runsDir))
  const saved = toSave(playbook, seen, 'live', { present, at, hostKeys, paces: durations })
  return { saved, report: reportOfSaved(saved) }
}

/** @throws Quit when a rule says no. What is seen while somebody else is at work may break any: then that is said */
async function refuse(
  { seen, sessions }: HostsRead,
  { dryRun, continues }: RunArgs,
  mayPass: ReturnType<typeof passOf>,
): Promise<void> {
  try {
    requireAllowed(seen)
  } catch (error) {
    if (!dryRun) await requireUnlocked(scopeOf(seen.plan), sessions, continues, mayPass)
    throw error
  }
}

/** @throws Quit if the plan makes an encrypted backup that the playbook's identity could not read back */
async function requireReadableBackups(
  { topology, folder }: ValidPlaybook,
  { world }: HostsRead,
  { plan, outlooks }: PlanReport,
  { dryRun }: RunArgs,
  io: Io,
): Promise<void> {
  const age = topology.backup?.store.age
  const makesBackup = plan.steps.some(
    ({ kind }, i) => kind === 'backup.verify' && outlooks[i]?.will !== 'hold',
  )
  if (age === undefined || !makesBackup) return
  try {
    const secret = dryRun ? await fetchSecrets([age.identity.secret], { env: io.env, folder }) : world.secret
    await requireWorkingIdentity(age, secret)
  } catch (error) {
    // A dry run does not need the secrets of its steps.
    if (!dryRun || !(error instanceof Quit) || error.exit !== 'unanswered') throw error
    io.err(`the identity ${age.identity.secret} cannot be read here, so it was not tried\n`)
  }
}

/** What would make it pointless to ask anybody. @throws Quit when somebody else has the hosts, or a backup that is leant on is gone */
async function requireReady(
  { playbook, by }: PlanRequest,
  { seen }: HostsRead,
  report: PlanReport,
  args: RunArgs,
  io: Io,
): Promise<void> {
  const mayPass = passOf({ ...args, backup: by?.verb === 'backup' })
  if (io.interactive && movingSteps(report) > 0 && seen.before !== undefined && !waits(args))
    requireUnlockedBefore(scopeOf(seen.plan), seen.before, args.continues, mayPass)
  if (playbook.topology.bundle) await (await import('./bundle/whole.ts')).requireWhole(playbook, report, io)
  const set = leansOn(playbook.topology, seen)
  if (set !== undefined) await (await import('./backups.ts')).requireSetKept(set, playbook, io)
}

/** Runs the plan in a folder of its own. @returns the exit code */
async function run(
  { playbook, of, by, withoutIdle, undoStopped }: PlanRequest,
  { seen, world, sessions, hostKeys }: HostsRead,
  report: PlanReport,
  args: RunArgs,
  io: Io,
): Promise<number> {
  const runsDir = resolve(io.cwd, args.runsDir)
  const origin: Origin = {
    format: 'runbook.run/1',
    playbook: playbook.path,
    named: playbook.file,
    ssh: { ...playbook.topology.ssh, pins: hostKeys },
    ...(playbook.topology.prune && { prune: playbook.topology.prune }),
    ...(playbook.topology.mayFail !== undefined && { mayFail: playbook.topology.mayFail }),
    ...(playbook.set.length > 0 && { set: playbook.set }),
    ...(by && { by }),
    ...(args.continues && { winds: args.continues }),
  }
  // A migration is planned from two playbooks.
  const inputs =
    by?.verb === 'migrate'
      ? undefined
      : { playbook: playbook.digest, branches: pinnedBranches(seen.refs, seen.facts) }
  const at = newRun(runsDir, report.plan, origin, world.clock.now(), inputs)
  const code = await lockAndRun(
    playbook,
    report,
    { ...args, of },
    {
      plan: report.plan,
      at,
      observed: { facts: seen.facts, refs: seen.refs, ...(seen.before && { before: seen.before }) },
      world,
      sessions,
      output: args.output,
      parallel: args.parallel,
      ...(args.oneByOne && { oneByOne: true }),
      next: {
        done: nextAfter(origin),
        resume: `runbook resume ${typedRun(at, io.cwd)}`,
        failed: nextAfterFailure({ at, plan: report.plan, origin }, io.cwd),
      },
      io,
    },
  )
  const isStopped = undoStopped === true && (code === exits.interrupted || code === exits.terminated)
  const undone = await afterFailure(
    isStopped ? exits.failed : code,
    args.onFailure,
    at.id,
    { ...args, runsDir },
    io,
  )
  const ended = isStopped ? code : undone
  const silent = withoutIdle === true ? [] : silentHosts(seen)
  if (ended !== exits.ok || silent.length === 0) return ended
  io.err(
    `${silent.join(', ')} did not answer, and nothing was done there: run the same command again later${by === undefined ? `, or for them alone with --only ${quote(onlyThese(silent, playbook.topology))}` : ''}\n`,
  )
  return exits.failed
}
