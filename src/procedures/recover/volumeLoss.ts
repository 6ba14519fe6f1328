import { locateVolumes } from '../../diagnosis/volumes.ts'
import { listVolumeQueries } from '../apply/volumes/converge.ts'
import { reuseApplySteps } from './applySteps.ts'
import { defineRecoveryRecipe } from './defineRecipe.ts'
import type { Recipe } from './recipe.ts'
import { refuseRecovery } from './refusals.ts'

export const volumeLoss: Recipe = defineRecoveryRecipe({
  name: 'volume-loss',
  title: 'A node has lost the volume of a service, which must be restored from a backup',
  when: 'The swarm works, but a volume is gone from its node.',
  outline: [
    "look for the node's old disk first: its data is newer than any backup",
    'stop the service, let the node join again, restore the volume and start the service (`runbook restore`)',
    'take a new backup',
  ],
  source: 'docs.docker.com/engine/storage/volumes',
  restores: true,
  applies: ({ topology, facts }) =>
    locateVolumes(topology, facts).some(({ is }) => is === 'lost')
      ? []
      : refuseRecovery('volume-loss', 'no volume is known to be lost', ['stacks']),
  recoveryPerProduct: lostHosts => [
    ...reuseApplySteps({ docker: [] }, lostHosts),
    { productName: 'volumes', listQueries: listVolumeQueries },
  ],
})
