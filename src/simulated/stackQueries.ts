// Simulates the queries that read the services, networks and images of stacks, and the external objects that stacks refer to.
import type { Simulation } from '../simulator/simulation.ts'
import { getImages, mayHaveHandMadeSetup } from './stackTasks.ts'
import type { SimulatedSwarm } from './state/docker.ts'
import type { SimulatedStack } from './state/stacks.ts'

const IMAGE_IS_ONLY_ON_HOST = 'local'

export function findImageDigest(simulation: Simulation, image: string): string | undefined {
  const digestOrFault = getImages(simulation)[image]
  return digestOrFault?.includes(':') ? digestOrFault : undefined
}

export function simulateAskingRegistryForDigest(simulation: Simulation, image: string): string {
  if (getImages(simulation)[image] === 'missing') return '{"message":"manifest unknown"}'
  const digest = findImageDigest(simulation, image)
  return digest ? JSON.stringify({ Descriptor: { digest } }) : IMAGE_IS_ONLY_ON_HOST
}

export function listNetworks({ stacks = {}, sharedNetworks }: SimulatedSwarm) {
  const groups = [sharedNetworks, ...Object.values(stacks).map(({ networks }) => networks)]
  return groups
    .flatMap(group => Object.entries(group ?? {}))
    .map(([Name, network]) => ({ ...network, Id: Name, Name }))
}

export const formatNetworks = (swarm: SimulatedSwarm): string => JSON.stringify(listNetworks(swarm))

export function formatNodes(swarm: SimulatedSwarm): string {
  const nodes = Object.entries(swarm.nodes).map(([ID, { hostname, role, availability, labels }]) => ({
    ID,
    Spec: { Role: role, Availability: availability, Labels: labels },
    Description: { Hostname: hostname, Platform: { OS: 'linux', Architecture: 'x86_64' } },
  }))
  return JSON.stringify(nodes)
}

export const formatServices = (stacks: readonly SimulatedStack[]): string =>
  JSON.stringify(
    stacks.flatMap(({ services }) => Object.values(services).map(({ spec }) => ({ Spec: spec }))),
  )

/**
 * True if the swarm has an object that a stack declares as `external`. Every secret and config is assumed to exist, unless a test
 * lists it in `shared.absentObjects`.
 */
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

/**
 * True if the network exists. A simulation of an existing cluster also trusts any network that a service uses, because an
 * administrator may have created it by hand.
 */
function hasNetwork(name: string, swarm: SimulatedSwarm, simulation: Simulation): boolean {
  const isSimulated = listNetworks(swarm).some(({ Name }) => Name === name)
  return isSimulated || (mayHaveHandMadeSetup(simulation) && isAnyServiceAttachedToNetwork(name, swarm))
}

function isAnyServiceAttachedToNetwork(name: string, { stacks = {} }: SimulatedSwarm): boolean {
  return formatServices(Object.values(stacks)).includes(`"Target":"${name}"`)
}
