/**
 * The advice that `runbook status` gives when the registry's storage has failed and the playbook names a new storage, or when a
 * registry host has lost its mount of the shared storage.
 */
import type { Diagnosis } from './diagnosis.ts'
import type { Remedy } from './remedy.ts'
import { listWanted } from './nextMove.ts'
import { SHARE_MISSING } from '../findings/openRegistry.ts'
import { adviseToMountShare, type ShareFault } from './lostShare.ts'

const getLostStorage = ({ data }: Diagnosis) => (data.is === 'lost' ? data.lostStorage : undefined)
/** DTR needs all its replicas to change its storage. */
const lacksReplica = (d: Diagnosis): boolean =>
  listWanted(d.groups.replicas, 'silent').length > 0 || d.replaced.replicas.length > 0

export function listRemediesForLostStorage(bringDataBack: Omit<Remedy, 'when'>): readonly Remedy[] {
  const say = (d: Diagnosis): string =>
    bringDataBack.repair?.(d).verb === 'restore'
      ? `declare the storage ${getLostStorage(d)} lost, unless it can come back: add the backup's images to the new storage, and switch the registry to it`
      : bringDataBack.say(d)
  return [
    { ...bringDataBack, say, when: d => getLostStorage(d) !== undefined && !lacksReplica(d) },
    {
      ...bringDataBack,
      say,
      when: d => getLostStorage(d) !== undefined && lacksReplica(d),
      givesUp: true,
      alsoGivesUp: d => d.replaced.replicas,
    },
  ]
}

const nameHosts = (faults: readonly ShareFault[]): string => faults.map(({ host }) => host).join(', ')

/**
 * A DTR replica cannot be put back into service while the swarm has no leader.
 * So postpone mount repairs until the swarm is rebuilt.
 */
const listShareFaultsToRepair = ({ shareFaults = [], swarm }: Diagnosis) =>
  swarm === 'lost' ? [] : shareFaults
const listUnmountable = (d: Diagnosis) => listShareFaultsToRepair(d).filter(fault => fault.needsPerson)

function describeShareRepair(d: Diagnosis): string {
  const faults = listShareFaultsToRepair(d)
  const nameWhere = (test: (fault: ShareFault) => boolean): string => nameHosts(faults.filter(test))
  const toWithdraw = nameWhere(fault => fault.servesLocalFolder || fault.needsPerson)
  const toMount = nameWhere(({ is, needsPerson }) => is === 'unmounted' && !needsPerson)
  const toCopy = nameWhere(({ needsPerson }) => !needsPerson)
  const toRestart = nameWhere(({ is, needsPerson }) => is !== 'hidesFiles' && !needsPerson)
  const tasks = [
    toWithdraw && `take ${toWithdraw} out of service`,
    toMount && `mount the shared storage on ${toMount}`,
    toCopy && `copy the files that ${toCopy} wrote locally to the shared storage`,
    toRestart && `put ${toRestart} back into service`,
  ]
  return new Intl.ListFormat('en').format(tasks.filter(task => task !== ''))
}

/**
 * The advice for a registry host that has lost its mount of the shared storage.
 * It must rank above the general repairs, which would restart the registry on that host with the storage still unmounted.
 */
export const remediesForLostShare: readonly Remedy[] = [
  {
    when: d => listShareFaultsToRepair(d).length > 0,
    repair: () => ({ verb: 'recover', recipe: 'share-loss' }),
    say: describeShareRepair,
    aside: d =>
      listUnmountable(d).length > 0
        ? `You then have to ${adviseToMountShare(listUnmountable(d))}`
        : undefined,
    isLast: 'ifShownToUser',
  },
  {
    when: d => listUnmountable(d).length > 0,
    repair: () => ({ verb: 'explain', code: SHARE_MISSING }),
    say: d =>
      `${adviseToMountShare(listUnmountable(d))}. Do not delete the files in that folder. \`runbook repair FILE\` then copies them to the shared storage, and puts the host back into service`,
    isLast: 'ifShownToUser',
  },
]

export const examineFailingMembers: Remedy = {
  when: d => Boolean(d.hostsFailingClients?.length),
  say: ({ hostsFailingClients = [] }) =>
    `read the registry's log on ${hostsFailingClients.join(', ')}, and check that the storage can be read and written from there. Then restart the registry there`,
  isHint: true,
}
