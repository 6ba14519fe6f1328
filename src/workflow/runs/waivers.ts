/** `runbook resume --waive` lets a run get past a failing check. Everything else in the plan stays as it was approved. */
import { CommandError } from '../../adapters/terminal/exit.ts'
import { localUserName } from '../../hosts/login/localUser.ts'
import { checkHolds } from '../../plan/check.ts'
import type { Check, Plan, Step } from '../../plan/step.ts'
import { isUndo } from '../../plan/reversible.ts'
import { isWaivableStep, WAIVABLE_CHECKS, type WaivableCheck } from '../../products/dtr/waivers.ts'
import { getEffects, isRemoval } from '../../products/stepEffects.ts'
import type { Waiver } from '../../run/event.ts'
import type { Run } from '../../run/fold.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import { maskKnownSecrets } from '../../run/redact.ts'
import type { JournaledRun } from './job.ts'
import { replayJournal } from './openCommands.ts'
import type { StoredRun } from './runFolder.ts'

type WaivingRun = Pick<JournaledRun, 'at' | 'plan' | 'past' | 'waiver' | 'runtime' | 'sessions'>

export function parseWaiver(flags: {
  waive?: string
  reason?: string
  replan?: boolean
}): Waiver | undefined {
  const { waive: check, reason = '', replan } = flags
  if (check === undefined && reason === '') return undefined
  if (check === undefined || reason.trim() === '')
    throw new CommandError(
      'usage',
      '--waive and --reason must be given together',
      "--waive CHECK --reason 'what you saw'",
    )
  if (replan)
    throw new CommandError(
      'usage',
      '--waive cannot be combined with --replan, which begins a new run',
      'remove one of them',
    )
  return { check, reason, by: localUserName() }
}

export function listWaivers({ past, waiver }: WaivingRun): readonly Waiver[] {
  const earlier = past?.events.findLast(event => event.kind === 'run-started')?.waivers ?? []
  const isNew = waiver && !earlier.some(({ check }) => check === waiver.check)
  return isNew ? [...earlier, { ...waiver, reason: maskKnownSecrets(waiver.reason) }] : earlier
}

/**
 * Finds an unfinished step that may destroy data.
 * While such a step remains, no check may be waived, because any of the checks might be what makes that step safe.
 */
function findDestructiveStepAhead({ steps }: Plan, run: Run): Step | undefined {
  const isDestructive = (step: Step): boolean => {
    const { restores, givesUp, changes } = getEffects(step)
    const replacesData = restores !== undefined || givesUp !== undefined || changes === 'storage'
    return step.risk === 'irreversible' || isRemoval(step) || isUndo(step) || replacesData
  }
  return steps.find(step => run.steps.get(step.id)?.state !== 'done' && isDestructive(step))
}

/**
 * Returns the plan with the waived checks replaced.
 * Waivers are ignored while a destructive step remains, because their journal may come from an untrusted host.
 */
export function withWaivers(job: WaivingRun): Plan {
  const { at, plan, past } = job
  const waived = WAIVABLE_CHECKS.filter(({ name }) => listWaivers(job).some(({ check }) => check === name))
  if (!past || waived.length === 0 || findDestructiveStepAhead(plan, replayJournal({ at, plan, past })))
    return plan
  const replaceAll = (checks: readonly Check[]) =>
    waived.reduce((list, { replace }) => list.flatMap(check => replace(check) ?? check), checks)
  const withReplacedChecks = (step: Step): Step => ({
    ...step,
    requires: replaceAll(step.requires),
    goal: replaceAll(step.goal),
    run: step.run.map(op => ('await' in op && !op.anyOne ? { ...op, await: replaceAll(op.await) } : op)),
  })
  return { ...plan, steps: plan.steps.map(step => (isWaivableStep(step) ? withReplacedChecks(step) : step)) }
}

/** Queries the hosts to find out which waivers would let a failed step continue. */
async function listHelpfulWaivers(job: WaivingRun, run: Run): Promise<readonly WaivableCheck[]> {
  const helpful: WaivableCheck[] = []
  for (const step of withWaivers(job).steps.filter(isWaivableStep)) {
    const { failure } = run.steps.get(step.id) ?? {}
    if (!failure) continue
    const candidates = WAIVABLE_CHECKS.filter(
      ({ needsCommandsDone, replace }) =>
        !needsCommandsDone || (failure.why === 'goal-not-met' && replace(failure.check)),
    )
    const gates = [step.goal, step.requires, ...step.run.filter(op => 'await' in op).map(op => op.await)]
    const replacements = gates
      .flat()
      .flatMap(check => candidates.flatMap(({ replace }) => replace(check) ?? []))
    const { facts } = await readFactsFromHosts([...gates.flat(), ...replacements], job.runtime, job.sessions)
    const holds = (check: Check): boolean => checkHolds(check, facts)
    for (const gate of gates) {
      const failing = gate.filter(check => !holds(check))
      const needed = failing.map(check => candidates.find(({ replace }) => replace(check)?.every(holds)))
      if (needed.every(waivable => waivable !== undefined)) helpful.push(...needed)
    }
  }
  return helpful
}

export async function requireWaivable({ check }: Waiver, job: WaivingRun & StoredRun): Promise<void> {
  if (listWaivers(job).some(earlier => earlier.check === check)) return
  const run = replayJournal(job)
  const look =
    'nothing was changed. See what is wrong with `runbook status FILE` and `runbook inspect FILE --check`'
  const destructive = findDestructiveStepAhead(job.plan, run)
  if (destructive)
    throw new CommandError(
      'refused',
      `no check can be waived before ${destructive.id}, which may lose data`,
      look,
    )
  const names = (await listHelpfulWaivers(job, run)).map(({ name }) => name)
  if (names.includes(check)) return
  throw new CommandError(
    'refused',
    `'${check}' cannot be waived: it has not stopped this run, or nothing else shows that data and quorums are safe`,
    names[0] === undefined ? look : `this run allows --waive ${names[0]}`,
  )
}

/** Returns a hint about `--waive` to print after a failed run. Returns '' if no waiver would help, or if that is unknown. */
export async function formatWaiverOffer(job: JournaledRun, run: Run): Promise<string> {
  if (findDestructiveStepAhead(job.plan, run)) return ''
  const [waivable] = await listHelpfulWaivers(job, run).catch(() => [])
  if (!waivable) return ''
  const command = `${job.next.resume} --waive ${waivable.name} --reason WHY`
  return `${waivable.seen}.\nIf you have checked that by hand, continue with: ${command}\n`
}
