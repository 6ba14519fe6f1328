/** The table that maps a diagnosis to what the operator should do. */
import type { Repair } from '../compile/repair.ts'
import { NOT_ONE_CLUSTER } from '../findings/customServices.ts'
import { ANONYMOUS_DATA } from '../findings/volumes.ts'
import { badBackupRemedies, bringDataBack, warnAgainstApply } from './backupRemedies.ts'
import type { Diagnosis } from './diagnosis.ts'
import { describeWayToQuorum } from './customServices.ts'
import { listWanted } from './nextMove.ts'
import type { RecipeName } from './recipeName.ts'
import type { Remedy } from './remedy.ts'
import {
  formatUnlistedMembers,
  keepWorkingMembers,
  offerReplacement,
  replaceMachine,
  replaceUnlisted,
  stopReturned,
  takeInSuccessors,
  examineRefusingMachines,
  nameLostMembers,
} from './machineRemedies.ts'
import { findUnappliedEdit, remediesForPartedVolumes, startWithEmptyVolumes } from './volumeRemedies.ts'
import { activateAfterMaintenance, describeStart, startCluster } from './startRemedies.ts'
import { examineFailingMembers, listRemediesForLostStorage, remediesForLostShare } from './storageRemedies.ts'
import * as forClients from './clientRemedies.ts'
import {
  listProductStates,
  isMissing,
  lacksQuorum,
  onMove,
  isVolumeUnseen,
  listHostsToBringBack,
  listHostsDroppedOnlyByDtr,
  isVolumeGivenUp,
  getLostPart,
  mustRebuildSwarm,
  isDtrCutOff,
  hasSilentVoter,
  maySilentHostHaveCluster,
  isInstalled,
  canPoolBeMended,
  mustJoinBesideDroppedReplica,
  describeRegistry,
  needsPerson,
  isAllHealthy,
  isDtrGone,
} from './conditions.ts'

export type { Remedy, Repair }

const apply = (): Repair => ({ verb: 'apply' })
const converge = (): Repair => ({ verb: 'converge' })
const recover = (recipe: RecipeName) => (): Repair => ({ verb: 'recover', recipe })
const recoverSwarm =
  (loss: 'locked' | 'quorum-loss' | 'manager-loss') =>
  ({ section }: Diagnosis): Repair => ({ verb: 'recover', recipe: `${section}-${loss}` })

const isRepairable = (d: Diagnosis): boolean => d.hasDrift && d.data.is === 'intact'
const lacksProduct = (d: Diagnosis): boolean => listProductStates(d).some(isMissing)
const GETS_EDITED_STEPS =
  'A rebuilt host gets the current version of your custom steps, which the other hosts do not match'
const INSTALLS_ANEW =
  'That creates a new, empty installation. If these hosts had data, restore a backup instead'

/**
 * Builds the advice to repair just one kind of host, such as the load balancers.
 * This helps when a repair of the whole cluster is refused, or would get stuck waiting for an unreachable host.
 */
const convergeGroup = (recipe: RecipeName, member: string, when: Remedy['when']): Remedy => ({
  when,
  repair: recover(recipe),
  say: () => `set the ${member} up again`,
})

const replaceManager: Remedy = {
  when: d => onMove('managers', 'start', 'remove', 'wait')(d) && d.swarm !== 'absent',
  repair: recoverSwarm('manager-loss'),
  say(d) {
    const lost = nameLostMembers(d, 'managers')
    return lost === '' ? 'start the manager, or set it up again' : `remove ${lost} from the swarm`
  },
  aside: offerReplacement,
  givesUp: true,
}

export const awaitHosts: Remedy = {
  when: d => listHostsToBringBack(d).length > 0 && !d.isStorageAway,
  say(d) {
    const hosts = listHostsToBringBack(d)
    return `bring ${hosts.join(', ')} back (power, network). ${hosts.length === 1 ? 'It rejoins by itself' : 'They rejoin by themselves'}`
  },
}

