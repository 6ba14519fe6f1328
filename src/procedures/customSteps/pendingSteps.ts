import type { Facts } from '../../plan/fact.ts'
import { listStepsThatMayRun } from '../../plan/forecast.ts'
import { sortByDependencies } from '../../plan/order.ts'
import type { Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'

/** Lists the steps that may have to run, in dependency order. Omits steps whose hosts are known to need no change. */
export function listPendingSteps(
  all: readonly Step[],
  { name, hosts }: Topology,
  facts: Facts,
): readonly Step[] {
  const steps = sortByDependencies(all)
  const from = { playbook: '', facts: '' }
  return listStepsThatMayRun({ format: 'runbook.plan/1', name, from, hosts, quorums: [], steps }, facts)
}
