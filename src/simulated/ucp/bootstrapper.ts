import type { CommandLine } from '../../hosts/commandLine.ts'
import { getOsState } from '../../os/bareHost.ts'
import { exit } from '../../os/exit.ts'
import { sha256Hex } from '../../plan/canonical.ts'
import type { Exit } from '../../plan/exit.ts'
import { CERTIFICATE_VOLUME, LICENSE_PATH } from '../../products/ucp/commands.ts'
import type { Simulation, PendingCommand } from '../../simulator/simulation.ts'
import {
  ensureEngineState,
  getEngineVersion,
  findNodeOfHost,
  readEngineState,
  startSwarm,
  findSwarmOfHost,
  type SimulatedGlobalService,
  createRunningContainer,
} from '../state/docker.ts'
import {
  splitImageTag,
  storeLicense,
  readTomlSetting,
  getSimulatedUcp,
  type SimulatedUcp,
} from '../state/ucp.ts'
import { findUpgradeBlocker } from '../state/ucpReleases.ts'
import { nameConflictMessage, formatInstallLog, fatalExit, successExit } from './logText.ts'

/** A UCP install takes about a minute when the images are already pulled. */
const INSTALL_TAKES_MS = 60_000
const ONE_TIME_INSTALL_FAULT_KEY = 'ucpTrouble'

/** The swarm node label that stops UCP from upgrading a worker until the label is removed. */
export const UPGRADE_HOLD_LABEL = 'com.docker.ucp.upgrade-hold'

type Flags = ReadonlyMap<string, readonly string[]>

export function simulateBootstrapper(
  line: CommandLine,
  commandIndex: number,
  host: string,
  simulation: Simulation,
): Exit | PendingCommand | undefined {
  const args = line.argv.slice(1)
  const image = args[commandIndex - 1] ?? ''
  const command = args[commandIndex]
  const flags = parseFlags(args.slice(commandIndex + 1))
  const password = line.env['UCP_ADMIN_PASSWORD'] ?? ''
  if (command === 'upgrade') return simulateUpgrade(image, flags, password, host, simulation)
  if (command !== 'install') return undefined
  if (!args.includes('/var/run/docker.sock:/var/run/docker.sock')) {
    return fatalExit('unable to connect to the Docker engine: is /var/run/docker.sock mounted?')
  }
  const engine = ensureEngineState(simulation, host)
  if (engine.containers['ucp']) return exit(125, '', nameConflictMessage())
  if (args.includes('--tty') || args.includes('-t') || args.includes('-it'))
    return exit(1, '', 'the input device is not a TTY\n')
  if (password.length < 8) return fatalExit('Your admin password must be at least 8 characters long')
  if (getSimulatedUcp(simulation)) return fatalExit('UCP is already installed on this cluster')
  if (flags.has('--external-server-cert') && !engine.volumes[CERTIFICATE_VOLUME]?.files['key.pem'])
    return fatalExit(`unable to find the external server certificate in volume ${CERTIFICATE_VOLUME}`)
  if (findNodeOfHost(simulation, host)?.node.role === 'worker')
    return fatalExit('this node is a worker of a swarm: UCP is installed on a manager')
  if (isImageMissingWithPullDisabled(flags, image, host, simulation))
    return fatalExit(`images of ${image} are missing on this node`)
  engine.containers['ucp'] = createRunningContainer(simulation, image)
  // A test can make the simulated installer exit with an error before UCP is fully deployed.
  const failsEarly = simulation.shared[ONE_TIME_INSTALL_FAULT_KEY] === 'leaves'
  return {
    tookMs: failsEarly ? 5_000 : INSTALL_TAKES_MS,
    goesOn: true,
    finish: laterSimulation => {
      const result = finishInstall(laterSimulation, host, image, flags, line)
      return failsEarly ? failInstallerWhileAgentsStillDeploy(laterSimulation, host, image) : result
    },
  }
}

function isImageMissingWithPullDisabled(
  flags: Flags,
  image: string,
  host: string,
  simulation: Simulation,
): boolean {
  return flags.get('--pull')?.[0] === 'never' && !readEngineState(simulation, host).images?.[image]
}

function parseFlags(args: readonly string[]): Flags {
  const valuesByFlag = new Map<string, string[]>()
  args.forEach((arg, i) => {
    if (!arg.startsWith('--')) return
    const [name = '', inlineValue] = arg.split('=')
    const nextArg = args[i + 1] ?? ''
    const value = inlineValue ?? (nextArg.startsWith('--') ? '' : nextArg)
    valuesByFlag.set(name, [...(valuesByFlag.get(name) ?? []), value])
  })
  return valuesByFlag
}

