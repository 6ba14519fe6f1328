import { Quit } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import type { Finding } from '../../findings/finding.ts'
import { factKey, type Facts } from '../../plan/fact.ts'
import type { Plan } from '../../plan/step.ts'
import { products } from '../../procedures/catalog/products.ts'
import { loadValidPlaybook } from '../survey/load.ts'
import { getWithoutAndOnlyFlagValues } from '../survey/onlyFlag.ts'
import { addSafetyFindings } from '../survey/quorumGuard.ts'
import { readHosts } from '../survey/readHosts.ts'
import type { RunOrigin } from './runFolder.ts'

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
