import type { Exit } from '../../plan/fact.ts'
import type { CommandLine } from '../../hosts/session.ts'
import type { Estate, MutableJson, PendingCommand } from '../../twin/estate.ts'
import { isVersionAtLeast } from '../../plan/version.ts'
import {
  listContainersOnHost,
  ensureEngineState,
  isNodeUp,
  peekEngine,
  findSwarmOfHost,
} from '../docker/estate.ts'
import { exit } from '../os/model.ts'
import { unpackTextTar } from '../backup/pretendTar.ts'
import { getStoredLicense, readTomlSetting, getSimulatedUcp } from '../ucp/estate.ts'
import {
  nameConflictError,
  installMessages,
  joinMessages,
  NO_NODES_ERROR,
  phaseTwoError,
  formatUnhealthyReplicasError,
  VOLUMES,
} from './messages.ts'
import { parseFlags, findUnknownFlag } from './modelFlags.ts'
import { ucpEndpointFromFlags, ucpCaAtUrl } from './modelTrust.ts'
import { simulateEmergencyRepair } from './modelRepair.ts'
import {
  readMountOptions,
  createNfsVolume,
  formatLog,
  fatalExit,
  createReplicaContainers,
  COMMAND_DURATION_MS,
  validateExistingReplica,
} from './modelReplica.ts'
import { simulateReconfigure, simulateRemoval, simulateUpgrade } from './modelChanges.ts'
import { hostOfNode, isReplicaRunning, stringOrEmpty, type TwinDtr, twinDtr } from './state.ts'

/** Path of the marker file that exists on a host while an install or join is unfinished (see `guardedRunScript`). */
const markerPath = (id: string): string => `/run/runbook-dtr-${id}`

/** Simulates `guardedRunScript`: cleans up after an interrupted run, refuses other leftovers, then runs the installer. */
export function simulateRunScript(line: CommandLine, host: string, estate: Estate): Exit | PendingCommand {
  const [, , , , id = '', ...command] = line.argv
  const engine = ensureEngineState(estate, host)
  const files = estate.hosts[host]?.files ?? {}
  const parts = [...Object.keys(engine.containers), ...Object.keys(engine.volumes)].filter(name =>
    new RegExp(`^dtr-[a-z-]+-${id}$`).test(name),
  )
  const hasMarker = files[markerPath(id)] !== undefined
  if (parts.length > 0 && !hasMarker) {
    return exit(
      3,
      '',
      `runbook: parts of replica ${id} are on this host, and no interrupted run explains them:\n  ${parts.join('\n  ')}\n`,
    )
  }
  for (const name of parts) {
    Reflect.deleteProperty(engine.containers, name)
    Reflect.deleteProperty(engine.volumes, name)
  }
  const helper = engine.containers['dtr-phase2']
  if (helper && helper.exitCode !== null) Reflect.deleteProperty(engine.containers, 'dtr-phase2')
  files[markerPath(id)] = { content: '', mode: '0644' }
  const answer = simulateBootstrapper({ ...line, argv: command }, estate, host)
  const done = (result: Exit, current: Estate): Exit => {
    if (result.code === 0) Reflect.deleteProperty(current.hosts[host]?.files ?? {}, markerPath(id))
    return result
  }
  if (!('finish' in answer)) return done(answer, estate)
  return {
    ...answer,
    finish: current => done(answer.finish(current), current),
    // If the command times out, its helper container is removed too.
    stop: current => Reflect.deleteProperty(ensureEngineState(current, host).containers, 'dtr-phase2'),
  }
}