function failInstallerWhileAgentsStillDeploy(simulation: Simulation, host: string, image: string): Exit {
  Reflect.deleteProperty(simulation.shared, ONE_TIME_INSTALL_FAULT_KEY)
  const postponedStartMs = simulation.clockMs + 60_000
  for (const agent of findSwarmOfHost(simulation, host)?.swarm.agents ?? []) agent.sinceMs = postponedStartMs
  const deployingAgent = createRunningContainer(simulation, image.replace(/ucp:/, 'ucp-agent:'))
  ensureEngineState(simulation, host).containers['ucp-manager-agent.1'] = deployingAgent
  return fatalExit('lost contact with the engine')
}

function finishInstall(
  simulation: Simulation,
  host: string,
  image: string,
  flags: Flags,
  line: CommandLine,
): Exit {
  Reflect.deleteProperty(ensureEngineState(simulation, host).containers, 'ucp')
  const address = flags.get('--host-address')?.[0] ?? getOsState(simulation, host).address
  const isNewSwarm = findSwarmOfHost(simulation, host) === undefined
  const swarmId = findSwarmOfHost(simulation, host)?.id ?? startSwarm(simulation, host, address)
  const swarm = findSwarmOfHost(simulation, host)?.swarm
  if (!swarm) return fatalExit('the swarm is gone')
  const [repository, version] = splitImageTag(image)
  const port = Number(flags.get('--controller-port')?.[0] ?? '443')
  const podCidr = flags.get('--pod-cidr')?.[0] ?? '192.168.0.0/16'
  const ucp: SimulatedUcp = {
    swarm: swarmId,
    version,
    repository,
    controllerPort: port,
    adminUsername: line.env['UCP_ADMIN_USER'] ?? 'admin',
    adminPasswordSha256: sha256Hex(line.env['UCP_ADMIN_PASSWORD'] ?? ''),
    sans: [...(flags.get('--san') ?? [])],
    podCidr,
    toml: `[auth]\n  default_new_user_role = "restrictedcontrol"\n\n[scheduling_configuration]\n  default_node_orchestrator = "swarm"\n\n[cluster_config]\n  controller_port = ${port}\n  pod_cidr = "${podCidr}"\n`,
    ca: `-----BEGIN CERTIFICATE-----\n${Buffer.from(`UCP of ${swarmId}`).toString('base64')}\n-----END CERTIFICATE-----\n`,
  }
  const external = ensureEngineState(simulation, host).volumes[CERTIFICATE_VOLUME]?.files
  if (flags.has('--external-server-cert') && external) ucp.external = { ...external }
  simulation.shared['ucp'] = ucp as unknown as NonNullable<Simulation['shared'][string]>
  swarm.agents.push(...listSimulatedUcpContainers(image, simulation.clockMs))
  swarm.configs['com.docker.ucp.config-1'] = ucp.toml
  const license = line.argv.some(word => word.endsWith(':/config/docker_subscription.lic'))
    ? simulation.hosts[host]?.files[LICENSE_PATH]?.content
    : undefined
  if (license !== undefined) storeLicense(swarm, license)
  // Backdate the simulated nodes' join times, so that their UCP containers are already up when the install ends.
  for (const node of Object.values(swarm.nodes))
    node.joinedMs = Math.min(node.joinedMs, simulation.clockMs - INSTALL_TAKES_MS)
  for (const agent of swarm.agents) agent.sinceMs = simulation.clockMs - INSTALL_TAKES_MS
  const nodes = Object.entries(swarm.nodes).map(([id, node]) => ({ id, hostname: node.hostname }))
  const log = formatInstallLog({
    version,
    address,
    port,
    username: ucp.adminUsername,
    nodes,
    newSwarm: isNewSwarm,
    licensed: license !== undefined,
    instance: swarmId,
  })
  return exit(0, '', log)
}

/** Lists the containers that the simulated UCP runs on managers and workers, with their start-up delays. */
export function listSimulatedUcpContainers(
  installerImage: string,
  sinceMs: number,
): readonly SimulatedGlobalService[] {
  const [repository, version] = splitImageTag(installerImage)
  const namespace = repository.replace(/\/ucp$/, '')
  const container = (
    role: 'manager' | 'worker',
    name: string,
    afterMs: number,
    healthyAfterMs: number | null,
  ): SimulatedGlobalService => {
    const image = `${namespace}/${getUcpImageNameForContainer(name)}:${version}`
    return { role, name, image, afterMs, healthyAfterMs, sinceMs }
  }
  return [
    container('manager', 'ucp-proxy', 10_000, null),
    container('manager', 'ucp-kv', 20_000, 50_000),
    container('manager', 'ucp-auth-store', 20_000, 60_000),
    container('manager', 'ucp-auth-api', 30_000, null),
    container('manager', 'ucp-auth-worker', 30_000, null),
    container('manager', 'ucp-controller', 40_000, 60_000),
    container('manager', 'ucp-kubelet', 40_000, null),
    container('worker', 'ucp-proxy', 10_000, null),
    container('worker', 'ucp-kubelet', 15_000, null),
    container('worker', 'ucp-kube-proxy', 15_000, null),
  ]
}

