/**
 * Describes what each kind of step changes or removes. Saved plans store just the kind, so this table also applies to old plans.
 */

import type { BuiltInKindName, KindName } from '../plan/names.gen.ts'

interface StepEffects {
  /** What the step would change on a healthy host or replica. A repair refuses to run such a step. */
  readonly changes?: 'engine version' | 'version' | 'storage' | 'port or name' | 'release' | 'place'
  /** The hosts or services that the step updates to match the playbook. A repair skips the step if they are healthy. */
  readonly reaches?: 'its host' | 'all managers' | 'its stack' | 'its service'
  /**
   * Which restores skip the step: 'always' means every restore. 'partial' means only a restore of one component, such as DTR,
   * into a working cluster.
   */
  readonly waitsInRestore?: 'always' | 'partial'
  /** What the step is meant to remove. 'configuration' is anything that applying a playbook can recreate. */
  readonly removes?: 'node' | 'replica' | 'configuration' | 'data'
  /** Set if the step also deletes any leftovers of a dropped DTR replica from its host. */
  readonly clears?: 'dropped replica'
  /** Set if the step removes lost managers or DTR replicas from the cluster without contacting their hosts. */
  readonly givesUp?: 'manager' | 'dtr'
  /** Set if the step joins its host to the cluster in this role. The host's data from an earlier membership may be deleted. */
  readonly joins?: 'manager' | 'worker' | 'dtr'
  /** The data that the step overwrites with the contents of a backup. */
  readonly restores?: 'cluster' | 'dtr' | 'images' | 'application'
}

function row<Kind extends BuiltInKindName>(
  effects: StepEffects,
  ...kinds: Kind[]
): Record<NoInfer<Kind>, StepEffects> {
  return Object.fromEntries(kinds.map(kind => [kind, effects])) as Record<Kind, StepEffects>
}

/**
 * The kinds of step that must be listed in `EFFECTS`. Drill steps are exempt, because they cause damage on purpose. Custom steps
 * are exempt, because each declares its own effects in `Step.touches`.
 */
type ProductKindName = Exclude<BuiltInKindName, `${'drill' | 'step' | 'steps'}.${string}`>

