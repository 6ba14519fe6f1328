import { setTimeout as sleep } from 'node:timers/promises'
import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { sshHome } from '../../hosts/login/home.ts'
import { localUserName } from '../../hosts/login/localUser.ts'
import { readSavedPlan, type SavedPlan } from '../../plan/saved.ts'
import { resolveDatabaseUrl } from '../../team/database.ts'
import { type ChangeDetails, TeamClient } from '../../team/requests.ts'
import { describeChangeStage } from '../../team/statusTexts.ts'
import { renderPlanText } from '../../views/text.ts'
import { signPlan } from '../../workflow/approvals/approvals.ts'
import { getPlanReport } from '../../workflow/plans/planFile.ts'
import { describePlanChanges } from '../../workflow/runs/stale.ts'

interface ApproveArgs {
  readonly change: string
  readonly database?: string
  readonly key?: string
  readonly as?: string
  /** Hash (or hash prefix) of the plan that the approver has read. */
  readonly digest?: string
}

const POLL_INTERVAL_MS = 500
/** Time to wait for a worker to register an approval, which normally takes under a second. */
const APPROVAL_WAIT_MS = 10_000

export async function approve(args: ApproveArgs, io: Io): Promise<number> {
  if (args.digest !== undefined && !/^[0-9a-f]{12,64}$/.test(args.digest))
    throw new CommandError(
      'usage',
      `--digest ${args.digest} is not at least 12 digits of a plan's digest`,
      `runbook team show ${args.change} shows it`,
    )
  return TeamClient.use(await resolveDatabaseUrl(args.database, io), async client => {
    const change = await client.find(args.change)
    if (change.stage !== 'to approve' || change.plan === undefined)
      throw new CommandError('usage', `${args.change} awaits no approval: ${describeChangeStage(change)}`)
    const saved = readSavedPlan(change.plan)
    const by = args.as ?? localUserName()
    const shownDigest = await client.findShownPlan(change.id, localUserName())
    await requirePlanSeen({ ...change, shownDigest }, saved, by, args.digest, io)
    const signature = signPlan(saved.digest, args.key ?? `${sshHome(io.env)}/.ssh/id_ed25519`, io)
    const { counts } = await client.find(args.change)
    await client.tell(args.change, { kind: 'approval', by, digest: saved.digest, signature })
    io.out(`${by} approves plan ${saved.digest.slice(0, 12)} of ${args.change}\n`)
    const untilMs = performance.now() + APPROVAL_WAIT_MS
    while (performance.now() < untilMs) {
      await sleep(POLL_INTERVAL_MS)
      const updatedChange = await client.find(args.change)
      if (updatedChange.counts === counts) continue
      io.err(`${describeChangeStage(updatedChange)}\n`)
      return exits.ok
    }
    io.err(
      'your approval is saved, but no runbook worker has processed it yet; start one with `runbook team start`\n',
    )
    return exits.ok
  })
}

/**
 * Prints a change request's current plan, and makes sure that the approver is signing the plan that they read. If the plan has
 * been replaced since, we need a confirmation: at the prompt, by the new digest, or by a view with `runbook team show`.
 */
export async function requirePlanSeen(
  change: Pick<ChangeDetails, 'id' | 'plans' | 'approvals'> & { readonly shownDigest?: string | undefined },
  current: SavedPlan,
  by: string,
  givenDigest: string | undefined,
  io: Io,
): Promise<void> {
  const { id, plans, approvals, shownDigest } = change
  const hint = `To see every command: runbook team show ${id} --commands`
  io.err(renderPlanText(getPlanReport(current), io.errStyle, { hint }))
  if (givenDigest !== undefined && current.digest.startsWith(givenDigest)) return
  const shortDigest = current.digest.slice(0, 12)
  const earlier = plans.map(readSavedPlan).filter(({ digest }) => digest !== current.digest)
  const lastReadDigest = givenDigest ?? approvals.findLast(approval => approval.by === by)?.digest
  const replacedPlan =
    earlier.find(({ digest }) => lastReadDigest !== undefined && digest.startsWith(lastReadDigest)) ??
    earlier[0]
  if (replacedPlan !== undefined)
    io.err(
      `\nThis plan has replaced plan ${replacedPlan.digest.slice(0, 12)}:\n${describePlanChanges(replacedPlan, current, io.errStyle)}`,
    )
  if (givenDigest === undefined && io.interactive) {
    if (/^\s*y(es)?\s*$/i.test(await io.question(`\nSign plan ${shortDigest} as ${by}? [y/N] `))) return
    throw new CommandError('unanswered', 'the plan was not confirmed; nothing was signed')
  }
  if (givenDigest === undefined && (replacedPlan === undefined || shownDigest === current.digest)) return
  throw new CommandError(
    'stale',
    givenDigest === undefined
      ? `${id} has had more than one plan, and neither --digest nor your last \`team show\` refers to the current plan; nothing was signed`
      : `the plan of ${id} is ${shortDigest}, not ${givenDigest}; nothing was signed`,
    `read the plan above, then: runbook team approve ${id} --digest ${shortDigest}`,
  )
}
