import type { Exit } from '../../plan/fact.ts'
import type { Line } from '../../hosts/session.ts'
import type { Estate, MutableJson, Pending } from '../../twin/estate.ts'
import { atLeast } from '../../plan/version.ts'
import { containersOn, engineState, nodeIsUp, peekEngine, swarmOf } from '../docker/estate.ts'
import { exit } from '../os/model.ts'
import { pretendUntar } from '../backup/pretendTar.ts'
import { licenseIn, settingOf, twinUcp } from '../ucp/estate.ts'
import {
  clashText,
  installMessages,
  joinMessages,
  NO_NODES,
  phaseTwoText,
  unhealthyText,
  VOLUMES,
} from './messages.ts'
import { flagsOf, unknownFlag } from './modelFlags.ts'
import { askingOf, authorityAt } from './modelTrust.ts'
import { repair } from './modelRepair.ts'
import { mountOptions, nfsVolume, print, refuse, start, takesMs, unfitEntry } from './modelReplica.ts'
import { reconfigure, takeAway, upgrade } from './modelChanges.ts'
import { hostOfNode, isRunning, textOf, type TwinDtr, twinDtr } from './state.ts'

/** Path of the marker file that `guardedRunScript` keeps during an install or join. */
const markOf = (id: string): string => `/run/runbook-dtr-${id}`

/** Simulates `guardedRunScript`: cleans up after an interrupted run, refuses other leftovers, then runs the installer. */
export function marked(line: Line, host: string, estate: Estate): Exit | Pending {
  const [, , , , id = '', ...command] = line.argv
  const engine = engineState(estate, host)
  const files = estate.hosts[host]?.files ?? {}
  const parts = [...Object.keys(engine.containers), ...Object.keys(engine.volumes)].filter(name =>
    new RegExp(`^dtr-[a-z-]+-${id}$`).test(name),
  )
  const hasMarker = files[markOf(id)] !== undefined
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
  files[markOf(id)] = { content: '', mode: '0644' }
  const answer = bootstrapper({ ...line, argv: command }, estate, host)
  const done = (result: Exit, current: Estate): Exit => {
    if (result.code === 0) Reflect.deleteProperty(current.hosts[host]?.files ?? {}, markOf(id))
    return result
  }
  if (!('finish' in answer)) return done(answer, estate)
  return {
    ...answer,
    finish: current => done(answer.finish(current), current),
    // Stopping the command also removes its helper container.
    stop: current => Reflect.deleteProperty(engineState(current, host).containers, 'dtr-phase2'),
  }
}

/** Simulates a command of DTR's installer image, such as `docker run … IMAGE install`. */
export function bootstrapper(line: Line, estate: Estate, host?: string): Exit | Pending {
  const at = line.argv.findIndex(word => /(^|\/)dtr:\d/.test(word))
  const image = line.argv[at] ?? ''
  const verb = line.argv[at + 1] ?? ''
  const flags = flagsOf(line.argv.slice(at + 2))
  const flag = (name: string): string => flags.get(name) ?? ''
  if (line.argv.slice(0, at).some(word => word === '-t' || word === '-it' || word === '--tty'))
    return exit(1, '', 'the input device is not a TTY\n')
  if (!(verb in takesMs)) return refuse(`unknown command ${verb}`)
  const unknown = unknownFlag(verb, image.slice(image.lastIndexOf(':') + 1), flags)
  if (unknown !== undefined) return refuse(`flag provided but not defined: -${unknown}`)
  const missing = [
    '--ucp-url',
    ...(['install', 'join', 'restore'].includes(verb) ? ['--ucp-node'] : []),
    ...(['join', 'remove', 'upgrade', 'reconfigure', 'emergency-repair'].includes(verb)
      ? ['--existing-replica-id']
      : []),
  ].find(name => flag(name) === '')
  if (missing !== undefined)
    return refuse(`${missing.slice(2)}: cannot prompt for a value, the input device is not a TTY`)
  if (line.env['UCP_USERNAME'] === undefined || line.env['UCP_PASSWORD'] === undefined)
    return refuse('ucp-username: cannot prompt for a value, the input device is not a TTY')
  const ucp = twinUcp(estate)
  if (!ucp) return refuse(`Unable to connect to UCP at ${flag('--ucp-url')}`)
  if (ucp.adminUsername !== line.env['UCP_USERNAME'])
    return refuse('Failed to authenticate with UCP: unauthorized')
  if (
    !flags.has('--ucp-insecure-tls') &&
    flag('--ucp-ca').trim() !== authorityAt(estate, flag('--ucp-url')).trim()
  )
    return refuse('x509: certificate signed by unknown authority')
  if (settingOf(ucp.toml, 'scheduling_configuration', 'enable_admin_ucp_scheduling') !== 'true')
    return refuse(NO_NODES)
  if (Object.keys(estate.hosts).some(name => peekEngine(estate, name).containers['dtr-phase2'] !== undefined))
    return refuse(clashText(image))
  if (verb === 'remove' || verb === 'destroy') return takeAway(verb, image, flag, estate)
  if (verb === 'emergency-repair') return repair(image, flags, estate)
  if (verb === 'upgrade') return upgrade(image, flag, estate)
  if (verb === 'reconfigure') return reconfigure(image, flags, line.env, estate)
  if (verb === 'restore') {
    // The wrapper script pipes the backup archive to stdin; its first argument is the archive's path.
    const tar = pretendUntar(estate.hosts[host ?? '']?.files[line.argv[4] ?? '']?.content ?? '')
    return restore(tar, image, flag, add('install', image, flag, estate))
  }
  return add(verb as 'install' | 'join', image, flag, estate)
}

