/** The rows of remedies.ts about a service that is parted from its volume, which no backup brings back. */
import { DATA_LOST } from '../findings/volumes.ts'
import type { Diagnosis } from './diagnosis.ts'
import type { Remedy } from './remedy.ts'

export const findUnappliedEdit = ({ edit }: Diagnosis) => (edit?.is === 'older checkout' ? undefined : edit)
const isStackEdited = (d: Diagnosis): boolean =>
  findUnappliedEdit(d)?.keys.some(key => key.startsWith('stacks.')) === true

const adviseToPinServiceToVolume = ({ strandedVolume }: Diagnosis): string =>
  `move the service back to volume ${strandedVolume?.name ?? ''}: give it the constraint \`node.hostname == ${strandedVolume?.host ?? ''}\`, then run \`runbook apply FILE\``

/** Lists the nodes that pinned services wait for, and that have left the playbook. */
const listFormerVolumeHosts = ({ volumesLostWithNode = [], silent }: Diagnosis): readonly string[] => [
  ...new Set(volumesLostWithNode.map(({ host }) => host).filter(host => !silent.includes(host))),
]

export const startWithEmptyVolumes: Remedy = {
  when: d => Boolean(d.volumesLostWithNode?.length) && d.data.is === 'intact',
  repair: () => ({ verb: 'recover', recipe: 'volume-node-loss' }),
  say: ({ volumesLostWithNode = [] }) =>
    `start with an empty ${volumesLostWithNode.map(({ name }) => name).join(', ')} on another node, since runbook has no backup of that data`,
  givesUp: true,
  alsoGivesUp: listFormerVolumeHosts,
}

/** No host is left to wait for, so this comes before the repairs that would wait for the service. */
const startWithoutFormerNode: Remedy = {
  ...startWithEmptyVolumes,
  when: d => startWithEmptyVolumes.when(d) && listFormerVolumeHosts(d).length > 0,
}

export const remediesForPartedVolumes: readonly Remedy[] = [
  startWithoutFormerNode,
  {
    when: d => d.isVolumeLost && d.data.is === 'intact',
    repair: () => ({ verb: 'explain', code: DATA_LOST }),
    say: () => 'look for the old disk, since no backup has the volume, or continue without its data',
  },
  { when: d => d.strandedVolume !== undefined && !isStackEdited(d), say: adviseToPinServiceToVolume },
  // No repair moves a service, so the edit is the way back.
  {
    when: d => d.strandedVolume !== undefined && isStackEdited(d),
    repair: () => ({ verb: 'plan' }),
    say: d => `${adviseToPinServiceToVolume(d)}. The plan shows whether the edit of the stack does that`,
  },
]
