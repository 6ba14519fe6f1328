import type { KindName } from '../../plan/names.gen.ts'
import { listDeletions } from '../../plan/reversible.ts'
import type { Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { describeDataPart } from '../../products/backupSets/assessment.ts'
import { type PartName, isOfSwarm } from '../../products/backupSets/backupSet.ts'
import { findDownloadedFile } from '../../products/backupSets/snapshot.ts'
import { listTrackedVolumes, nameVolumeData } from '../../products/volumes/declared.ts'
import { isJoinStep } from '../apply/swarm/join.ts'
import { listDataOutsideBackups } from '../catalog/endpoints.ts'
import { LEFT_BEHIND, getDataPathInStore, type RestoreSource, SET_ASIDE } from './steps.ts'
import { DUE_AGAIN } from './releaseOfBackup.ts'
import { nameCreatedObjects } from './undeclared.ts'

const NOTHING_REPLACED = 'no existing data is replaced'

/** The contents of a backup as the summary names them, each with the kinds of steps that restore it. */
const PARTS: readonly {
  readonly part: PartName
  readonly data: string
  readonly kinds: readonly KindName[]
}[] = [
  { part: 'swarm', data: 'the swarm with its services, configs and secrets', kinds: ['restore.swarm'] },
  { part: 'ucp', data: "UCP's users and settings", kinds: ['restore.ucp'] },
  { part: 'dtr', data: "DTR's repositories and tags", kinds: ['restore.dtr'] },
  { part: 'images', data: 'the images', kinds: ['restore.images', 'restore.snapshot'] },
]

/**
 * Returns the summary lines that tell the user which data a restore will bring back, replace or leave out.
 * `isBrief` omits the lines about data that stays unchanged.
 */
export function summarizeRestore(
  topology: Topology,
  source: RestoreSource,
  pending: readonly Step[],
  isBrief = false,
): readonly string[] {
  const { set: backupSet, only } = source
  const piece = only?.repository ?? only?.path
  if (piece !== undefined) return [`comes back: only ${piece}`, NOTHING_REPLACED]
  const contents = listContents(source, pending)
  const restored = contents.filter(({ isRestored }) => isRestored).map(({ name }) => name)
  const untouched = contents.filter(({ isRestored }) => !isRestored).map(({ name }) => name)
  // Leave two kinds of steps out of the list of deleted data. A join wipes only a worker that is unknown to the backup, which the
  // plan already shows. `dtr.remove` deletes nothing on the host where it runs.
  const deleted = pending
    .filter(step => !isJoinStep(step) && step.kind !== 'dtr.remove')
    .flatMap(step => listDeletions(step).map(data => ({ data, host: step.host })))
  const deletions = [...Map.groupBy(deleted, ({ data }) => data)].map(
    ([data, group]) => `${data} (${group.map(({ host }) => host).join(', ')})`,
  )
  const notes = pending.flatMap(step => step.notes ?? [])
  const replaced = [...deletions, ...notes.filter(note => note.includes(SET_ASIDE))]
  const missing = [...listDataOutsideBackups(topology, backupSet)]
  if (backupSet.images?.kind === 'elsewhere') missing.unshift(`the images (${backupSet.images.where})`)
  const lines = [
    `comes back: ${restored.join('; ') || 'nothing'}`,
    ...(replaced.length > 0 ? [`replaced: ${replaced.join('; ')}`] : []),
    ...(replaced.length === 0 && !isBrief ? [NOTHING_REPLACED] : []),
    ...notes.filter(note => note.startsWith(LEFT_BEHIND)),
    ...new Set(notes.filter(note => note.startsWith(DUE_AGAIN))),
  ]
  if (untouched.length > 0 && !isBrief) lines.push(`unchanged: ${untouched.join('; ')}`)
  if (missing.length > 0 && !only) lines.push(`not in the backup: ${missing.join('; ')}`)
  return lines
}

/**
 * Returns the names of the registry and volumes that this restore can bring back.
 * They must be in both the backup and the playbook.
 */
export function listRestorableData(
  topology: Topology,
  { set: backupSet, data = [], only }: RestoreSource,
): readonly string[] {
  const registries = (['dtr', 'registry'] as const).filter(name => !only && topology[name] && backupSet[name])
  const volumes = listTrackedVolumes(topology).filter(({ name }) => !only || only.volumes.includes(name))
  return [
    ...registries.map(name => (name === 'dtr' ? 'DTR' : 'the registry')),
    ...volumes.map(nameVolumeData).filter(name => data.some(part => part.name === name)),
  ]
}

function describeNewSwarm(source: RestoreSource, pending: readonly Step[]): string {
  const objects = nameCreatedObjects(pending, source.set)
  const madeByHand = objects === undefined ? '' : `, with the manually created objects (${objects})`
  return `the swarm, re-created from the playbook${madeByHand}`
}

/** Lists the contents of the backup (such as the swarm, the images or a volume), and whether this plan restores each item. */
function listContents(source: RestoreSource, pending: readonly Step[]) {
  const { set: backupSet, data = [] } = source
  const hasSnapshot = backupSet.images?.kind === 'snapshot'
  const partsInBackup = PARTS.filter(
    ({ part }) =>
      backupSet.parts.includes(part) ||
      (part === 'swarm' && isOfSwarm(backupSet)) ||
      (part === 'images' && hasSnapshot),
  )
  const clusterContents = partsInBackup.map(({ part, data: name, kinds }) => {
    if (part === 'swarm' && pending.some(({ kind }) => kind === 'restore.newSwarm'))
      return { name: describeNewSwarm(source, pending), isRestored: true }
    if (part === 'swarm' && pending.some(({ kind }) => kind === 'restore.objects'))
      return { name: 'manually created objects that the swarm is still missing', isRestored: true }
    const isRestored = pending.some(step => kinds.includes(step.kind))
    const laterSet = isRestored && part === 'swarm' && backupSet.swarm.laterSet
    return { name: laterSet ? `${name}, from the later backup ${laterSet}` : name, isRestored }
  })
  const fetched = pending.flatMap(step => step.run).map(findDownloadedFile)
  const dataContents = data.map(part => {
    const isRestored = fetched.includes(getDataPathInStore(source, part))
    return { name: isRestored ? describeDataPart(part) : part.name, isRestored }
  })
  return [...clusterContents, ...dataContents]
}
