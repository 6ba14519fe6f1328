import type { CommandLine } from '../../hosts/commandLine.ts'
import { exit } from '../../os/exit.ts'
import { stringOrEmpty } from '../../os/text.ts'
import type { Exit } from '../../plan/exit.ts'
import { isVersionAtLeast } from '../../plan/version.ts'
import {
  nameConflictError,
  installMessages,
  joinMessages,
  NO_NODES_ERROR,
  phaseTwoError,
  formatUnhealthyReplicasError,
  VOLUMES,
} from '../../products/dtr/messages.ts'
import type { Simulation, MutableJson, PendingCommand } from '../../simulator/simulation.ts'
import {
  listContainersOnHost,
  ensureEngineState,
  isNodeUp,
  readEngineState,
  findSwarmOfHost,
  findHostByHostname,
  createRunningContainer,
} from '../state/docker.ts'
import { type SimulatedDtr, getSimulatedDtr, listStoppedReplicaIds } from '../state/dtr.ts'
import { unpackTextTar } from '../state/textTar.ts'
import { getStoredLicense, readTomlSetting, getSimulatedUcp, splitImageTag } from '../state/ucp.ts'
import { fatalExit, formatLog } from '../ucp/logText.ts'
import { simulateReconfigure, simulateRemoval, simulateUpgrade } from './changes.ts'
import { rejectInstallerIfTooOld } from './engineApi.ts'
import { parseFlags, findUnknownFlag } from './flags.ts'
import { simulateEmergencyRepair } from './repair.ts'
import {
  readMountOptions,
  createNfsVolume,
  runReplicaContainers,
  COMMAND_DURATION_MS,
  explainWhyReplicaIsUnusable,
  removeExitedInstallerContainer,
  parseStorageFlags,
  simulateReplicaStart,
  removeContainersAndVolumes,
} from './replica.ts'
import { isUcpReachable, isUcpTrusted, ucpEndpointFromFlags } from './trust.ts'

/** Path of the marker file that exists on a host while the install or join of a DTR replica is unfinished. */
const markerPath = (id: string): string => `/run/runbook-dtr-${id}`

/**
 * Simulates runbook's wrapper script for a DTR install or join. The script first removes the leftovers of an interrupted attempt.
 */
export function simulateGuardedInstallOrJoin(
  line: CommandLine,
  host: string,
  simulation: Simulation,
): Exit | PendingCommand {
  const [, , , scriptName, id = ''] = line.argv
  const engine = ensureEngineState(simulation, host)
  const files = simulation.hosts[host]?.files ?? {}
  const leftovers = [...Object.keys(engine.containers), ...Object.keys(engine.volumes)].filter(name =>
    new RegExp(`^dtr-[a-z-]+-${id}$`).test(name),
  )
  const hasMarker = files[markerPath(id)] !== undefined
  if (leftovers.length > 0 && !hasMarker) {
    const problem = `this host has leftovers of replica ${id} that are not from an interrupted run`
    return exit(3, '', `runbook: ${problem}:\n  ${leftovers.join('\n  ')}\n`)
  }
  const members = Object.keys(getSimulatedDtr(simulation)?.members ?? {})
  if (scriptName !== 'runbook-dtr-join' && members.join() === id && leftovers.includes(`dtr-nginx-${id}`))
    return simulateReplicaStart(id, host, simulation, true)
  removeContainersAndVolumes(engine, name => leftovers.includes(name))
  removeExitedInstallerContainer(simulation, host)
  files[markerPath(id)] = { content: '', mode: '0644' }
  return simulateInstallerAndClearMarker(line, host, simulation)
}

export function simulateInstallerAndClearMarker(
  line: CommandLine,
  host: string,
  simulation: Simulation,
): Exit | PendingCommand {
  const [, , , , id = '', ...command] = line.argv
  const outcome = simulateBootstrapper({ ...line, argv: command }, simulation, host)
  const clearMarkerOnSuccess = (result: Exit, current: Simulation): Exit => {
    if (result.code === 0) Reflect.deleteProperty(current.hosts[host]?.files ?? {}, markerPath(id))
    return result
  }
  if (!('finish' in outcome)) return clearMarkerOnSuccess(outcome, simulation)
  return {
    ...outcome,
    finish: current => clearMarkerOnSuccess(outcome.finish(current), current),
    // The real script removes the installer's helper container when it is killed after a timeout.
    stop: current => Reflect.deleteProperty(ensureEngineState(current, host).containers, 'dtr-phase2'),
  }
}

