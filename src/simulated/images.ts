import { exit } from '../os/exit.ts'
import { parseScriptCall } from '../os/scriptCall.ts'
import type { Exit } from '../plan/exit.ts'
import type { Simulation, Simulator, PendingCommand } from '../simulator/simulation.ts'
import { daemonUnreachable, commandNotFound, rejectUnlessEngineIsUp } from './docker/errors.ts'
import { isEngineUp, ensureEngineState, getEngineVersion, readEngineState } from './state/docker.ts'

/** Typical time to pull all images of a release over a fast connection. */
const PULL_TAKES_MS = 60_000
const LOAD_TAKES_MS = 30_000

export const imagesSimulator: Simulator = (line, host, simulation) => {
  const { name: scriptName, args: [image = '', archive = ''] = [] } = parseScriptCall(line) ?? {}
  if (!scriptName?.startsWith('runbook-images-')) return undefined
  if (scriptName === 'runbook-images-listed') {
    const images = readEngineState(simulation, host).images?.[image]
    if (images === undefined) return exit(3)
    if (getEngineVersion(simulation, host) === undefined) return commandNotFound('docker')
    return isEngineUp(simulation, host)
      ? exit(0, `listed=${images.length}\n${images.map(() => 'there\n').join('')}`)
      : daemonUnreachable(`listed=${images.length}\n`)
  }
  const engineError = rejectUnlessEngineIsUp(simulation, host)
  if (engineError) return engineError
  if (scriptName === 'runbook-images-load') return simulateDockerLoad(simulation, host, image, archive)
  if (scriptName !== 'runbook-images-pull') return undefined
  return {
    tookMs: PULL_TAKES_MS,
    finish: laterSimulation => {
      addReleaseImages(laterSimulation, host, image)
      return exit(0, `pulled ${image}\n`)
    },
  }
}

function simulateDockerLoad(
  simulation: Simulation,
  host: string,
  image: string,
  archive: string,
): Exit | PendingCommand {
  if (!simulation.hosts[host]?.files[archive])
    return exit(1, '', `sh: 1: cannot open ${archive}: No such file or directory\n`)
  return {
    tookMs: LOAD_TAKES_MS,
    finish: laterSimulation => {
      Reflect.deleteProperty(laterSimulation.hosts[host]?.files ?? {}, archive)
      addReleaseImages(laterSimulation, host, image)
      return exit(0, `Loaded image: ${image}\n`)
    },
  }
}

export function addReleaseImages(simulation: Simulation, host: string, installerImage: string): void {
  const state = ensureEngineState(simulation, host)
  const [repository = '', version = ''] = installerImage.split(/:(?=[^/]*$)/)
  const components = repository.endsWith('/ucp')
    ? ['agent', 'controller', 'etcd']
    : ['api', 'registry', 'rethink']
  const componentImages = components.map(component => `${repository}-${component}:${version}`)
  state.images = { ...state.images, [installerImage]: [installerImage, ...componentImages] }
}
