import { explainMissingServiceData } from '../../diagnosis/customServices.ts'
import { listBackedUpServices } from '../../products/customServices/data.ts'
import { customServices } from '../catalog/customServices.ts'
import { defineRecoveryRecipe } from './defineRecipe.ts'
import type { Recipe } from './recipe.ts'
import { refuseRecovery } from './refusals.ts'

export const serviceLoss: Recipe = defineRecoveryRecipe({
  name: 'service-loss',
  title: 'A service of your own has lost its data, which must be restored from a backup',
  when: 'Fewer members than the service needs still have its data.',
  outline: [
    "look for the members' old disks: with them, the data is newer than any backup",
    'stop all members, put the data in place and start them together (`runbook restore`)',
    'a new backup',
  ],
  source: "the service's `data` in the playbook",
  restores: true,
  applies: ({ topology, facts }) =>
    listBackedUpServices(topology).some(service => explainMissingServiceData(service, facts))
      ? []
      : refuseRecovery('service-loss', 'no service is known to have lost its data', ['services']),
  recoveryPerProduct: () => [
    {
      productName: customServices.name,
      listQueries: topology => customServices.listPlanningQueries(topology),
    },
  ],
})
