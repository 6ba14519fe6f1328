/** The one list of the steps that change a healthy member, and what a repair does about each. */
import type { KindName } from '../../plan/names.gen.ts'

interface MemberChange {
  /** The property of a healthy member that the step changes. A repair refuses a stage in which such a step is due. */
  readonly property?: 'version' | 'storage' | 'port or name' | 'release' | 'place'
  /** The members that the step reaches. Setting up leaves it out on a healthy host, or else everywhere. */
  readonly reaches?: 'its host' | 'all managers'
  /** The restores that leave it out too: all, or those of a part, such as DTR, in a cluster that has survived. */
  readonly waitsInRestore?: 'always' | 'partial'
}

const CHANGES: readonly (readonly [MemberChange, ...KindName[]])[] = [
  [{ property: 'version' }, 'docker.upgrade'],
  [{ property: 'version', reaches: 'its host' }, 'ucp.upgrade', 'ucp.upgradeWorker', 'dtr.upgrade'],
  [{ property: 'storage' }, 'dtr.migrate', 'registry.move'],
  [{ property: 'port or name', reaches: 'its host', waitsInRestore: 'partial' }, 'dtr.reconfigure'],
  [{ property: 'port or name' }, 'loadBalancer.addressGone'],
  [{ property: 'release' }, 'stack.prune', 'stack.remove'],
  [{ property: 'place' }, 'swarm.promote', 'swarm.drain', 'ucp.drain'],
  [{ property: 'place' }, 'dtr.remove', 'registry.remove', 'loadBalancer.remove'],
  [{ reaches: 'its host' }, 'ucp.certificates', 'acceptance.trust', 'registry.member'],
  [{ reaches: 'its host', waitsInRestore: 'partial' }, 'ucp.sans'],
  [{ reaches: 'all managers', waitsInRestore: 'always' }, 'ucp.config'],
  [{ reaches: 'all managers', waitsInRestore: 'partial' }, 'ucp.license', 'ucp.recertify', 'swarm.autolock'],
  [{ waitsInRestore: 'partial' }, 'dtr.balanceLogins'],
]

export const classifyChange = (kind: KindName): MemberChange =>
  CHANGES.find(row => row.includes(kind))?.[0] ?? {}
