/** The rows of the table of remedies for a storage that has failed, while the playbook names another. */
import type { Diagnosis } from './diagnosis.ts'
import type { Remedy } from './remedy.ts'
import { listWanted } from './nextMove.ts'

const getLostStorage = ({ data }: Diagnosis) => (data.is === 'lost' ? data.lostStorage : undefined)
/** DTR changes its storage only with all its replicas. */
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
