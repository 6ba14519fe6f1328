import { readGroups } from '../../src/diagnosis/groups.ts'
import type { Facts } from '../../src/plan/fact.ts'
import type { Topology } from '../../src/playbook/topology.ts'
import { listProblems, listStatusRows } from '../../src/procedures/catalog/status.ts'
import { listProductHealth } from '../../src/procedures/status/health.ts'

const readTable = (topology: Topology, facts: Facts) => readGroups({ topology, facts, lost: [] })

/** The rows that `status` prints for these facts, or only those whose item matches. */
export function rowsOf(topology: Topology, facts: Facts, item = /./) {
  return listStatusRows(topology, facts, readTable(topology, facts)).filter(row => item.test(row.item))
}

export function problemsOf(topology: Topology, facts: Facts) {
  return listProblems(topology, facts, readTable(topology, facts))
}

export function healthOf(product: string, topology: Topology, facts: Facts) {
  const health = listProductHealth(topology, facts, readTable(topology, facts))
  const found = health.find(one => one.product === product)
  if (!found) throw new Error(`status says nothing of ${product}`)
  return found
}