/** Simulates a command of DTR's installer image, such as `docker run … IMAGE install`. */
export function simulateBootstrapper(
  line: CommandLine,
  estate: Estate,
  host?: string,
): Exit | PendingCommand {
  const at = line.argv.findIndex(word => /(^|\/)dtr:\d/.test(word))
  const image = line.argv[at] ?? ''
  const verb = line.argv[at + 1] ?? ''
  const flags = parseFlags(line.argv.slice(at + 2))
  const flag = (name: string): string => flags.get(name) ?? ''
  if (line.argv.slice(0, at).some(word => word === '-t' || word === '-it' || word === '--tty'))
    return exit(1, '', 'the input device is not a TTY\n')
  if (!(verb in COMMAND_DURATION_MS)) return fatalExit(`unknown command ${verb}`)
  const unknown = findUnknownFlag(verb, image.slice(image.lastIndexOf(':') + 1), flags)
  if (unknown !== undefined) return fatalExit(`flag provided but not defined: -${unknown}`)
  const missing = [
    '--ucp-url',
    ...(['install', 'join', 'restore'].includes(verb) ? ['--ucp-node'] : []),
    ...(['join', 'remove', 'upgrade', 'reconfigure', 'emergency-repair'].includes(verb)
      ? ['--existing-replica-id']
      : []),
  ].find(name => flag(name) === '')
  if (missing !== undefined)
    return fatalExit(`${missing.slice(2)}: cannot prompt for a value, the input device is not a TTY`)
  if (line.env['UCP_USERNAME'] === undefined || line.env['UCP_PASSWORD'] === undefined)
    return fatalExit('ucp-username: cannot prompt for a value, the input device is not a TTY')
  const ucp = getSimulatedUcp(estate)
  if (!ucp) return fatalExit(`Unable to connect to UCP at ${flag('--ucp-url')}`)
  if (ucp.adminUsername !== line.env['UCP_USERNAME'])
    return fatalExit('Failed to authenticate with UCP: unauthorized')
  if (
    !flags.has('--ucp-insecure-tls') &&
    flag('--ucp-ca').trim() !== ucpCaAtUrl(estate, flag('--ucp-url')).trim()
  )
    return fatalExit('x509: certificate signed by unknown authority')
  if (readTomlSetting(ucp.toml, 'scheduling_configuration', 'enable_admin_ucp_scheduling') !== 'true')
    return fatalExit(NO_NODES_ERROR)
  if (Object.keys(estate.hosts).some(name => peekEngine(estate, name).containers['dtr-phase2'] !== undefined))
    return fatalExit(nameConflictError(image))
  if (verb === 'remove' || verb === 'destroy') return simulateRemoval(verb, image, flag, estate)
  if (verb === 'emergency-repair') return simulateEmergencyRepair(image, flags, estate)
  if (verb === 'upgrade') return simulateUpgrade(image, flag, estate)
  if (verb === 'reconfigure') return simulateReconfigure(image, flags, line.env, estate)
  if (verb === 'restore') {
    // The wrapper script pipes the backup archive to stdin; its first argument is the archive's path.
    const tar = unpackTextTar(estate.hosts[host ?? '']?.files[line.argv[4] ?? '']?.content ?? '')
    return simulateRestore(tar, image, flag, simulateNewReplica('install', image, flag, estate))
  }
  return simulateNewReplica(verb as 'install' | 'join', image, flag, estate)
}

