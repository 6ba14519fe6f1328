import type { Exit } from '../../plan/fact.ts'
import type { Estate, CommandModel, PendingCommand } from '../../twin/estate.ts'
import { isEngineUp, ensureEngineState, getEngineVersion, peekEngine } from '../docker/estate.ts'
import { commandNotFound } from '../docker/model.ts'
import { exit } from '../os/model.ts'

const NO_DAEMON =
  'Cannot connect to the Docker daemon at unix:///var/run/docker.sock. Is the docker daemon running?\n'

/** Typical time to pull all images of a release over a fast connection. */
const PULL_TAKES_MS = 60_000
const LOAD_TAKES_MS = 30_000

/** Simulates the image scripts. A host has a release's images if it has stored the release's image list. */
export const imagesModel: CommandModel = (line, host, estate) => {
  const [program, flag, , name, image = ''] = line.argv
  if (program !== 'sh' || flag !== '-c' || !name?.startsWith('runbook-images-')) return undefined
  if (name === 'runbook-images-listed') {
    const images = peekEngine(estate, host).images?.[image]
    if (images === undefined) return exit(3)
    if (getEngineVersion(estate, host) === undefined) return commandNotFound('docker')
    return isEngineUp(estate, host)
      ? exit(0, `listed=${images.length}\n${images.map(() => 'there\n').join('')}`)
      : exit(1, `listed=${images.length}\n`, NO_DAEMON)
  }
  if (getEngineVersion(estate, host) === undefined) return commandNotFound('docker')
  if (!isEngineUp(estate, host)) return exit(1, '', NO_DAEMON)
  if (name === 'runbook-images-load') return simulateDockerLoad(estate, host, image, line.argv[5] ?? '')
  if (name !== 'runbook-images-pull') return undefined
  return {
    tookMs: PULL_TAKES_MS,
    finish: laterEstate => {
      addReleaseImages(laterEstate, host, image)
      return exit(0, `pulled ${image}\n`)
    },
  }
}

/** Simulates loading an archive, which is deleted afterwards. */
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

/** Records that a simulated host has all images of a release. */
export function addReleaseImages(estate: Estate, host: string, installerImage: string): void {
  const state = ensureEngineState(estate, host)
  const [repository = '', version = ''] = installerImage.split(/:(?=[^/]*$)/)
  const components = repository.endsWith('/ucp')
    ? ['agent', 'controller', 'etcd']
    : ['api', 'registry', 'rethink']
  state.images = {
    ...state.images,
    [installerImage]: [
      installerImage,
      ...components.map(component => `${repository}-${component}:${version}`),
    ],
  }
}
