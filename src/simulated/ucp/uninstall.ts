import { exit } from '../../os/exit.ts'
import type { Exit } from '../../plan/exit.ts'
import { CERTIFICATE_VOLUME } from '../../products/ucp/commands.ts'
import type { Simulation, PendingCommand } from '../../simulator/simulation.ts'
import {
  ensureEngineState,
  findNodeOfHost,
  findSwarmOfHost,
  createRunningContainer,
} from '../state/docker.ts'
import { getSimulatedUcp, deleteKeysWhere } from '../state/ucp.ts'
import { nameConflictMessage, fatalExit, successExit } from './logText.ts'

const TAKES_MS = 60_000

/** Simulates `uninstall-ucp`, which removes UCP from all nodes and keeps the swarm. */
export function simulateUninstall(
  args: readonly string[],
  host: string,
  simulation: Simulation,
): Exit | PendingCommand {
  const engine = ensureEngineState(simulation, host)
  if (engine.containers['ucp']) return exit(125, '', nameConflictMessage())
  const ucp = getSimulatedUcp(simulation)
  if (!ucp) return fatalExit('UCP is not installed on this cluster')
  if (findNodeOfHost(simulation, host)?.node.role !== 'manager')
    return fatalExit('this command must be run on a manager')
  if (args[args.indexOf('--id') + 1] !== ucp.swarm)
    return fatalExit('the instance id does not match the one of this cluster')
  const image = `${ucp.repository}:${ucp.version}`
  engine.containers['ucp'] = createRunningContainer(simulation, image)
  return {
    tookMs: TAKES_MS,
    finish: laterSimulation =>
      finishSimulatedUcpUninstall(laterSimulation, host, args.includes('--purge-config')),
  }
}

function finishSimulatedUcpUninstall(simulation: Simulation, host: string, purge: boolean): Exit {
  Reflect.deleteProperty(ensureEngineState(simulation, host).containers, 'ucp')
  const swarm = findSwarmOfHost(simulation, host)?.swarm
  if (swarm) swarm.agents = []
  if (swarm && purge) deleteKeysWhere(swarm.configs, name => name.startsWith('com.docker.'))
  for (const name of Object.keys(simulation.hosts)) {
    if (findSwarmOfHost(simulation, name)?.swarm !== swarm) continue
    const { containers, volumes } = ensureEngineState(simulation, name)
    deleteKeysWhere(containers, container => container.startsWith('ucp-'))
    // UCP's real uninstaller may leave the volume with the server certificate behind.
    deleteKeysWhere(volumes, volume => volume.startsWith('ucp-') && volume !== CERTIFICATE_VOLUME)
  }
  Reflect.deleteProperty(simulation.shared, 'ucp')
  return successExit('UCP has been removed from this cluster successfully.')
}
