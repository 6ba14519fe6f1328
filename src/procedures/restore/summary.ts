import type { KindName } from '../../plan/names.gen.ts'
import { listDeletions } from '../../plan/reversible.ts'
import type { Step } from '../../plan/step.ts'
import type { BackupSet, PartName } from '../../products/backupSets/set.ts'

/** The parts of a set that users know, each with the steps that restore it. */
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

/** Says what the pending steps of a restore do to the users' data, in at most four lines. */
export function summarizeRestore({ parts, images }: BackupSet, pending: readonly Step[]): readonly string[] {
  const inSet = PARTS.filter(
    ({ part }) => parts.includes(part) || (part === 'images' && images?.kind === 'snapshot'),
  )
  const restored = inSet.filter(({ kinds }) => pending.some(({ kind }) => kinds.includes(kind)))
  const kept = inSet.filter(part => !restored.includes(part))
  const deletions = pending.flatMap(step => listDeletions(step).map(data => `${data} (${step.host})`))
  return [
    `comes back: ${restored.map(({ data }) => data).join('; ') || 'nothing'}`,
    `is replaced: ${deletions.join('; ') || 'no data that the hosts still have'}`,
    ...(kept.length === 0 ? [] : [`stays as it is: ${kept.map(({ data }) => data).join('; ')}`]),
    ...(images?.kind === 'elsewhere' ? [`is not in the set: the images (${images.where})`] : []),
  ]
}