function simulateNewReplica(
  verb: 'install' | 'join',
  image: string,
  flag: (name: string) => string,
  estate: Estate,
): Exit | PendingCommand {
  const node = flag('--ucp-node')
  const target = hostOfNode(estate, node)
  const swarm = target === undefined ? undefined : findSwarmOfHost(estate, target)?.swarm
  const known = Object.values(swarm?.nodes ?? {}).find(entry => entry.hostname === node)
  if (target === undefined || !known || !isNodeUp(estate, known))
    return fatalExit(`The node ${node} was not found in the UCP cluster`)
  const id = flag('--replica-id') || replicaIdFromNodeName(node)
  const dtr = twinDtr(estate)
  const ports = {
    httpPort: Number(flag('--replica-http-port') || 80),
    httpsPort: Number(flag('--replica-https-port') || 443),
  }
  const taken = Object.keys(listContainersOnHost(estate, target)).some(name => name.startsWith('dtr-nginx-'))
  if (taken)
    return fatalExit(
      `Make sure that there is a node in your UCP cluster where port ${ports.httpPort} and port ${ports.httpsPort} are open`,
    )
  if (verb === 'join') {
    if (!dtr?.members[flag('--existing-replica-id')])
      return fatalExit(`Replica ${flag('--existing-replica-id')} was not found`)
    if (dtr.members[id]) return fatalExit(`Replica ${id} already exists`)
    const donor = flag('--existing-replica-id')
    const unfit = validateExistingReplica(estate, dtr, donor, image)
    if (unfit !== undefined && isReplicaRunning(estate, donor, dtr.members[donor]?.host ?? ''))
      return fatalExit(unfit)
    const unhealthy = Object.entries(dtr.members).filter(
      ([entry, { host }]) => !isReplicaRunning(estate, entry, host),
    )
    if (unhealthy.length > 0)
      return fatalExit(formatUnhealthyReplicasError(unhealthy.map(([entry]) => entry)), phaseTwoError(image))
  }
  const engine = ensureEngineState(estate, target)
  const version = image.slice(image.lastIndexOf(':') + 1)
  const begin = estate.clockMs
  engine.containers['dtr-phase2'] = { image, startsMs: begin, healthyMs: null, exitCode: null, labels: {} }
  for (const name of VOLUMES)
    engine.volumes[`dtr-${name}-${id}`] = { driver: 'local', options: {}, files: {} }
  const nfs = verb === 'install' ? flag('--nfs-storage-url') : stringOrEmpty(dtr?.storage['url'])
  const donor = flag('--existing-replica-id')
  const given = verb === 'install' ? flag('--nfs-options') : readMountOptions(estate, dtr, donor)
  if (nfs !== '') engine.volumes[`dtr-registry-nfs-${id}`] = createNfsVolume(nfs, given)
  return {
    tookMs:
      consumeInjectedFault(estate, target, entry => entry === 'hangs') === undefined
        ? COMMAND_DURATION_MS[verb]
        : HANGS_MS,
    goesOn: true,
    finish: current => {
      const targetEngine = ensureEngineState(current, target)
      const fault = consumeInjectedFault(current, target)
      createReplicaContainers(current, target, id, image, version, fault === 'half' ? 5 : undefined)
      if (fault !== undefined) {
        const helper = targetEngine.containers['dtr-phase2']
        if (helper) helper.exitCode = 1
        const known = twinDtr(current)
        if (known && (fault === 'half' || fault === 'bare'))
          known.members[id] = { host: target, ...ports, joinedMs: current.clockMs, bare: true }
        return fatalExit(
          'Polling failed with 50 attempts 10s apart: database dtr2 does not exist',
          phaseTwoError(image),
        )
      }
      const joined = findSwarmOfHost(current, target)?.swarm
      if (joined && joined.networks?.includes('dtr-ol') !== true)
        joined.networks = [...(joined.networks ?? []), 'dtr-ol']
      const licensed = getStoredLicense(findSwarmOfHost(current, target)?.swarm) !== undefined
      const nodes = Object.values(findSwarmOfHost(current, target)?.swarm.nodes ?? {}).map(
        entry => entry.hostname,
      )
      const before = Object.keys(twinDtr(current)?.members ?? {})
      const member = { host: target, ...ports, joinedMs: current.clockMs }
      if (verb === 'install')
        current.shared['dtr'] = createRegistryState(
          image,
          version,
          flag,
          id,
          member,
        ) as unknown as MutableJson
      else {
        const joined = twinDtr(current)
        if (joined) joined.members[id] = member
        // A join replicates every table to every member.
        for (const entry of Object.values(joined?.members ?? {})) Reflect.deleteProperty(entry, 'bare')
      }
      Reflect.deleteProperty(targetEngine.containers, 'dtr-phase2')
      const messages =
        verb === 'install'
          ? installMessages(id, node, nodes, licensed)
          : joinMessages(id, node, nodes, before)
      return exit(0, '', formatLog(messages))
    },
  }
}

