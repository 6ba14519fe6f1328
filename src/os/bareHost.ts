import { isVersionAtLeast } from '../plan/version.ts'
import type { Topology } from '../playbook/topology.ts'
import type { Simulation, SimulatedHost } from '../simulator/simulation.ts'
import { listDeclaredUnits } from './declaredUnits.ts'

/** Operating system state of a simulated host, stored in `state.os`. */
export interface OsState {
  hostname: string
  /** The IP address or DNS name by which playbooks know the host. */
  address: string
  /** The IP addresses of the host's network interfaces. By default they are derived from `address`. */
  ip?: string
  privateIp?: string
  /** IP addresses and DNS names that this host has taken over from other machines. */
  aliases?: string[]
  distribution: string
  release: string
  cpus: number
  memoryMb: number
  freeDiskMb: number
  /** Milliseconds by which this host's clock is ahead of the simulation's clock. */
  skewMs: number
  curl: boolean
  root: boolean
  packages: { [name: string]: string }
  /** systemd units by name. `written` is set if the unit file was written by a playbook step rather than installed by a package. */
  services: { [name: string]: { active: boolean; enabled: boolean; fixed?: string; written?: true } }
  /** Packages available for installation, with their version and systemd unit. */
  archive: { [name: string]: { version: string; unit?: string } }
  /** Packages that the simulated host cannot install. Any other package name is assumed to exist. */
  lacks?: string[]
  /** The version of Docker's client, if it is not the engine's. */
  client?: string
  /** Simulated output of the script that detects package managers. If unset, every package manager is accepted. */
  packaging?: string
  /** Simulated output of the script that lists the host's firewall rules. If unset, the host has no rules. */
  firewallRules?: string
}

/** Overrides for the default simulated host: 4 CPUs, 16 GB of memory, 100 GB free, curl, root access and no Docker Engine. */
export type BareHostOptions = Partial<OsState> & {
  /** Version of a Docker Engine that is already installed and running. */
  readonly engine?: string
  /** The Docker Engine version in the host's package repository. Set if the playbook needs a newer version than the default. */
  readonly offeredEngine?: string
}

export function createBareHost(
  hostname: string,
  address: string,
  options: BareHostOptions = {},
): SimulatedHost {
  const { engine, offeredEngine, ...overrides } = options
  const os: OsState = {
    hostname,
    address,
    distribution: 'ubuntu',
    release: '18.04',
    cpus: 4,
    memoryMb: 16_384,
    freeDiskMb: 102_400,
    skewMs: 0,
    curl: true,
    root: true,
    packages: engine === undefined ? {} : { 'docker-ee': engine },
    services: {
      'unattended-upgrades': { active: true, enabled: true },
      'apt-daily.timer': { active: true, enabled: true },
      'apt-daily-upgrade.timer': { active: true, enabled: true },
      ssh: { active: true, enabled: true },
      ...(engine !== undefined && { docker: { active: true, enabled: true } }),
    },
    archive: {
      'docker-ee': { version: offeredEngine ?? '5:19.03.15~3-0~ubuntu-bionic', unit: 'docker' },
      'docker-ee-cli': { version: '5:19.03.15~3-0~ubuntu-bionic' },
      'docker-ce': { version: offeredEngine ?? '5:19.03.15~3-0~ubuntu-bionic', unit: 'docker' },
      'docker-ce-cli': { version: '5:19.03.15~3-0~ubuntu-bionic' },
      'docker.io': { version: offeredEngine ?? '20.10.24', unit: 'docker' },
      'docker-cli': { version: '26.1.5' },
      'containerd.io': { version: '1.4.13-1' },
      containerd: { version: '1.6.20' },
      haproxy: { version: '1.8.8-1ubuntu0.13', unit: 'haproxy' },
      nginx: { version: '1.14.0-0ubuntu1.11', unit: 'nginx' },
      'nfs-common': { version: '1:1.3.4-2.1ubuntu5.5' },
      curl: { version: '7.58.0-2ubuntu3.24' },
      chrony: { version: '3.2-4ubuntu4.5', unit: 'chrony' },
    },
    ...overrides,
  }
  const state = { os: structuredClone(os) as unknown as SimulatedHost['state'][string] }
  return { up: true, files: {}, jobs: {}, state }
}

/**
 * Creates fresh simulated hosts for a playbook. Docker Engine is preinstalled if the playbook does not install it.
 * @param overridesByHost overrides by host name; '*' applies to all hosts
 */
export function createBareSimulation(
  topology: Topology,
  overridesByHost: { readonly [host: string]: BareHostOptions } = {},
): Simulation {
  const preinstalledEngine = topology.docker.install ? {} : { engine: padVersion(topology.docker.version) }
  const { version } = topology.docker
  const offeredEngine = isVersionAtLeast(version, '21') ? { offeredEngine: padVersion(version) } : {}
  const hosts = Object.values(topology.hosts).map(({ name, address }) => {
    const engine = topology.docker.hosts.includes(name) ? preinstalledEngine : {}
    const overrides = { ...overridesByHost['*'], ...overridesByHost[name] }
    return [name, createBareHost(name, address, { ...engine, ...offeredEngine, ...overrides })] as const
  })
  const simulation = { clockMs: 0, hosts: Object.fromEntries(hosts), shared: {} }
  for (const [host] of hosts)
    for (const { unit, package: name } of listDeclaredUnits(topology, host)) {
      const { archive, services } = getOsState(simulation, host)
      if (name === undefined) services[unit] ??= { active: true, enabled: true }
      else archive[name] ??= { version: '1.0', unit }
    }
  return simulation
}

function padVersion(version: string): string {
  const parts = version.split('.')
  return [...parts, '0', '0'].slice(0, Math.max(3, parts.length)).join('.')
}

export function getOsState(simulation: Simulation, host: string): OsState {
  const os = simulation.hosts[host]?.state['os']
  if (os === undefined)
    throw new Error(`internal error: the simulated host ${host} has no operating system state`)
  return os as unknown as OsState
}
