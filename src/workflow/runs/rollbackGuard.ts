import { Quit } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import type { Finding } from '../../findings/finding.ts'
import { checkHolds } from '../../plan/check.ts'
import { factKey, type Facts } from '../../plan/fact.ts'
import { getUndoId } from '../../plan/reversible.ts'
import type { Plan } from '../../plan/step.ts'
import { products } from '../../procedures/catalog/products.ts'
import { readLeases } from '../../run/leaseState.ts'
import { loadValidPlaybook } from '../survey/load.ts'
import { getWithoutAndOnlyFlagValues } from '../survey/onlyFlag.ts'
import { addSafetyFindings } from '../survey/quorumGuard.ts'
import { readHosts } from '../survey/readHosts.ts'
import type { RunConnection } from './reconnect.ts'
import type { RunOrigin, StoredRun } from './runFolder.ts'
import { listStepsLostWithDisk } from './runSigns.ts'

/** Refuses a rollback that would wait in vain for a member whose host was reinstalled since the run. */
export async function requireNoWaitForRebuiltHost(
  { at, plan, origin }: StoredRun,
  rollback: Plan,
  facts: Facts,
  connection: Pick<RunConnection, 'world' | 'sessions'>,
): Promise<void> {
  const waiting = rollback.steps.filter(
    ({ run, goal }) => run.some(op => 'await' in op) && !goal.every(check => checkHolds(check, facts)),
  )
  const steps = plan.steps.filter(step => waiting.some(({ id }) => id === getUndoId(step)))
  const { seen: leases } = await readLeases([...new Set(steps.map(({ host }) => host))], connection.sessions)
  const [lost] = await listStepsLostWithDisk(steps, leases, connection)
  if (lost)
    throw new Quit(
      'refused',
      `run ${at.id} cannot be rolled back: ${lost.host} seems to be reinstalled, and has lost the work of "${lost.title}" (${lost.id})`,
      `nothing was changed\nnext: ${formatCommand({ verb: 'status', file: origin.named })}`,
    )
}

/**
 * Refuses a rollback that would cost a quorum. The quorums are counted anew, because the run's own know nothing of a member
 * that has died since and still votes.
 * @param facts the answers to the rollback's own queries
 */
export async function requireQuorumsOutlastRollback(
  plan: Plan,
  facts: Facts,
  origin: RunOrigin,
  io: Io,
): Promise<void> {
  const voterKeys = new Set(plan.quorums.flatMap(({ voters }) => voters.map(({ up }) => factKey(up))))
  if (!plan.steps.some(({ during }) => during.some(check => voterKeys.has(factKey(check))))) return
  const quiet = { ...io, err: () => undefined }
  const { without } = getWithoutAndOnlyFlagValues(plan)
  // A playbook that no longer loads must not keep anybody from undoing its run.
  const playbook = await loadValidPlaybook(origin.playbook, quiet, false, without).catch((error: unknown) => {
    if (!(error instanceof Quit)) throw error
  })
  if (!playbook) {
    io.err(
      `warning: ${origin.named} does not load, so runbook cannot tell whether this rollback keeps every quorum\n  = help: it takes a member down; if another may be down, repair the playbook first\n`,
    )
    return
  }
  const { seen, sessions } = await readHosts(playbook, products, 'look', quiet)
  await sessions.closeAll()
  const rollback = {
    plan: { ...plan, quorums: seen.plan.quorums },
    facts: new Map([...seen.facts, ...facts]),
    findings: [],
    refs: [],
  }
  const findings: readonly Finding[] = addSafetyFindings(rollback, [], playbook.topology, false).findings
  const error = findings.find(({ severity }) => severity === 'error')
  if (error) throw new Quit('refused', `${error.code}: ${error.message}`, error.help)
}