/** Simulates `restore`: an install, followed by loading repositories and tags from the archive. */
function simulateRestore(
  tar: ReturnType<typeof unpackTextTar>,
  image: string,
  flag: (name: string) => string,
  installing: Exit | PendingCommand,
): Exit | PendingCommand {
  const storage = ['--dtr-use-default-storage', '--dtr-storage-volume', '--nfs-storage-url'].filter(
    name => flag(name) !== '',
  )
  const version = image.slice(image.lastIndexOf(':') + 1)
  if (storage.length !== 1 && isVersionAtLeast(version, '2.6.0'))
    return fatalExit('exactly one of the storage flags is required for a restore')
  const entry = Object.keys(tar ?? {}).find(name => name.endsWith('/rethink/properties/0'))
  if (tar === undefined || entry === undefined) return fatalExit('unable to read the backup')
  const saved = JSON.parse(tar[entry] ?? '{}') as Partial<TwinDtr>
  if (saved.version !== version)
    return fatalExit(`The backup is of DTR ${saved.version ?? '?'}, the image of ${version}`)
  if (!('finish' in installing)) return installing
  return {
    tookMs: installing.tookMs,
    goesOn: true,
    finish(current) {
      const end = installing.finish(current)
      const dtr = twinDtr(current)
      if (end.code === 0 && dtr) {
        // The simulation does not restore the web certificate; the real behaviour is undocumented.
        const { repositories = [], tags = {}, ca } = saved
        Object.assign(dtr, { repositories, tags, ...(ca !== undefined && { ca }) })
        // Object store settings come from the archive, because `restore` has no flag for them.
        if (saved.storage !== undefined && (storage.length === 0 || flag('--dtr-use-default-storage') !== ''))
          dtr.storage = saved.storage
      }
      return end
    },
  }
}

function createRegistryState(
  image: string,
  version: string,
  flag: (name: string) => string,
  id: string,
  member: TwinDtr['members'][string],
): TwinDtr {
  const nfs = flag('--nfs-storage-url')
  const volume = flag('--dtr-storage-volume')
  const storage =
    nfs !== ''
      ? { kind: 'nfs', url: nfs }
      : volume !== ''
        ? { kind: 'path', path: volume }
        : { kind: 'local' }
  return {
    version,
    image,
    externalHost: flag('--dtr-external-url').replace(/^https:\/\//, ''),
    members: { [id]: member },
    ...(flag('--dtr-cert') === ''
      ? {}
      : { webCertificate: flag('--dtr-cert'), webAuthority: flag('--dtr-ca') }),
    ...ucpEndpointFromFlags(flag),
    storage,
    repositories: [],
    tags: {},
    ca: `-----BEGIN CERTIFICATE-----\nDTR${id}\n-----END CERTIFICATE-----\n`,
  }
}

/** Duration of a simulated hang, longer than any timeout. */
const HANGS_MS = 24 * 3_600_000

/**
 * Consumes the fault that a test injected in `estate.shared.dtrTrouble[HOST]` for the next install or join:
 * true (fails before joining), 'half' (five of nine containers), 'bare' (no table copies) or 'hangs'.
 */
function consumeInjectedFault(
  estate: Estate,
  host: string,
  matches: (entry: MutableJson) => boolean = () => true,
): MutableJson | undefined {
  const faultsByHost = (estate.shared['dtrTrouble'] ?? {}) as { [host: string]: MutableJson }
  const fault = faultsByHost[host]
  if (fault === undefined || !matches(fault)) return undefined
  Reflect.deleteProperty(faultsByHost, host)
  return fault
}

function replicaIdFromNodeName(node: string): string {
  return Buffer.from(node.padEnd(6, 'x')).toString('hex').slice(0, 12)
}
