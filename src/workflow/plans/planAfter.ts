import { compilePlan } from '../../compile/compile.ts'
import { listMachines } from '../../diagnosis/machines.ts'
import type { Finding } from '../../findings/finding.ts'
import { updateFactsAsIfChecksPass } from '../../plan/assumeChecks.ts'
import { canonicalJson } from '../../plan/canonical.ts'
import { checkHolds } from '../../plan/check.ts'
import { isPlaybookAction } from '../../plan/effects.ts'
import { factKey } from '../../plan/fact.ts'
import type { SavedPlan } from '../../plan/saved.ts'
import type { Check, Plan } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { withErrorsForWhatIsNew } from '../../procedures/apply/refuseIfNew.ts'
import { postponeBackupDemandToApply } from '../../procedures/backup/backupRequired.ts'
import { products } from '../../procedures/catalog/products.ts'
import { openSessions } from '../../run/runtime.ts'
import { matchMachinesToLeavingNodes, withLeavingMachines } from '../observe/leavingHosts.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import { addPlaybookFindings } from '../observe/playbookFindings.ts'
import { type Observation, observeHosts, compilePlanOffline } from '../observe/observation.ts'
import { addSafetyFindings } from '../observe/quorumGuard.ts'
import { readCurrentFiles } from './currentFiles.ts'
import { mapMovedSecrets, summarizeEdit } from './editSummary.ts'
import { createSimulatedHosts, createSimulatedPlanningEnvironment } from './rehearsal.ts'

/**
 * Applies an earlier playbook to simulated hosts, then plans the current playbook against those hosts.
 * @throws CommandError if the earlier playbook cannot be applied to simulated hosts
 */
export async function planAfter(
  playbook: ValidPlaybook,
  earlier: ValidPlaybook,
): Promise<{
  readonly observation: Observation
  readonly edit: string | undefined
  readonly present: SavedPlan['present']
  readonly earlierFindings: readonly Finding[]
}> {
  const { digest, without } = playbook
  const { simulation, assumed = [] } = await createSimulatedHosts(playbook, earlier)
  const simulated = createSimulatedPlanningEnvironment(playbook, simulation)
  const moved = mapMovedSecrets(earlier, playbook)
  const runtime = {
    ...simulated,
    hosts: { ...earlier.topology.hosts, ...playbook.topology.hosts },
    secret: (reference: string) => simulated.secret(moved.get(reference) ?? reference),
  }
  // If the playbook has renamed a host but kept its address, connect to the simulated host under its old name.
  const dropped = Object.values(earlier.topology.hosts).filter(({ name }) => !playbook.topology.hosts[name])
  const earlierNames = new Map(dropped.map(host => [host.address, host.name]))
  const sessions = openSessions(runtime.hosts, host =>
    runtime.connect({ ...host, name: earlierNames.get(host.address) ?? host.name }),
  )
  const observe = (current: Topology) =>
    observeHosts(current, digest, products, runtime, sessions, { without })
  const first = await observe(playbook.topology)
  const leaving = matchMachinesToLeavingNodes(playbook.topology, first.facts, listMachines(earlier.topology))
  const topology = playbook.topology.only
    ? playbook.topology
    : withLeavingMachines(
        playbook.topology,
        leaving.map(({ machine }) => machine),
      )
  const observed = topology.leaving ? await observe(topology) : first
  const queriedKeys = new Set(observed.refs.map(factKey))
  const corrections = assumed.filter(check => queriedKeys.has(factKey(check)))
  const facts = new Map(observed.facts)
  updateFactsAsIfChecksPass(facts, corrections)
  const before = addPlaybookFindings(compilePlanOffline(earlier.topology, earlier.digest, products), earlier)
  const newChecks = listChecksOfNewIrreversibleSteps(observed.plan, before.plan)
  const unverifiable = newChecks.filter(check => checkHolds(check, facts))
  for (const check of unverifiable) facts.delete(factKey(check))
  const isCorrected = corrections.length + unverifiable.length > 0
  const plan = isCorrected ? compilePlan(topology, digest, products, facts) : observed.plan
  const guarded = addSafetyFindings({ ...observed, facts, plan }, without, topology)
  const findings = guarded.findings.map(finding => postponeBackupDemandToApply(finding, topology, facts))
  const observation = { ...guarded, findings: withErrorsForWhatIsNew(findings, topology, facts) }
  return {
    observation,
    edit: summarizeEdit(earlier, playbook),
    // Show the full diffs. That is safe, because simulated hosts contain only files that the earlier playbook wrote.
    present: (await readCurrentFiles(observation, runtime, sessions))('operator'),
    earlierFindings: before.findings,
  }
}

/**
 * Returns the "already done" checks of the irreversible steps that the user has added since the earlier plan.
 * Do not trust these checks on simulated hosts: with no real data there, a deletion would look already done.
 */
function listChecksOfNewIrreversibleSteps(plan: Plan, earlier: Plan): readonly Check[] {
  const listGoals = ({ steps }: Plan): readonly Check[] =>
    steps.flatMap(step => (isPlaybookAction(step) && step.risk === 'irreversible' ? step.goal : []))
  const earlierGoals = new Set(listGoals(earlier).map(check => canonicalJson(check)))
  return listGoals(plan).filter(check => !earlierGoals.has(canonicalJson(check)))
}