/** Simulates a command of DTR's installer image, such as `docker run … IMAGE install`. */
export function simulateBootstrapper(
  line: CommandLine,
  simulation: Simulation,
  host?: string,
): Exit | PendingCommand {
  const imageIndex = line.argv.findIndex(word => /(^|\/)dtr:\d/.test(word))
  const image = line.argv[imageIndex] ?? ''
  const verb = line.argv[imageIndex + 1] ?? ''
  const flags = parseFlags(line.argv.slice(imageIndex + 2))
  const flag = (name: string): string => flags.get(name) ?? ''
  if (line.argv.slice(0, imageIndex).some(word => word === '-t' || word === '-it' || word === '--tty'))
    return exit(1, '', 'the input device is not a TTY\n')
  if (!(verb in COMMAND_DURATION_MS)) return fatalExit(`unknown command ${verb}`)
  const unknownFlag = findUnknownFlag(verb, splitImageTag(image)[1], flags)
  if (unknownFlag !== undefined) return fatalExit(`flag provided but not defined: -${unknownFlag}`)
  const missingFlag = [
    '--ucp-url',
    ...(['install', 'join', 'restore'].includes(verb) ? ['--ucp-node'] : []),
    ...(['join', 'remove', 'upgrade', 'reconfigure', 'emergency-repair'].includes(verb)
      ? ['--existing-replica-id']
      : []),
  ].find(name => flag(name) === '')
  if (missingFlag !== undefined)
    return fatalExit(`${missingFlag.slice(2)}: cannot prompt for a value, the input device is not a TTY`)
  if (line.env['UCP_USERNAME'] === undefined || line.env['UCP_PASSWORD'] === undefined)
    return fatalExit('ucp-username: cannot prompt for a value, the input device is not a TTY')
  const ucp = getSimulatedUcp(simulation)
  if (!ucp || !isUcpReachable(simulation, flag('--ucp-url')))
    return fatalExit(`Unable to connect to UCP at ${flag('--ucp-url')}`)
  if (ucp.adminUsername !== line.env['UCP_USERNAME'])
    return fatalExit('Failed to authenticate with UCP: unauthorized')
  if (!flags.has('--ucp-insecure-tls') && !isUcpTrusted(simulation, flag('--ucp-url'), flag('--ucp-ca')))
    return fatalExit('x509: certificate signed by unknown authority')
  const rejection = rejectInstallerIfTooOld(simulation, image)
  if (rejection) return rejection
  if (readTomlSetting(ucp.toml, 'scheduling_configuration', 'enable_admin_ucp_scheduling') !== 'true')
    return fatalExit(NO_NODES_ERROR)
  const hasInstallerContainer = (name: string) => 'dtr-phase2' in readEngineState(simulation, name).containers
  if (Object.keys(simulation.hosts).some(hasInstallerContainer)) return fatalExit(nameConflictError(image))
  if (verb === 'remove' || verb === 'destroy') return simulateRemoval(verb, image, flag, simulation)
  if (verb === 'emergency-repair') return simulateEmergencyRepair(image, flags, simulation)
  if (verb === 'upgrade') return simulateUpgrade(image, flag, simulation)
  if (verb === 'reconfigure') return simulateReconfigure(image, flags, line.env, simulation)
  if (verb === 'restore') {
    // Read the backup archive from the simulated host. Its path is the first argument of the restore script.
    const tar = unpackTextTar(simulation.hosts[host ?? '']?.files[line.argv[4] ?? '']?.content ?? '')
    return simulateRestore(tar, image, flag, simulateNewReplica('install', image, flag, simulation))
  }
  return simulateNewReplica(verb as 'install' | 'join', image, flag, simulation)
}

