import { listenerSimulator } from '../../os/listener.ts'
import { mirrorSimulator } from '../../products/registry/mirror.ts'
import { acceptanceSimulator } from '../../simulated/acceptance.ts'
import { resticSimulator } from '../../simulated/backup/restic.ts'
import { backupSimulator } from '../../simulated/backup/simulator.ts'
import { balancerSimulator } from '../../simulated/balancer/simulator.ts'
import { customServicesSimulator } from '../../simulated/customServices.ts'
import { simulatePlaybookCommand } from '../../simulated/customSteps.ts'
import { dockerSimulator } from '../../simulated/docker/simulator.ts'
import { dtrSimulator } from '../../simulated/dtr/simulator.ts'
import { drillSimulator } from '../../simulated/faults/simulator.ts'
import { imagesSimulator } from '../../simulated/images.ts'
import { inventorySimulator } from '../../simulated/inventory.ts'
import { logsSimulator } from '../../simulated/logs.ts'
import { osSimulator } from '../../simulated/os.ts'
import { registrySimulator } from '../../simulated/registry/simulator.ts'
import { serviceClusterSimulator } from '../../simulated/serviceCluster.ts'
import { serviceDataSimulator } from '../../simulated/serviceData.ts'
import { shareSimulator } from '../../simulated/share.ts'
import { stacksSimulator } from '../../simulated/stacks.ts'
import { storageSimulator } from '../../simulated/storage.ts'
import { swarmServicesSimulator } from '../../simulated/swarmServices.ts'
import { ucpSimulator } from '../../simulated/ucp/simulator.ts'
import { volumesSimulator } from '../../simulated/volumes.ts'
import type { Simulator } from '../../simulator/simulation.ts'
import { migrationSimulator } from '../migrate/simulator.ts'
import { copySimulator } from '../../simulated/copy.ts'

/**
 * The simulators that answer commands on simulated hosts. A command goes to the first simulator that recognizes it. This list is
 * not loaded when runbook works on real hosts.
 */
export const simulators: readonly Simulator[] = [
  drillSimulator,
  copySimulator,
  listenerSimulator,
  logsSimulator,
  osSimulator,
  dockerSimulator,
  imagesSimulator,
  ucpSimulator,
  swarmServicesSimulator,
  storageSimulator,
  shareSimulator,
  dtrSimulator,
  mirrorSimulator,
  registrySimulator,
  balancerSimulator,
  acceptanceSimulator,
  inventorySimulator,
  stacksSimulator,
  volumesSimulator,
  backupSimulator,
  resticSimulator,
  migrationSimulator,
  customServicesSimulator,
  serviceDataSimulator,
  serviceClusterSimulator,
  simulatePlaybookCommand,
]
