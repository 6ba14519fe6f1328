import type { Exit } from '../../plan/fact.ts'
import type { Estate, PendingCommand } from '../../twin/estate.ts'
import { ensureEngineState, findNodeOfHost, findSwarmOfHost } from '../docker/estate.ts'
import { exit } from '../os/model.ts'
import { CERTIFICATE_VOLUME } from './commands.ts'
import { getSimulatedUcp, deleteKeysWhere } from './estate.ts'
import { nameConflictMessage, formatLogLine } from './logText.ts'
import { fatalExit } from './modelBootstrapper.ts'

const TAKES_MS = 60_000

/** Simulates `uninstall-ucp`, which removes UCP from all nodes and keeps the swarm. */
export function simulateUninstall(
  args: readonly string[],
  host: string,
  estate: Estate,
): Exit | PendingCommand {
  const engine = ensureEngineState(estate, host)
  if (engine.containers['ucp']) return exit(125, '', nameConflictMessage())
  const ucp = getSimulatedUcp(estate)
  if (!ucp) return fatalExit('UCP is not installed on this cluster')
  if (findNodeOfHost(estate, host)?.node.role !== 'manager')
    return fatalExit('this command must be run on a manager')
  if (args[args.indexOf('--id') + 1] !== ucp.swarm)
    return fatalExit('the instance id does not match the one of this cluster')
  const image = `${ucp.repository}:${ucp.version}`
  engine.containers['ucp'] = { image, startsMs: estate.clockMs, healthyMs: null, exitCode: null, labels: {} }
  return {
    tookMs: TAKES_MS,
    finish: laterEstate => finishUninstall(laterEstate, host, args.includes('--purge-config')),
  }
}

function finishUninstall(estate: Estate, host: string, purge: boolean): Exit {
  Reflect.deleteProperty(ensureEngineState(estate, host).containers, 'ucp')
  const swarm = findSwarmOfHost(estate, host)?.swarm
  if (swarm) swarm.agents = []
  if (swarm && purge) deleteKeysWhere(swarm.configs, name => name.startsWith('com.docker.'))
  for (const name of Object.keys(estate.hosts)) {
    if (findSwarmOfHost(estate, name)?.swarm !== swarm) continue
    const { containers, volumes } = ensureEngineState(estate, name)
    deleteKeysWhere(containers, container => container.startsWith('ucp-'))
    // UCP's real uninstaller may leave the volume with the server certificate behind.
    deleteKeysWhere(volumes, volume => volume.startsWith('ucp-') && volume !== CERTIFICATE_VOLUME)
  }
  Reflect.deleteProperty(estate.shared, 'ucp')
  return exit(0, '', `${formatLogLine('info', 'UCP has been removed from this cluster successfully.')}\n`)
}