function simulateNewReplica(
  verb: 'install' | 'join',
  image: string,
  flag: (name: string) => string,
  simulation: Simulation,
): Exit | PendingCommand {
  const node = flag('--ucp-node')
  const host = findHostByHostname(simulation, node)
  const swarm = host === undefined ? undefined : findSwarmOfHost(simulation, host)?.swarm
  const swarmNode = Object.values(swarm?.nodes ?? {}).find(({ hostname }) => hostname === node)
  if (host === undefined || !swarmNode || !isNodeUp(simulation, swarmNode))
    return fatalExit(`The node ${node} was not found in the UCP cluster`)
  const id = flag('--replica-id') || replicaIdFromNodeName(node)
  const existingId = flag('--existing-replica-id')
  const httpPort = Number(flag('--replica-http-port') || 80)
  const httpsPort = Number(flag('--replica-https-port') || 443)
  if (Object.keys(listContainersOnHost(simulation, host)).some(name => name.startsWith('dtr-nginx-')))
    return fatalExit(
      `Make sure that there is a node in your UCP cluster where port ${httpPort} and port ${httpsPort} are open`,
    )
  const joinFailure = verb === 'join' && simulateDtrJoinPrechecks(simulation, id, existingId, image)
  if (joinFailure) return joinFailure
  const { containers, volumes } = ensureEngineState(simulation, host)
  const [, version] = splitImageTag(image)
  containers['dtr-phase2'] = createRunningContainer(simulation, image)
  for (const name of VOLUMES) volumes[`dtr-${name}-${id}`] = { driver: 'local', options: {}, files: {} }
  const dtr = getSimulatedDtr(simulation)
  const nfsUrl = verb === 'install' ? flag('--nfs-storage-url') : stringOrEmpty(dtr?.storage['url'])
  const nfsOptions =
    verb === 'install' ? flag('--nfs-options') : readMountOptions(simulation, dtr, existingId)
  if (nfsUrl !== '') volumes[`dtr-registry-nfs-${id}`] = createNfsVolume(nfsUrl, nfsOptions)
  const finish = (current: Simulation): Exit => {
    const { containers } = ensureEngineState(current, host)
    const members = getSimulatedDtr(current)?.members ?? {}
    const member = { host, httpPort, httpsPort, joinedMs: current.clockMs }
    const fault = consumeInjectedFault(current, host)
    runReplicaContainers(current, host, id, image, version, fault === 'half' ? 5 : undefined)
    if (fault !== undefined && fault !== 'unregistered') {
      if (containers['dtr-phase2']) containers['dtr-phase2'].exitCode = 1
      if (fault === 'half' || fault === 'bare') members[id] = { ...member, bare: true }
      const error = 'Polling failed with 50 attempts 10s apart: database dtr2 does not exist'
      return fatalExit(error, phaseTwoError(image))
    }
    delete containers['dtr-phase2']
    const swarm = findSwarmOfHost(current, host)?.swarm
    if (swarm && !swarm.networks?.includes('dtr-ol')) swarm.networks = [...(swarm.networks ?? []), 'dtr-ol']
    const nodes = Object.values(swarm?.nodes ?? {}).map(({ hostname }) => hostname)
    if (verb === 'install') {
      const state = createRegistryState(image, version, flag, id, member)
      current.shared['dtr'] = state as unknown as MutableJson
      if (fault === 'unregistered') {
        state.unregistered = true
        return fatalExit('Failed to register dtr with UCP', phaseTwoError(image))
      }
      return exit(0, '', formatLog(installMessages(id, node, nodes, getStoredLicense(swarm) !== undefined)))
    }
    const log = formatLog(joinMessages(id, node, nodes, Object.keys(members)))
    members[id] = member
    delete getSimulatedDtr(current)?.unregistered
    // A successful DTR join copies all database tables to all replicas, including replicas that lacked them before.
    for (const replica of Object.values(members)) delete replica.bare
    return exit(0, '', log)
  }
  const hangs = consumeInjectedFault(simulation, host, fault => fault === 'hangs') !== undefined
  return { tookMs: hangs ? HANGS_MS : COMMAND_DURATION_MS[verb], goesOn: true, finish }
}