/**
 * Tells the user to bring back an unreachable host, because a restore cannot be planned without that host.
 * This is shown in place of the normal advice to restore.
 */
export const awaitHostsForRestore = (backupName: string): Remedy => ({
  when: d => d.silent.length > 0 && d.loginHelp === undefined,
  say: d =>
    `bring ${d.silent.join(', ')} back (power, network), or put a new machine at the same address, or remove the lost hosts from the playbook: the restore of backup ${backupName} needs ${d.silent.length === 1 ? 'that host' : 'those hosts'}`,
})

const repairStorage: Pick<Remedy, 'say' | 'isLast'> = {
  say: () =>
    'repair the storage (server, export, network, free space), and do not remove any host. DTR replicas and registries recover by themselves; if they do not, this command restarts them',
  isLast: 'ifShownToUser',
}

/**
 * Returns a reminder about the unreachable hosts, to append to other advice.
 * We need it because `runbook status` shows only the most urgent manual task.
 */
function mentionHostsToBringBack(d: Diagnosis): string {
  const hosts = listHostsToBringBack(d)
  return hosts.length > 0 ? `. Also bring ${hosts.join(', ')} back (power, network)` : ''
}

/** The advice for a storage outage. It is shown first, because the repairs that come after it need working storage. */
const waitForStorageRepair: Remedy = {
  when: d => d.isStorageAway,
  say: d =>
    `repair the storage (server, export, network), and do not remove any host. If it is gone for good, name new storage in the playbook${mentionHostsToBringBack(d)}`,
  isLast: 'ifShownToUser',
}

export const mustPullFirst = (d: Diagnosis): boolean =>
  d.edit?.is === 'older checkout' && d.isEditEntangled === true

