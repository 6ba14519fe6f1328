import { sha256Hex } from '../../plan/canonical.ts'
import type { Simulation } from '../../simulator/simulation.ts'
import {
  listContainersOnHost,
  isEngineUp,
  getEngineVersion,
  readEngineState,
  findSwarmOfHost,
  findNodeOfHost,
  type SimulatedSwarm,
  seesLeader,
} from './docker.ts'
import { isEngineTooNewForUcp } from './ucpReleases.ts'

export interface SimulatedUcp {
  /** Id of the simulated swarm in which UCP is installed. */
  swarm: string
  version: string
  /** Name of UCP's installer image, without the version tag. */
  repository: string
  controllerPort: number
  adminUsername: string
  /** Only the password's hash is stored, because tests print the simulated state. */
  adminPasswordSha256: string
  sans: string[]
  podCidr: string
  /** UCP's configuration file, as its API returns it. */
  toml: string
  /** The CA certificate that UCP generated at installation, in PEM format. */
  ca: string
  backedUpMs?: number
  /** Expiry of the web certificate in openssl's format. Defaults to 2031. */
  certificateEnds?: string
  /** Certificate files supplied at installation, by name. Undefined if UCP generated its own certificate. */
  external?: { [name: string]: string }
  /** SHA-256 of the certificate that each manager's controller loaded at its last restart. */
  served?: { [host: string]: string }
  /** CA certificate (PEM) that each manager's controller loaded at its last restart. */
  servedCa?: { [host: string]: string }
  /**
   * After `docker swarm init --force-new-cluster`: whether each of UCP's two databases still lists the lost managers as members.
   */
  stale?: { etcd: boolean; auth: boolean }
}

/** Splits an image name into repository and tag at the last colon, since the registry may have a port. */
export function splitImageTag(image: string): readonly [repository: string, version: string] {
  const index = image.lastIndexOf(':')
  return [image.slice(0, index), image.slice(index + 1)]
}

export function deleteKeysWhere(record: object, shouldDelete: (key: string) => boolean): void {
  for (const key of Object.keys(record).filter(shouldDelete)) Reflect.deleteProperty(record, key)
}

export function getSimulatedUcp(simulation: Simulation): SimulatedUcp | undefined {
  return simulation.shared['ucp'] as unknown as SimulatedUcp | undefined
}

export function isUcpAdmin(ucp: SimulatedUcp, username: string | undefined, password: string): boolean {
  return username === ucp.adminUsername && sha256Hex(password) === ucp.adminPasswordSha256
}

/** Returns the state of the host's UCP controller, or undefined if no controller is running there. */
export function findControllerOnHost(
  simulation: Simulation,
  host: string,
): { readonly ucp: SimulatedUcp; readonly healthy: boolean } | undefined {
  const ucp = getSimulatedUcp(simulation)
  const swarm = findSwarmOfHost(simulation, host)
  // Recovering from a lost quorum creates a new swarm, but the dropped managers may come back and keep running the old swarm. The
  // simulated UCP works in both swarms.
  const isInFormerSwarm = swarm?.id.startsWith(`${ucp?.swarm ?? ''}-as-it-was`) === true
  if (!ucp || !swarm || !(isInFormerSwarm || swarm.id === ucp.swarm) || !isEngineUp(simulation, host))
    return undefined
  const controller = listContainersOnHost(simulation, host)['ucp-controller']
  if (!controller || controller.exitCode !== null) return undefined
  const hasStarted =
    (controller.healthyMs === null || controller.healthyMs <= simulation.clockMs) &&
    readEngineState(simulation, host).halted === undefined
  const responds = hasStarted && !isEngineTooNewForUcp(ucp.version, getEngineVersion(simulation, host))
  const hasHealthyDatabases = isInFormerSwarm || ucp.stale === undefined
  return { ucp, healthy: responds && seesLeader(simulation, swarm.swarm, host) && hasHealthyDatabases }
}

/**
 * Returns the host names (SANs) in a manager's certificate. They come from UCP's installation and from a label on the swarm node.
 */
export function listCertificateNames(simulation: Simulation, host: string): readonly string[] {
  const label = findNodeOfHost(simulation, host)?.node.labels['com.docker.ucp.SANs'] ?? ''
  return [...(getSimulatedUcp(simulation)?.sans ?? []), ...label.split(',').filter(name => name !== '')]
}

export function getServedCa(ucp: SimulatedUcp, host: string): string {
  return ucp.servedCa?.[host] ?? ucp.external?.['ca.pem'] ?? ucp.ca
}

const LICENSE_CONFIG_PREFIX = 'com.docker.license-'

function findNewestLicenseNumber({ configs }: SimulatedSwarm): number {
  const numbers = Object.keys(configs).flatMap(name =>
    name.startsWith(LICENSE_CONFIG_PREFIX) ? [Number(name.slice(LICENSE_CONFIG_PREFIX.length))] : [],
  )
  return Math.max(-1, ...numbers)
}

/** Returns the newest UCP licence. UCP stores licences as numbered swarm configs (see storage.go in Docker's licensing library). */
export function getStoredLicense(swarm: SimulatedSwarm | undefined): string | undefined {
  return swarm?.configs[`${LICENSE_CONFIG_PREFIX}${findNewestLicenseNumber(swarm)}`]
}

/** Stores the licence under the next version number, because swarm configs are immutable. */
export function storeLicense(swarm: SimulatedSwarm, text: string): void {
  swarm.configs[`${LICENSE_CONFIG_PREFIX}${findNewestLicenseNumber(swarm) + 1}`] = text
}

export function readTomlSetting(toml: string, section: string, key: string): string | undefined {
  for (const line of readTomlSection(toml, section)) {
    const [, name, value] = /^\s*([^=\s]+)\s*=\s*(.*?)\s*$/.exec(line) ?? []
    if (name === key) return value
  }
  return undefined
}

export function readTomlSection(toml: string, section: string): readonly string[] {
  const lines: string[] = []
  let inSection = false
  for (const line of toml.split('\n')) {
    if (/^\s*\[/.test(line)) inSection = line.trim() === `[${section}]`
    else if (inSection) lines.push(line)
  }
  return lines
}

export function withTomlSetting(toml: string, section: string, key: string, value: string): string {
  const lines = toml.replace(/\n$/, '').split('\n')
  const sectionStart = lines.findIndex(line => line.trim() === `[${section}]`)
  if (sectionStart < 0) return `${[...lines, `[${section}]`, `  ${key} = ${value}`].join('\n')}\n`
  const nextSectionStart = lines.findIndex((line, i) => i > sectionStart && /^\s*\[/.test(line))
  const sectionEnd = nextSectionStart < 0 ? lines.length : nextSectionStart
  const keyIndex = lines.findIndex(
    (line, i) => i > sectionStart && i < sectionEnd && new RegExp(`^\\s*${key}\\s*=`).test(line),
  )
  if (keyIndex >= 0) lines[keyIndex] = `  ${key} = ${value}`
  else lines.splice(sectionEnd, 0, `  ${key} = ${value}`)
  return `${lines.join('\n')}\n`
}