function simulateDtrJoinPrechecks(
  simulation: Simulation,
  newId: string,
  existingId: string,
  image: string,
): Exit | undefined {
  const dtr = getSimulatedDtr(simulation)
  if (!dtr?.members[existingId]) return fatalExit(`Replica ${existingId} was not found`)
  if (dtr.members[newId]) return fatalExit(`Replica ${newId} already exists`)
  const stoppedIds = listStoppedReplicaIds(simulation, dtr)
  const error = explainWhyReplicaIsUnusable(simulation, dtr, existingId, image)
  if (error !== undefined && !stoppedIds.includes(existingId)) return fatalExit(error)
  if (stoppedIds.length > 0) return fatalExit(formatUnhealthyReplicasError(stoppedIds), phaseTwoError(image))
  return undefined
}

/** Simulates DTR's `restore` command: an install, followed by loading repositories and tags from the backup. */
function simulateRestore(
  tar: ReturnType<typeof unpackTextTar>,
  image: string,
  flag: (name: string) => string,
  installing: Exit | PendingCommand,
): Exit | PendingCommand {
  const storageFlags = ['--dtr-use-default-storage', '--dtr-storage-volume', '--nfs-storage-url'].filter(
    name => flag(name) !== '',
  )
  const [, version] = splitImageTag(image)
  if (storageFlags.length !== 1 && isVersionAtLeast(version, '2.6.0'))
    return fatalExit('exactly one of the storage flags is required for a restore')
  const entry = Object.keys(tar ?? {}).find(name => name.endsWith('/rethink/properties/0'))
  if (tar === undefined || entry === undefined) return fatalExit('unable to read the backup')
  const backup = JSON.parse(tar[entry] ?? '{}') as Partial<SimulatedDtr>
  if (backup.version !== version)
    return fatalExit(`The backup is of DTR ${backup.version ?? '?'}, the image of ${version}`)
  if (!('finish' in installing)) return installing
  return {
    tookMs: installing.tookMs,
    goesOn: true,
    finish(current) {
      const result = installing.finish(current)
      const dtr = getSimulatedDtr(current)
      if (result.code === 0 && dtr) {
        // The simulation does not restore DTR's web certificate, because the manual does not say whether a real restore
        // does.
        const { repositories = [], tags = {}, ca } = backup
        Object.assign(dtr, { repositories, tags, ...(ca !== undefined && { ca }) })
        // Object store settings come from the backup, because DTR's `restore` command has no flag for them.
        const usesDefaultStorage = storageFlags.length === 0 || flag('--dtr-use-default-storage') !== ''
        if (usesDefaultStorage && backup.storage !== undefined) dtr.storage = backup.storage
      }
      return result
    },
  }
}

function createRegistryState(
  image: string,
  version: string,
  flag: (name: string) => string,
  id: string,
  member: SimulatedDtr['members'][string],
): SimulatedDtr {
  return {
    version,
    image,
    externalHost: flag('--dtr-external-url').replace(/^https:\/\//, ''),
    members: { [id]: member },
    ...(flag('--dtr-cert') !== '' && { webCertificate: flag('--dtr-cert'), webAuthority: flag('--dtr-ca') }),
    ...ucpEndpointFromFlags(flag),
    storage: parseStorageFlags(flag),
    repositories: [],
    tags: {},
    ca: `-----BEGIN CERTIFICATE-----\nDTR${id}\n-----END CERTIFICATE-----\n`,
  }
}

/** How long the simulated DTR installer hangs when a test asks for that: longer than any timeout. */
const HANGS_MS = 24 * 3_600_000

/**
 * Returns and clears the failure that a test has set up for the next DTR install or join on this host:
 * - true: the installer fails before joining
 * - 'half': some containers are missing afterwards
 * - 'bare': the replica gets no copies of the database tables
 * - 'unregistered': an install fails at its end, when it registers DTR with UCP
 * - 'hangs': the installer never ends
 */
function consumeInjectedFault(
  simulation: Simulation,
  host: string,
  matches: (fault: MutableJson) => boolean = () => true,
): MutableJson | undefined {
  const faultsByHost = (simulation.shared['dtrTrouble'] ?? {}) as { [host: string]: MutableJson }
  const fault = faultsByHost[host]
  if (fault === undefined || !matches(fault)) return undefined
  Reflect.deleteProperty(faultsByHost, host)
  return fault
}

function replicaIdFromNodeName(node: string): string {
  return Buffer.from(node.padEnd(6, 'x')).toString('hex').slice(0, 12)
}
