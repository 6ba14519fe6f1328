import { products } from '../../procedures/catalog/products.ts'
import { type Baseline, readHostsAsApplied } from '../observe/appliedPlaybook.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import { readHosts } from '../observe/readHosts.ts'
import { type StatusContext, observeCluster } from './observeCluster.ts'
import { readForStatus } from './readForStatus.ts'

/** Looks at the cluster again, without the playbook's unapplied edits. Returns undefined if no repair would leave them out. */
export async function inspectClusterWithoutUnappliedEdits<T>(
  { playbook: edited, io }: StatusContext,
  baseline: Baseline,
  use: (context: StatusContext) => Promise<T>,
): Promise<T | undefined> {
  const { withoutPush } = edited.topology
  const readUrgently = (playbook: ValidPlaybook) =>
    readHosts(playbook, products, 'look', io, { isUrgent: true })
  const applied = await readHostsAsApplied(edited, baseline, playbook => {
    const topology = { ...playbook.topology, ...(withoutPush && { withoutPush }) }
    return readForStatus({ ...playbook, topology }, readUrgently)
  })
  if (!applied) return undefined
  const { playbook, hosts } = applied
  return observeCluster(playbook, hosts.observation, hosts, io)
    .then(use)
    .finally(() => hosts.sessions.closeAll())
}
