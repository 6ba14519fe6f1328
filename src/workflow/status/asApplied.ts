import { products } from '../../procedures/catalog/products.ts'
import { readHostsAsApplied } from '../survey/appliedPlaybook.ts'
import { readHosts } from '../survey/readHosts.ts'
import { type Look, lookAtCluster } from './look.ts'
import { readForStatus } from './readForStatus.ts'

/** Looks at the cluster again, without the playbook's unapplied edits. Returns undefined if no repair would leave them out. */
export async function lookAsApplied<T>(
  { playbook: written, survey, io }: Look,
  use: (look: Look) => Promise<T>,
): Promise<T | undefined> {
  const { withoutPush } = written.topology
  const applied = await readHostsAsApplied(written, survey, playbook =>
    readForStatus(
      { ...playbook, topology: { ...playbook.topology, ...(withoutPush && { withoutPush }) } },
      one => readHosts(one, products, 'look', io, { isUrgent: true }),
    ),
  )
  if (!applied) return undefined
  const { playbook, hosts } = applied
  return lookAtCluster(playbook, hosts.seen, hosts, io)
    .then(use)
    .finally(() => hosts.sessions.closeAll())
}