function add(
  verb: 'install' | 'join',
  image: string,
  flag: (name: string) => string,
  estate: Estate,
): Exit | Pending {
  const node = flag('--ucp-node')
  const target = hostOfNode(estate, node)
  const swarm = target === undefined ? undefined : swarmOf(estate, target)?.swarm
  const known = Object.values(swarm?.nodes ?? {}).find(entry => entry.hostname === node)
  if (target === undefined || !known || !nodeIsUp(estate, known))
    return refuse(`The node ${node} was not found in the UCP cluster`)
  const id = flag('--replica-id') || randomId(node)
  const dtr = twinDtr(estate)
  const ports = {
    httpPort: Number(flag('--replica-http-port') || 80),
    httpsPort: Number(flag('--replica-https-port') || 443),
  }
  const taken = Object.keys(containersOn(estate, target)).some(name => name.startsWith('dtr-nginx-'))
  if (taken)
    return refuse(
      `Make sure that there is a node in your UCP cluster where port ${ports.httpPort} and port ${ports.httpsPort} are open`,
    )
  if (verb === 'join') {
    if (!dtr?.members[flag('--existing-replica-id')])
      return refuse(`Replica ${flag('--existing-replica-id')} was not found`)
    if (dtr.members[id]) return refuse(`Replica ${id} already exists`)
    const donor = flag('--existing-replica-id')
    const unfit = unfitEntry(estate, dtr, donor, image)
    if (unfit !== undefined && isRunning(estate, donor, dtr.members[donor]?.host ?? '')) return refuse(unfit)
    const unhealthy = Object.entries(dtr.members).filter(
      ([entry, { host }]) => !isRunning(estate, entry, host),
    )
    if (unhealthy.length > 0)
      return refuse(unhealthyText(unhealthy.map(([entry]) => entry)), phaseTwoText(image))
  }
  const engine = engineState(estate, target)
  const version = image.slice(image.lastIndexOf(':') + 1)
  const begin = estate.clockMs
  engine.containers['dtr-phase2'] = { image, startsMs: begin, healthyMs: null, exitCode: null, labels: {} }
  for (const name of VOLUMES)
    engine.volumes[`dtr-${name}-${id}`] = { driver: 'local', options: {}, files: {} }
  const nfs = verb === 'install' ? flag('--nfs-storage-url') : textOf(dtr?.storage['url'])
  const donor = flag('--existing-replica-id')
  const given = verb === 'install' ? flag('--nfs-options') : mountOptions(estate, dtr, donor)
  if (nfs !== '') engine.volumes[`dtr-registry-nfs-${id}`] = nfsVolume(nfs, given)
  return {
    tookMs: takeTrouble(estate, target, entry => entry === 'hangs') === undefined ? takesMs[verb] : HANGS_MS,
    goesOn: true,
    finish: current => {
      const targetEngine = engineState(current, target)
      const fault = takeTrouble(current, target)
      start(current, target, id, image, version, fault === 'half' ? 5 : undefined)
      if (fault !== undefined) {
        const helper = targetEngine.containers['dtr-phase2']
        if (helper) helper.exitCode = 1
        const known = twinDtr(current)
        if (known && (fault === 'half' || fault === 'bare'))
          known.members[id] = { host: target, ...ports, joinedMs: current.clockMs, bare: true }
        return refuse(
          'Polling failed with 50 attempts 10s apart: database dtr2 does not exist',
          phaseTwoText(image),
        )
      }
      const joined = swarmOf(current, target)?.swarm
      if (joined && joined.networks?.includes('dtr-ol') !== true)
        joined.networks = [...(joined.networks ?? []), 'dtr-ol']
      const licensed = licenseIn(swarmOf(current, target)?.swarm) !== undefined
      const nodes = Object.values(swarmOf(current, target)?.swarm.nodes ?? {}).map(entry => entry.hostname)
      const before = Object.keys(twinDtr(current)?.members ?? {})
      const member = { host: target, ...ports, joinedMs: current.clockMs }
      if (verb === 'install')
        current.shared['dtr'] = fresh(image, version, flag, id, member) as unknown as MutableJson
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
      return exit(0, '', print(messages))
    },
  }
}

/** Simulates `restore`: an install, followed by loading repositories and tags from the archive. */
function restore(
  tar: ReturnType<typeof pretendUntar>,
  image: string,
  flag: (name: string) => string,
  installing: Exit | Pending,
): Exit | Pending {
  const storage = ['--dtr-use-default-storage', '--dtr-storage-volume', '--nfs-storage-url'].filter(
    name => flag(name) !== '',
  )
  const version = image.slice(image.lastIndexOf(':') + 1)
  if (storage.length !== 1 && atLeast(version, '2.6.0'))
    return refuse('exactly one of the storage flags is required for a restore')
  const entry = Object.keys(tar ?? {}).find(name => name.endsWith('/rethink/properties/0'))
  if (tar === undefined || entry === undefined) return refuse('unable to read the backup')
  const saved = JSON.parse(tar[entry] ?? '{}') as Partial<TwinDtr>
  if (saved.version !== version)
    return refuse(`The backup is of DTR ${saved.version ?? '?'}, the image of ${version}`)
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

function fresh(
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
    ...askingOf(flag),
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
function takeTrouble(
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

function randomId(node: string): string {
  return Buffer.from(node.padEnd(6, 'x')).toString('hex').slice(0, 12)
}
