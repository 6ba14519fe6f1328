/** The advice that `runbook status` gives when a swarm service has been separated from its volume, and no backup can help. */
import { DATA_LOST } from '../findings/volumes.ts'
import type { Diagnosis } from './diagnosis.ts'
import type { Remedy } from './remedy.ts'

export const findUnappliedEdit = ({ edit }: Diagnosis) => (edit?.is === 'older checkout' ? undefined : edit)
const isStackEdited = (d: Diagnosis): boolean =>
  findUnappliedEdit(d)?.keys.some(key => key.startsWith('stacks.')) === true

const adviseToPinServiceToVolume = ({ strandedVolume }: Diagnosis): string =>
  `move the service back to volume ${strandedVolume?.name ?? ''}: give it the constraint \`node.hostname == ${strandedVolume?.host ?? ''}\`, then run \`runbook apply FILE\``

/** Lists the nodes that were removed from the playbook, although a placement constraint still ties a service to them. */
const listFormerVolumeHosts = ({ volumesLostWithNode = [], silent }: Diagnosis): readonly string[] => [
  ...new Set(volumesLostWithNode.map(({ host }) => host).filter(host => !silent.includes(host))),
]

export const startWithEmptyVolumes: Remedy = {
  when: d => Boolean(d.volumesLostWithNode?.length) && d.data.is === 'intact',
  repair: () => ({ verb: 'recover', recipe: 'volume-node-loss' }),
  say: ({ volumesLostWithNode = [] }) =>
    `recreate ${volumesLostWithNode.map(({ name }) => name).join(', ')} empty on another node, since runbook has no backup of that data`,
  givesUp: true,
  alsoGivesUp: listFormerVolumeHosts,
}

/**
 * The advice for a service that is pinned to a node which was deleted from the playbook.
 * It must rank above the general repairs, which would wait in vain for that service to start.
 */
const startWithoutFormerNode: Remedy = {
  ...startWithEmptyVolumes,
  when: d => startWithEmptyVolumes.when(d) && listFormerVolumeHosts(d).length > 0,
}

export const remediesForPartedVolumes: readonly Remedy[] = [
  startWithoutFormerNode,
  {
    when: d => d.isVolumeLost && d.data.is === 'intact',
    repair: () => ({ verb: 'explain', code: DATA_LOST }),
    say: () => 'find the old disk, since the volume is in no backup, or continue without its data',
  },
  { when: d => d.strandedVolume !== undefined && !isStackEdited(d), say: adviseToPinServiceToVolume },
  // `runbook repair` never moves a service to another node, so the user has to apply the edited stack to fix this.
  {
    when: d => d.strandedVolume !== undefined && isStackEdited(d),
    repair: () => ({ verb: 'plan' }),
    say: d =>
      `${adviseToPinServiceToVolume(d)}. The plan shows whether your edited stack already moves it back`,
  },
]
