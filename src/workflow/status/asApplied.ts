import { products } from '../../procedures/catalog/products.ts'
import { type Baseline, readHostsAsApplied } from '../survey/appliedPlaybook.ts'
import type { ValidPlaybook } from '../survey/load.ts'
import { readHosts } from '../survey/readHosts.ts'
import { type Look, lookAtCluster } from './look.ts'
import { readForStatus } from './readForStatus.ts'

/** Looks at the cluster again, without the playbook's unapplied edits. Returns undefined if no repair would leave them out. */
export async function inspectClusterWithoutUnappliedEdits<T>(
  { playbook: edited, io }: Look,
  baseline: Baseline,
  use: (look: Look) => Promise<T>,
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
  return lookAtCluster(playbook, hosts.seen, hosts, io)
    .then(use)
    .finally(() => hosts.sessions.closeAll())
}