/** All the advice that `runbook status` can give, most urgent first. The order is defined only here. */
const remedies: readonly Remedy[] = [
  { when: d => d.loginHelp !== undefined, say: d => d.loginHelp ?? '' },
  {
    when: d => d.areAllSilent,
    say: () => 'check the network between this machine and the hosts, and that they are powered on',
    isLast: 'always',
  },
  {
    when: mustPullFirst,
    say: d =>
      `run \`git pull\`, since a repair from this checkout would undo a later change${mentionHostsToBringBack(d)}`,
    isLast: 'always',
  },
  stopReturned,
  forClients.renewCertificate('ended'),
  awaitHosts,
  {
    when: d => listHostsDroppedOnlyByDtr(d).length > 0,
    say: d =>
      `bring ${listHostsDroppedOnlyByDtr(d).join(', ')} back with Docker stopped, or put a new machine there. DTR has removed that host's replica. Then \`runbook repair FILE\` adds a new replica`,
  },
  { ...replaceUnlisted, when: d => d.unlisted.length > 0 && !isVolumeGivenUp(d) },

  // Find the backups first, because we cannot tell yet whether data was lost. Reinstalling could cover up a loss.
  { ...bringDataBack, when: d => d.data.is === 'unknown' },
  {
    ...startCluster,
    when: d => getLostPart(d) === 'cluster' && d.enginesToStart.length > 0 && d.swarm === 'absent',
    repair: recover('power-cut'),
    isLast: 'ifShownToUser',
  },
  { ...bringDataBack, when: d => getLostPart(d) === 'cluster' || getLostPart(d) === 'openRegistry' },
  forClients.clearFullDisks,
  takeInSuccessors,
  { ...startCluster, when: d => keepWorkingMembers.when(d), repair: recover('power-cut') },
  keepWorkingMembers,
  ...remediesForLostShare,
  // Start a stopped cluster first, because other failures can be diagnosed only once it runs.
  // A full repair can start it too, but only if all hosts are reachable and no volume is lost.
  {
    ...startCluster,
    when: d => startCluster.when(d) && d.silent.length === 0 && !d.isVolumeLost && !d.mayVolumeBeLost,
    repair: converge,
  },
  { ...startCluster, repair: recover('power-cut'), isLast: 'always' },

  // Repair the swarm before DTR, because DTR needs a working UCP, and its hosts must be swarm nodes.
  {
    when: d => d.groups.managers.members.some(({ state }) => state === 'locked'),
    repair: recoverSwarm('locked'),
    say: () => 'unlock the managers',
  },
  {
    when: d => d.nodesInError.length > 0,
    say: d => `read \`journalctl -u docker\` on ${d.nodesInError.join(', ')}, and do not remove any node`,
  },
  { when: d => d.areNodesReconnecting, say: () => 'wait half a minute, and check again' },
  // Finish repairing UCP first. All the repairs below need UCP, and would time out waiting for it.
  {
    when: d => d.isUcpUnrepaired,
    repair: recoverSwarm('quorum-loss'),
    say: () => "finish rebuilding UCP's databases on the surviving manager",
    isLast: 'always',
  },
  {
    when: mustRebuildSwarm,
    repair: recoverSwarm('quorum-loss'),
    say: () => 'rebuild the swarm from a surviving manager',
    givesUp: true,
    alsoGivesUp: d => d.replaced.managers,
  },
  {
    when: d => onMove('managers', 'rejoin')(d) || onMove('workers', 'rejoin')(d),
    repair: recover('site-rejoin'),
    say: () => 'reset the hosts that came back, and rejoin them',
  },
  {
    when: d => d.ucpStarts.length > 0 && !lacksQuorum(d, 'managers'),
    say: d => `start UCP's containers. ${d.ucpStarts.join('; ')}`,
  },
  { ...bringDataBack, when: isDtrGone },

  // Repair the load balancers even during a storage outage. UCP works without the storage, but its clients need a load balancer.
  {
    when: d =>
      d.isStorageAway &&
      d.section === 'ucp' &&
      d.swarm === 'healthy' &&
      onMove('balancers', 'join')(d) &&
      listWanted(d.groups.balancers, 'up', 'faulty').length === 0,
    repair: recover('lb-loss'),
    say: () => 'set up the load balancer, so that clients can reach UCP',
    canRunMeanwhile: true,
  },

  // `runbook apply` cannot fix the following storage failures. It would just wait for the storage to come back.
  waitForStorageRepair,
  ...listRemediesForLostStorage(bringDataBack),
  { ...repairStorage, when: d => d.isDtrStorageFailing, repair: recover('storage-loss') },
  {
    ...repairStorage,
    when: d => d.groups.registry.isBlocked === true,
    repair: recover('registry-storage-loss'),
  },
  {
    when: d => d.isStorageFull,
    say: () =>
      "free space in the registry's storage: enlarge it, or delete images and run `runbook collect FILE`",
  },
  // Bring a load balancer back first, because clients cannot reach DTR without one.
  // The exception is a dead manager or replica: removing it needs a DTR login, so the next entry repairs the login first.
  { ...replaceMachine, when: d => isDtrCutOff(d) && !hasSilentVoter(d), isLast: 'always' },
  {
    when: d => d.dtr === 'no-login',
    repair: recover('dtr-login-loss'),
    say: () => 'point DTR to a UCP address that works',
  },
  {
    when: d => onMove('replicas', 'rebuild')(d) && d.swarm !== 'absent',
    repair: recover('dtr-majority-loss'),
    say: () => 'rebuild DTR from the replica with the newest data',
    givesUp: true,
    alsoGivesUp: d => d.replaced.replicas,
  },

  // Restore a lost volume before applying the playbook, because `runbook apply` would start the service without its data.
  {
    ...bringDataBack,
    when: d => getLostPart(d) === 'volume' && (!isVolumeUnseen(d) || isVolumeGivenUp(d)),
    isLast: 'ifShownToUser',
  },
  { ...replaceUnlisted, when: d => d.unlisted.length > 0 && isVolumeGivenUp(d) },
  // Some member of the service still has data, which a restore would overwrite. So explain the options and let the user decide.
  {
    when: d => getLostPart(d) === 'service' && d.data.is === 'lost' && d.data.survivors !== undefined,
    repair: () => ({ verb: 'explain', code: 'RB1427' }),
    say: bringDataBack.say,
    aside: warnAgainstApply,
  },
  { ...bringDataBack, when: d => getLostPart(d) === 'service' },
  {
    when: d => d.splitAdvice !== undefined,
    repair: () => ({ verb: 'explain', code: NOT_ONE_CLUSTER }),
    say: d => d.splitAdvice ?? '',
    isLast: 'always',
  },
  ...remediesForPartedVolumes,

  forClients.offerBackupOfDatabase,
  forClients.migrateRestoredData,
  forClients.installRenewedCertificate,
  {
    when: d => isRepairable(d) && (!lacksProduct(d) || d.edit !== undefined || d.mayStepsBeEdited === true),
    repair: converge,
    say: d =>
      [
        `${d.mustRemoveMember ? 'remove the failed members from the cluster' : describeStart(d)}, and set up anything missing`,
        lacksProduct(d) && INSTALLS_ANEW,
        d.mayStepsBeEdited && GETS_EDITED_STEPS,
      ]
        .filter(Boolean)
        .join('. '),
  },
  {
    when: d => isRepairable(d) && lacksProduct(d) && !maySilentHostHaveCluster(d),
    repair: apply,
    say: () => `apply the playbook. ${INSTALLS_ANEW}`,
  },
  forClients.examineFailingStack,
  {
    when: d => d.sickMember !== undefined,
    say: ({ sickMember: { name, host, unit } = { name: '', host: '', unit: '' } }) =>
      `read the log of ${name} on ${host} (\`journalctl -u ${unit}\`), and repair or restart that member`,
  },
  {
    when: d => (d.hasDeadFormerMember || formatUnlistedMembers(d) !== '') && d.data.is === 'intact',
    repair: () => ({ verb: 'apply', prune: true }),
    say: () =>
      'remove the members that the playbook no longer lists. The plan shows everything that --prune removes',
  },
  {
    when: d => formatUnlistedMembers(d) !== '' && findUnappliedEdit(d) !== undefined,
    say: d =>
      `write \`absent: { ${formatUnlistedMembers(d)} }\` into the playbook, so that a repair removes the members that it no longer lists`,
  },
  {
    when: d => d.servicesWithoutQuorum.length > 0,
    say: d => d.servicesWithoutQuorum.map(describeWayToQuorum).join('; '),
    givesUp: true,
  },

  // The following recoveries are for when `runbook apply` cannot run, because a host is unreachable or the playbook is refused.
  {
    when: onMove('replicas', 'rejoin'),
    repair: recover('site-rejoin'),
    say: () => 'delete the replica that DTR no longer lists, and rejoin its host',
  },
  // A backup needs all managers.
  { ...replaceManager, when: d => replaceManager.when(d) && d.backup === 'required' },
  {
    when: onMove('replicas', 'start', 'remove'),
    repair: recover('dtr-replica-loss'),
    say: () => 'start the replica, or replace it',
    givesUp: true,
  },
  {
    when: d =>
      onMove('replicas', 'start', 'remove', 'wait')(d) ||
      onMove('workers', 'start')(d) ||
      mustJoinBesideDroppedReplica(d),
    repair: recover('dtr-node-loss'),
    say(d) {
      const lost = nameLostMembers(d, 'replicas')
      return lost === '' ? "set the replica's host up again" : `remove ${lost} from the cluster`
    },
    aside: offerReplacement,
    givesUp: true,
  },
  replaceManager,
  convergeGroup('lb-loss', 'balancer', d => canPoolBeMended(d, 'balancers') && isInstalled(d)),
  convergeGroup(
    'worker-loss',
    'worker',
    d => onMove('workers', 'start', 'join')(d) && d.data.is === 'intact',
  ),

  { ...bringDataBack, when: isVolumeUnseen, givesUp: true, isLast: 'ifShownToUser' },
  startWithEmptyVolumes,
  { ...bringDataBack, when: d => getLostPart(d) === 'images' && !needsPerson(d) },
  // Restore lost images before setting up a registry host again.
  // The host checks that it can see the test image that another host pushed, and would wait in vain if that image was lost too.
  convergeGroup(
    'registry-member-loss',
    "registry's member",
    d => canPoolBeMended(d, 'registry') && describeRegistry(d.groups.registry) === 'degraded',
  ),
  // It is safe to set the hosts up again. The loss of the images is recorded on the hosts, so it will still be reported.
  {
    when: d => needsPerson(d) && d.hasDrift,
    repair: converge,
    say: () =>
      "check that the right storage is mounted. If it is, set the registry's hosts up again; this restores no images",
  },
  { ...bringDataBack, when: needsPerson },
  {
    when: d => d.doesRestoredDatabaseLackData,
    say: () =>
      'inspect the restored data in its service. If it is missing, correct the mount and restore again. If it is there, make a backup',
  },
  {
    when: d => d.hasHiddenData,
    repair: () => ({ verb: 'explain', code: ANONYMOUS_DATA }),
    say: () => 'move the data from the anonymous volume to a named volume before its service restarts',
  },
  forClients.makeRoom,
  forClients.renewCertificate('ending'),
  { when: d => d.unrestoredAdvice !== undefined, say: d => d.unrestoredAdvice ?? '' },
  {
    when: d => d.backup === 'required' || (d.backup === 'due' && isAllHealthy(d)),
    repair: () => ({ verb: 'backup create' }),
    say: d =>
      d.backup === 'due' ? 'make a backup' : 'make a backup, which is required before the next change',
  },
  ...badBackupRemedies,

  // Some changes need `runbook apply`. For example, a repair must not change a setting on a healthy host.
  {
    when: d => isRepairable(d) && d.silent.length === 0 && !forClients.offerBackupOfDatabase.when(d),
    repair: apply,
    say: () => 'apply the playbook, since the hosts differ from it',
  },
  { ...replaceMachine, when: d => listHostsToBringBack(d).length > 0 },
  {
    when: d => d.dtr === 'unwell',
    say: () =>
      'check the storage, UCP, clocks and network, which all replicas need. Do not remove any replica',
    isHint: true,
  },
  {
    when: d => listProductStates(d).includes('unknown'),
    say: () =>
      "check the hosts' load and network, and run `runbook status FILE` again. Do not repair anything while the state is unknown",
    isHint: true,
  },
  {
    when: d => d.hasStrayReplica,
    say: () => 'remove the leftover replica with `runbook apply FILE --prune`',
    isHint: true,
  },
  examineRefusingMachines,
  examineFailingMembers,
  forClients.letClientIn,
  activateAfterMaintenance,
  { when: d => d.formerCopyAdvice !== undefined, say: d => `note that ${d.formerCopyAdvice}`, isHint: true },
  {
    when: d => d.hasEvenGroup && d.silent.length === 0,
    say: () =>
      'list an odd number of managers and of replicas in the playbook: an even number adds no safety',
    isHint: true,
  },
]

/**
 * Lists the advice that applies to the cluster's state, most urgent first. If an unfinished run still locks the hosts, the user
 * must deal with that run first. That advice comes from `adviseOnRun`, not from here.
 */
export function listRemedies(diagnosis: Diagnosis): readonly Remedy[] {
  const isHostAliveButRefusingLogin = diagnosis.loginHelp !== undefined
  const wouldGiveUpLiveHost = (remedy: Remedy) => remedy.givesUp && isHostAliveButRefusingLogin
  const matching = remedies.filter(remedy => remedy.when(diagnosis) && !wouldGiveUpLiveHost(remedy))
  const finalIndex = matching.findIndex(({ isLast }) => isLast === 'always')
  const advised = finalIndex < 0 ? matching : matching.slice(0, finalIndex + 1)
  if (!diagnosis.isStorageAway) return advised
  const { isLast: _, ...storageFirst } = waitForStorageRepair
  return [storageFirst, ...advised.filter(remedy => remedy.repair?.(diagnosis).verb !== 'restore')]
}