function getUcpImageNameForContainer(container: string): string {
  if (container === 'ucp-kv') return 'ucp-etcd'
  if (container === 'ucp-auth-api' || container === 'ucp-auth-worker') return 'ucp-auth'
  return container === 'ucp-proxy' ? 'ucp-agent' : container
}

const UPGRADE_TAKES_MS = 240_000

function simulateUpgrade(
  image: string,
  flags: Flags,
  password: string,
  host: string,
  simulation: Simulation,
): Exit | PendingCommand {
  const engine = ensureEngineState(simulation, host)
  if (engine.containers['ucp']) return exit(125, '', nameConflictMessage())
  const ucp = getSimulatedUcp(simulation)
  if (!ucp) return fatalExit('UCP is not installed on this cluster')
  if (findNodeOfHost(simulation, host)?.node.role !== 'manager')
    return fatalExit('this command must be run on a manager')
  if (flags.get('--id')?.[0] !== ucp.swarm)
    return fatalExit('the instance id does not match the one of this cluster')
  const [, version] = splitImageTag(image)
  if (sha256Hex(password) !== ucp.adminPasswordSha256)
    return fatalExit('unauthorized: invalid administrator credentials')
  const minor = (text: string): number => Number(text.split('.')[1])
  if (minor(version) < minor(ucp.version))
    return fatalExit(`unable to downgrade from ${ucp.version} to ${version}`)
  if (minor(version) > minor(ucp.version) + 1)
    return fatalExit(`unable to upgrade from ${ucp.version} to ${version}: minor versions cannot be skipped`)
  const blocker = findUpgradeBlocker(ucp.version, version, getEngineVersion(simulation, host))
  if (blocker !== undefined) return fatalExit(blocker)
  if (readTomlSetting(ucp.toml, 'trust_configuration', 'require_content_trust') === 'true')
    return fatalExit('image or trust data does not exist for the upgrade images: content trust is enforced')
  const unknownFlag = [
    ...(minor(version) < 3 ? ['--force-recent-backup'] : []),
    ...(minor(version) < 2 ? ['--manual-worker-upgrade'] : []),
  ].find(name => flags.has(name))
  if (unknownFlag !== undefined) return fatalExit(`flag provided but not defined: ${unknownFlag.slice(1)}`)
  if (isImageMissingWithPullDisabled(flags, image, host, simulation))
    return fatalExit(`images of ${image} are missing on this node`)
  if (minor(version) >= 3 && !flags.has('--force-recent-backup') && ucp.backedUpMs === undefined)
    return fatalExit('no recent backup of this cluster was found')
  engine.containers['ucp'] = createRunningContainer(simulation, image)
  return {
    tookMs: UPGRADE_TAKES_MS,
    goesOn: true,
    finish: laterSimulation => {
      Reflect.deleteProperty(ensureEngineState(laterSimulation, host).containers, 'ucp')
      return finishUpgrade(laterSimulation, host, image, flags.has('--manual-worker-upgrade'))
    },
  }
}

/**
 * Upgrades the simulated UCP on all nodes. If `holdsWorkers` is true, the workers keep the old version for now, and get a label
 * that postpones their upgrade.
 */
function finishUpgrade(simulation: Simulation, host: string, image: string, holdsWorkers: boolean): Exit {
  const ucp = getSimulatedUcp(simulation)
  const swarm = findSwarmOfHost(simulation, host)?.swarm
  if (!ucp || !swarm) return fatalExit('UCP is gone')
  const [repository, version] = splitImageTag(image)
  ucp.version = version
  ucp.repository = repository
  const upgradedAgents = listSimulatedUcpContainers(image, simulation.clockMs - INSTALL_TAKES_MS)
  const labelled = (agent: SimulatedGlobalService, is: boolean): SimulatedGlobalService => ({
    ...agent,
    labelled: { name: UPGRADE_HOLD_LABEL, is },
  })
  const workerAgents = swarm.agents.filter(agent => agent.role === 'worker' && agent.labelled?.is !== true)
  // If the same UCP upgrade runs twice, workers that already have the new version must not be held back again.
  const isRepeat = workerAgents.some(agent => agent.image.endsWith(`:${version}`))
  const heldAgents = isRepeat ? swarm.agents.filter(agent => agent.labelled?.is === true) : workerAgents
  if (holdsWorkers && !isRepeat)
    for (const node of Object.values(swarm.nodes))
      if (node.role === 'worker') node.labels[UPGRADE_HOLD_LABEL] = 'true'
  swarm.agents = holdsWorkers
    ? [
        ...upgradedAgents.map(agent => (agent.role === 'worker' ? labelled(agent, false) : agent)),
        ...heldAgents.map(agent => labelled(agent, true)),
      ]
    : [...upgradedAgents]
  return successExit(`Upgrade to ${version} complete`)
}
