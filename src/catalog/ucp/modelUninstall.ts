import type { Exit } from '../../plan/fact.ts'
import type { Estate, PendingCommand } from '../../twin/estate.ts'
import { ensureEngineState, findNodeOfHost, findSwarmOfHost } from '../docker/estate.ts'
import { exit } from '../os/model.ts'
import { CERTIFICATE_VOLUME } from './commands.ts'
import { getSimulatedUcp } from './estate.ts'
import { nameConflictMessage, formatLogLine } from './logText.ts'

const TAKES_MS = 60_000

/** Simulates `uninstall-ucp`, which removes UCP from all nodes and keeps the swarm. */
export function simulateUninstall(
  args: readonly string[],
  host: string,
  estate: Estate,
): Exit | PendingCommand {
  const state = ensureEngineState(estate, host)
  if (state.containers['ucp']) return exit(125, '', nameConflictMessage())
  const ucp = getSimulatedUcp(estate)
  const fatal = (message: string): Exit => exit(1, '', `${formatLogLine('fatal', message)}\n`)
  if (!ucp) return fatal('UCP is not installed on this cluster')
  if (findNodeOfHost(estate, host)?.node.role !== 'manager')
    return fatal('this command must be run on a manager')
  if (args[args.indexOf('--id') + 1] !== ucp.swarm)
    return fatal('the instance id does not match the one of this cluster')
  state.containers['ucp'] = {
    image: `${ucp.repository}:${ucp.version}`,
    startsMs: estate.clockMs,
    healthyMs: null,
    exitCode: null,
    labels: {},
  }
  return {
    tookMs: TAKES_MS,
    finish: laterEstate => finishUninstall(laterEstate, host, args.includes('--purge-config')),
  }
}

function finishUninstall(estate: Estate, host: string, purge: boolean): Exit {
  Reflect.deleteProperty(ensureEngineState(estate, host).containers, 'ucp')
  const swarm = findSwarmOfHost(estate, host)?.swarm
  if (swarm) swarm.agents = []
  for (const name of Object.keys(swarm?.configs ?? {}))
    if (purge && swarm && name.startsWith('com.docker.')) Reflect.deleteProperty(swarm.configs, name)
  for (const name of Object.keys(estate.hosts)) {
    if (findSwarmOfHost(estate, name)?.swarm !== swarm) continue
    const { containers, volumes } = ensureEngineState(estate, name)
    for (const resource of Object.keys(containers))
      if (resource.startsWith('ucp-')) Reflect.deleteProperty(containers, resource)
    // The real uninstaller may leave the server certificate volume behind.
    for (const resource of Object.keys(volumes))
      if (resource.startsWith('ucp-') && resource !== CERTIFICATE_VOLUME)
        Reflect.deleteProperty(volumes, resource)
  }
  Reflect.deleteProperty(estate.shared, 'ucp')
  return exit(0, '', `${formatLogLine('info', 'UCP has been removed from this cluster successfully.')}\n`)
}
