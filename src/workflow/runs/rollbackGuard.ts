import { CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import type { Finding } from '../../findings/finding.ts'
import { checkHolds } from '../../plan/check.ts'
import { factKey, type Facts } from '../../plan/fact.ts'
import { MAJORITY_LOSS_CODE } from '../../plan/majority.ts'
import { comesFromPlaybook } from '../../plan/only.ts'
import { getUndoId } from '../../plan/reversible.ts'
import type { Plan } from '../../plan/step.ts'
import { products } from '../../procedures/catalog/products.ts'
import { readLeases } from '../../run/leaseState.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import { guardPlan, readHosts } from '../observe/readHosts.ts'
import type { Observation } from '../observe/observation.ts'
import { tryLoadPlaybookOfRun } from './outdated.ts'
import type { RunConnection } from './reconnect.ts'
import type { RunOrigin, StoredRun } from './runFolder.ts'
import { listStepsLostWithDisk } from './runEvidence.ts'

/**
 * Undoing a step may involve waiting for a cluster member to come back.
 * If that member's host was reinstalled since the run, the wait would never succeed, so this throws before the rollback starts.
 */
export async function requireNoWaitForRebuiltHost(
  { at, plan, origin }: StoredRun,
  rollback: Plan,
  facts: Facts,
  connection: Pick<RunConnection, 'runtime' | 'sessions'>,
): Promise<void> {
  const waiting = rollback.steps.filter(
    ({ run, goal }) => run.some(op => 'await' in op) && !goal.every(check => checkHolds(check, facts)),
  )
  const steps = plan.steps.filter(step => waiting.some(({ id }) => id === getUndoId(step)))
  const { leases } = await readLeases([...new Set(steps.map(({ host }) => host))], connection.sessions)
  const [lost] = await listStepsLostWithDisk(steps, leases, connection)
  if (lost)
    throw new CommandError(
      'refused',
      `run ${at.id} cannot be rolled back: ${lost.host} seems to be reinstalled, and has lost the work of "${lost.title}" (${lost.id})`,
      `nothing was changed\nnext: ${formatCommand({ verb: 'status', file: origin.named })}`,
    )
}

/**
 * Runs the safety checks of `runbook apply` on a rollback. Throws if the rollback would make the cluster lose its quorum.
 * Errors from all other checks are just printed as warnings.
 * @param facts the results of the rollback plan's queries
 */
export async function guardRollback(plan: Plan, facts: Facts, origin: RunOrigin, io: Io): Promise<void> {
  const voterKeys = new Set(plan.quorums.flatMap(({ voters }) => voters.map(({ up }) => factKey(up))))
  const stopsVoter = plan.steps.some(({ during }) => during.some(check => voterKeys.has(factKey(check))))
  // Check the rollback of a migration only if it could cost a quorum.
  // The safety checks handle a single playbook, but a migration's plan is made from two.
  const changesProduct = origin.by?.verb !== 'migrate' && !plan.steps.every(comesFromPlaybook)
  if (!stopsVoter && !changesProduct) return
  // The rollback must work even if the playbook is now missing or invalid.
  const playbook = await tryLoadPlaybookOfRun({ plan, origin }, io)
  if (!playbook && stopsVoter)
    io.err(
      `warning: ${origin.named} is missing or invalid, so runbook cannot tell whether this rollback keeps every quorum\n  = help: the rollback stops a cluster member; if another member may be down, fix the playbook first\n`,
    )
  if (!playbook) return
  const quiet = { ...io, err: () => undefined }
  const findings = await checkRollbackWithApplyGuards(plan, facts, playbook, quiet).catch(
    (error: unknown) => {
      // Ignore a failure of the checks if no quorum is at stake. They could only have produced warnings then.
      if (stopsVoter || !(error instanceof CommandError)) throw error
      return []
    },
  )
  const errors = findings.filter(({ severity }) => severity === 'error')
  const refusal = errors.find(({ code }) => code === MAJORITY_LOSS_CODE)
  if (refusal) throw new CommandError('refused', `${refusal.code}: ${refusal.message}`, refusal.help)
  for (const { code, message, help } of errors) {
    io.err(`warning[${code}] ${sanitizeOutput(message)}\n`)
    if (help !== undefined) io.err(`  = help: ${sanitizeOutput(help)}\n`)
  }
}

async function checkRollbackWithApplyGuards(
  plan: Plan,
  facts: Facts,
  playbook: ValidPlaybook,
  io: Io,
): Promise<readonly Finding[]> {
  await using hosts = await readHosts(playbook, products, 'look', io)
  const { observation } = hosts
  const rollback: Observation = {
    // Use the cluster's current quorums. Those in the stored plan may omit a member that has since died but still has a vote.
    plan: { ...plan, quorums: observation.plan.quorums },
    facts: new Map([...observation.facts, ...facts]),
    refs: [],
    unreachable: observation.unreachable,
    findings: [],
  }
  return (await guardPlan(rollback, playbook, 'apply', hosts, io)).findings
}
