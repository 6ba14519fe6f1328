import type { Exit } from '../../plan/fact.ts'
import type { Estate, CommandModel, PendingCommand } from '../../twin/estate.ts'
import { isEngineUp, ensureEngineState, getEngineVersion, peekEngine } from '../docker/estate.ts'
import { commandNotFound } from '../docker/model.ts'
import { exit } from '../os/model.ts'
import { daemonUnreachable } from '../docker/modelErrors.ts'

/** Typical time to pull all images of a release over a fast connection. */
const PULL_TAKES_MS = 60_000
const LOAD_TAKES_MS = 30_000

/** Simulates the scripts that pull, load and list the images of UCP and DTR. */
export const imagesModel: CommandModel = (line, host, estate) => {
  const [program, flag, , scriptName, image = '', archive = ''] = line.argv
  if (program !== 'sh' || flag !== '-c' || !scriptName?.startsWith('runbook-images-')) return undefined
  if (scriptName === 'runbook-images-listed') {
    const images = peekEngine(estate, host).images?.[image]
    if (images === undefined) return exit(3)
    if (getEngineVersion(estate, host) === undefined) return commandNotFound('docker')
    return isEngineUp(estate, host)
      ? exit(0, `listed=${images.length}\n${images.map(() => 'there\n').join('')}`)
      : daemonUnreachable(`listed=${images.length}\n`)
  }
  if (getEngineVersion(estate, host) === undefined) return commandNotFound('docker')
  if (!isEngineUp(estate, host)) return daemonUnreachable()
  if (scriptName === 'runbook-images-load') return simulateDockerLoad(estate, host, image, archive)
  if (scriptName !== 'runbook-images-pull') return undefined
  return {
    tookMs: PULL_TAKES_MS,
    finish: laterEstate => {
      addReleaseImages(laterEstate, host, image)
      return exit(0, `pulled ${image}\n`)
    },
  }
}

function simulateDockerLoad(
  estate: Estate,
  host: string,
  image: string,
  archive: string,
): Exit | PendingCommand {
  if (!estate.hosts[host]?.files[archive])
    return exit(1, '', `sh: 1: cannot open ${archive}: No such file or directory\n`)
  return {
    tookMs: LOAD_TAKES_MS,
    finish: laterEstate => {
      Reflect.deleteProperty(laterEstate.hosts[host]?.files ?? {}, archive)
      addReleaseImages(laterEstate, host, image)
      return exit(0, `Loaded image: ${image}\n`)
    },
  }
}

export function addReleaseImages(estate: Estate, host: string, installerImage: string): void {
  const state = ensureEngineState(estate, host)
  const [repository = '', version = ''] = installerImage.split(/:(?=[^/]*$)/)
  const components = repository.endsWith('/ucp')
    ? ['agent', 'controller', 'etcd']
    : ['api', 'registry', 'rethink']
  const componentImages = components.map(component => `${repository}-${component}:${version}`)
  state.images = { ...state.images, [installerImage]: [installerImage, ...componentImages] }
}
