// What a simulated swarm answers about the services, networks, images and external objects of stacks.
import type { Simulation } from '../simulator/simulation.ts'
import { getImages } from './stackTasks.ts'
import type { SimulatedSwarm } from './state/docker.ts'
import type { SimulatedStack } from './state/stacks.ts'

const IMAGE_IS_ONLY_ON_HOST = 'local'

export function simulateAskingRegistryForDigest(simulation: Simulation, image: string): string {
  const digestOrFault = getImages(simulation)[image] ?? ''
  if (digestOrFault === 'missing') return '{"message":"manifest unknown"}'
  const isDigest = digestOrFault.includes(':')
  return isDigest ? JSON.stringify({ Descriptor: { digest: digestOrFault } }) : IMAGE_IS_ONLY_ON_HOST
}

export function listNetworks({ stacks = {}, sharedNetworks }: SimulatedSwarm) {
  const groups = [sharedNetworks, ...Object.values(stacks).map(({ networks }) => networks)]
  return groups
    .flatMap(group => Object.entries(group ?? {}))
    .map(([Name, network]) => ({ ...network, Id: Name, Name }))
}

export const formatNetworks = (swarm: SimulatedSwarm): string => JSON.stringify(listNetworks(swarm))

export const formatServices = (stacks: readonly SimulatedStack[]): string =>
  JSON.stringify(
    stacks.flatMap(({ services }) => Object.values(services).map(({ spec }) => ({ Spec: spec }))),
  )

/** A simulated swarm has every external secret and config but those in `shared.absentObjects`. */
export function hasExternalObject(
  kindAndName: string,
  swarm: SimulatedSwarm,
  simulation: Simulation,
): boolean {
  const [kind, name = ''] = kindAndName.split(' ')
  if (kind === 'network') return hasNetwork(name, swarm, simulation)
  const missingSecretsAndConfigs = (simulation.shared['absentObjects'] ?? []) as readonly string[]
  return !missingSecretsAndConfigs.includes(kindAndName)
}

/** Hosts that stand for real ones also have the networks that their services use, which may have been created by hand. */
function hasNetwork(name: string, swarm: SimulatedSwarm, { shared }: Simulation): boolean {
  const isSimulated = listNetworks(swarm).some(({ Name }) => Name === name)
  const modelsRealSwarmOnlyInPart = shared['hasUnknownLabels'] === true
  return isSimulated || (modelsRealSwarmOnlyInPart && isAnyServiceAttachedToNetwork(name, swarm))
}

function isAnyServiceAttachedToNetwork(name: string, { stacks = {} }: SimulatedSwarm): boolean {
  const networkAttachmentJson = `"Target":"${name}"`
  return formatServices(Object.values(stacks)).includes(networkAttachmentJson)
}