const EFFECTS: { readonly [kind in KindName]?: StepEffects } = {
  ...row({ removes: 'configuration' }, 'steps.revoke'),
  ...row({ changes: 'engine version' }, 'docker.upgrade'),
  ...row({ changes: 'version', reaches: 'its host' }, 'ucp.upgrade', 'ucp.upgradeWorker', 'dtr.upgrade'),
  ...row({ changes: 'storage' }, 'dtr.migrate', 'registry.move'),
  ...row({ changes: 'port or name', reaches: 'its host', waitsInRestore: 'partial' }, 'dtr.reconfigure'),
  ...row({ changes: 'port or name', removes: 'configuration' }, 'loadBalancer.addressGone'),
  ...row({ changes: 'release', reaches: 'its stack', removes: 'data' }, 'stack.prune', 'stack.remove'),
  ...row({ changes: 'place' }, 'swarm.promote', 'swarm.drain', 'ucp.drain', 'loadBalancer.remove'),
  ...row({ changes: 'place', removes: 'configuration' }, 'registry.remove'),
  ...row({ changes: 'place', removes: 'replica', givesUp: 'dtr' }, 'dtr.remove'),

  ...row({ reaches: 'its host' }, 'ucp.certificates', 'acceptance.trust', 'registry.member'),
  ...row({ reaches: 'its host', waitsInRestore: 'partial' }, 'ucp.sans'),
  ...row({ reaches: 'all managers', waitsInRestore: 'always' }, 'ucp.config'),
  ...row({ reaches: 'all managers', waitsInRestore: 'partial' }, 'ucp.license', 'ucp.recertify'),
  ...row({ reaches: 'all managers', waitsInRestore: 'partial' }, 'swarm.autolock'),
  ...row({ waitsInRestore: 'partial' }, 'dtr.balanceLogins'),
  ...row({ reaches: 'its stack' }, 'stack.deploy', 'stack.pin', 'stack.wait', 'stack.answer'),
  ...row({ reaches: 'its service' }, 'service.add', 'service.remove', 'service.bootstrap', 'service.start'),
  ...row({ reaches: 'its service' }, 'service.answer', 'service.wait', 'service.note', 'service.clear'),
  ...row({ reaches: 'its service' }, 'service.open'),

  ...row({ removes: 'node', givesUp: 'manager' }, 'swarm.strike', 'swarm.forget', 'ucp.strike', 'ucp.forget'),
  ...row({ removes: 'node' }, 'swarm.leave', 'swarm.strikeLeft', 'ucp.leave', 'ucp.strikeLeft', 'ucp.sweep'),
  ...row({ removes: 'node' }, 'docker.leave', 'restore.leave'),
  ...row({ removes: 'replica' }, 'dtr.clear', 'dtr.destroy', 'dtr.sweep'),
  ...row({ removes: 'data' }, 'ucp.uninstall', 'registry.collect', 'migrate.clear'),
  ...row({ clears: 'dropped replica' }, 'docker.start'),
  ...row({ givesUp: 'manager' }, 'docker.refound'),
  ...row({ givesUp: 'dtr' }, 'dtr.repair'),
  ...row({ joins: 'manager' }, 'swarm.joinManager', 'swarm.rejoin', 'ucp.joinManager', 'ucp.rejoin'),
  ...row({ joins: 'worker' }, 'swarm.joinWorker', 'ucp.joinWorker'),
  ...row({ joins: 'dtr' }, 'dtr.join'),
  ...row({ restores: 'cluster' }, 'restore.swarm', 'restore.newSwarm', 'restore.ucp'),
  ...row({ restores: 'dtr' }, 'restore.dtr'),
  ...row({ restores: 'images' }, 'restore.snapshot'),
  ...row({ restores: 'application' }, 'volume.restore', 'service.load', 'restore.path'),

  // The remaining steps only check something, add what is missing, or reapply the configuration that was last applied.
  ...row({}, 'acceptance.pull', 'acceptance.push', 'images.load', 'images.pull', 'images.ready'),
  ...row({}, 'backup.testStore'),
  ...row({}, 'backup.data', 'backup.dtr', 'backup.images', 'backup.inventory', 'backup.papers'),
  ...row({}, 'backup.reset', 'backup.snapshot', 'backup.swarm', 'backup.ucp', 'backup.verify'),
  ...row({}, 'docker.awake', 'docker.install', 'docker.unlock'),
  ...row({}, 'restore.checkShare', 'restore.cutOff', 'restore.finishCopy'),
  ...row({}, 'dtr.awake', 'dtr.close', 'dtr.install', 'dtr.login', 'dtr.open', 'dtr.putBack', 'dtr.refusing'),
  ...row({}, 'dtr.restart', 'dtr.start', 'dtr.storage', 'dtr.whole', 'migrate.arrive', 'migrate.note'),
  ...row({}, 'loadBalancer.add', 'loadBalancer.address', 'loadBalancer.configure', 'loadBalancer.finish'),
  ...row({}, 'loadBalancer.install', 'loadBalancer.try', 'registry.close', 'registry.copy', 'registry.mount'),
  ...row({}, 'registry.install', 'registry.reopen', 'registry.trust', 'restic.install', 'restic.open'),
  ...row({}, 'restore.claim', 'restore.download', 'restore.export', 'restore.images', 'restore.login'),
  ...row({}, 'restore.repository', 'service.discard', 'service.trial', 'storage.client', 'storage.mark'),
  ...row({}, 'storage.leave', 'storage.guard', 'storage.unguard', 'storage.withdraw', 'storage.mount'),
  ...row({}, 'storage.rescue', 'storage.return'),
  ...row({}, 'storage.prove', 'swarm.demote', 'swarm.init', 'swarm.network', 'swarm.node', 'swarm.nodesBack'),
  ...row({}, 'ucp.authStore', 'ucp.demote', 'ucp.etcd', 'ucp.install', 'ucp.nodesBack', 'ucp.scheduling'),
  ...row({}, 'volume.check', 'volume.count', 'volume.discard', 'volume.forget', 'volume.record'),
  ...row({}, 'volume.startEmpty', 'restore.objects'),
  ...row({}, 'volume.start', 'volume.stop', 'volume.trial', 'restore.network', 'registry.forget'),
} satisfies Record<ProductKindName, StepEffects>

export const getEffects = ({ kind }: { readonly kind: KindName }): StepEffects => EFFECTS[kind] ?? {}

export const isRemoval = (step: { readonly kind: KindName }): boolean =>
  getEffects(step).removes !== undefined

/**
 * Returns the ids of the node or the replicas that a step removes. They are parsed from the step's id, such
 * as `dtr.remove@HOST:ID,ID`.
 */
export const listRemovedIds = ({ id }: { readonly id: string }): readonly string[] =>
  id.slice(id.lastIndexOf(':') + 1).split(',')
