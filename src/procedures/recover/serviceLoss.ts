import { explainMissingServiceData } from '../../diagnosis/customServices.ts'
import { listBackedUpServices } from '../../products/customServices/data.ts'
import { customServices } from '../catalog/customServices.ts'
import { defineRecoveryRecipe } from './defineRecipe.ts'
import type { Recipe } from './recipe.ts'
import { refuseRecovery } from './refusals.ts'

export const serviceLoss: Recipe = defineRecoveryRecipe({
  name: 'service-loss',
  title: 'A custom service has lost its data, which must be restored from a backup',
  when: "Too few of the service's members still have its data.",
  outline: [
    "look for the members' old disks first: their data is newer than any backup",
    'stop all members, put the data in place and start them together (`runbook restore`)',
    'take a new backup',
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
