import { isProgramMissing, getProperty, objectOrEmpty, parseJson, requireStringArg } from '../../os/text.ts'
import { factQuery, type Fact } from '../../plan/fact.ts'
import type { HostName, Json } from '../../plan/step.ts'
import { isVersionAtLeast, coversVersion } from '../../plan/version.ts'
import { versionShortcut, wakeOnContainerEvent } from './engineApi.ts'
import { UNKNOWN_VERSION } from './localEngine.ts'
import { hasMessage, isObjectMissing } from '../dockerMessages.ts'
import { inspectContainerViaApi, listContainersViaApi, inspectVolumeViaApi } from './shortcuts.ts'
import { nodeMembershipFact } from './membership.ts'
import { swarmFacts } from './swarmFacts.ts'

export type Engine = {
  /** Version of the Docker daemon, or of the docker CLI while the daemon is stopped. */
  readonly version: string
  readonly running: boolean
  /**
   * True if the installed Docker Engine has the requested version.
   * Also true if there is nothing to compare: no version was requested, or a stopped engine does not reveal its version.
   */
  readonly asWanted: boolean
}

export const engineFact: Fact<Engine> = {
  name: 'docker.engine',
  subject: (_, host) => `Docker Engine on ${host}`,
  reason: engine => (engine?.running === false ? 'it is not running' : undefined),
  about:
    "The engine: null if it is not installed, else {version, running, asWanted}. args {wanted}: a version; '19.03' matches any 19.03.x.",
  scope: 'host',
  probe: () => ({ argv: ['docker', 'version', '--format', '{{json .}}'], shortcut: versionShortcut }),
  parse(exit, args) {
    if (isProgramMissing(exit, 'docker')) return null
    const answer = parseJson(exit.stdout)
    const server = getProperty(getProperty(answer, 'Server'), 'Version')
    const client = getProperty(getProperty(answer, 'Client'), 'Version')
    const wanted = getProperty(args, 'wanted')
    const toEngine = (version: string, running: boolean): Engine => ({
      version,
      running,
      asWanted:
        typeof wanted !== 'string' ||
        version === UNKNOWN_VERSION ||
        coversVersion(wanted, version.replace(/[+~].*$/, '')),
    })
    if (exit.code === 0 && typeof server === 'string' && server !== '') return toEngine(server, true)
    if (hasMessage('engineDown', exit.stderr) && typeof client === 'string' && client !== '')
      return toEngine(client, false)
    return undefined
  },
}

/** Whether Docker Engine has at least a given version. Unlike an exact version check, this still passes after later upgrades. */
export const engineMinVersionFact: Fact<{ readonly reached: boolean; readonly running: boolean }> = {
  name: 'docker.reached',
  subject: (_, host) => `the new Docker Engine on ${host}`,
  reason: engine => {
    if (engine?.running === false) return 'it is not running'
    return engine?.reached === false ? 'an older version still runs' : undefined
  },
  about:
    'Whether the engine has version {least} or later: null if it is not installed, else {reached, running}.',
  scope: 'host',
  probe: args => engineFact.probe(args),
  parse(exit, args) {
    const installed = engineFact.parse(exit, undefined)
    if (!installed) return installed
    const { running, version } = installed
    return {
      reached: isVersionAtLeast(version.replace(/[+~].*$/, ''), requireStringArg(args, 'least')),
      running,
    }
  },
}

export const otherEngineVersionFact: Fact<{ readonly version: string }> = {
  name: 'docker.otherengine',
  about:
    'The version of the installed Docker Engine, if it differs from args {wanted}: {version}, else null.',
  scope: 'host',
  probe: args => engineFact.probe(args),
  parse(exit, args) {
    const installed = engineFact.parse(exit, args)
    return installed?.asWanted ? null : installed && { version: installed.version }
  },
}

export type Container = {
  /** False for created, paused, exited and dead containers. */
  readonly up: boolean
  /** 'healthy', 'unhealthy' or 'starting'; null if the container has no health check. */
  readonly health: string | null
  readonly image: string
}

export const containersFact: Fact<{ readonly [name: string]: Container }> = {
  name: 'docker.containers',
  subject: (_, host) => `containers on ${host}`,
  about:
    'Containers whose names begin with args {prefix}, including stopped ones: {[name]: {up, health, image}}.',
  scope: 'cluster',
  // Docker's name filter matches anywhere in a name, so the parser below filters by prefix again.
  probe: args => ({
    argv: [
      ...['docker', 'ps', '--all', '--no-trunc', '--filter', `name=${requireStringArg(args, 'prefix')}`],
      ...['--format', '{{.Names}}|{{.Image}}|{{.Status}}'],
    ],
    shortcut: listContainersViaApi(requireStringArg(args, 'prefix')),
    wake: wakeOnContainerEvent(requireStringArg(args, 'prefix')),
  }),
  parse(exit, args) {
    if (isProgramMissing(exit, 'docker')) return {}
    if (exit.code !== 0) return undefined
    const byName: Record<string, Container> = {}
    for (const line of exit.stdout.split('\n').filter(text => text !== '')) {
      const [names, image, status, extraColumn] = line.split('|')
      if (!names || image === undefined || status === undefined || extraColumn !== undefined) return undefined
      // `docker ps` lists extra comma-separated names for containers with legacy links.
      const name = names.split(',')[0] ?? ''
      if (name.startsWith(requireStringArg(args, 'prefix')))
        byName[name] = { ...parseContainerStatus(status), image }
    }
    return byName
  },
}

function parseContainerStatus(status: string): Pick<Container, 'up' | 'health'> {
  const health = /\((healthy|unhealthy|health: starting)\)/.exec(status)?.[1]
  return {
    up: status.startsWith('Up ') && !status.includes('(Paused)'),
    health: health === undefined ? null : health.replace('health: ', ''),
  }
}

type Labels = { readonly [name: string]: Json }

export const containerFact: Fact<{
  /** Container status: created, running, paused, restarting, exited or dead. */
  readonly state: string
  readonly image: string
  readonly labels: Labels
}> = {
  name: 'docker.container',
  about: 'A container by exact name, args {name}: null, or {state, image, labels}.',
  scope: 'cluster',
  probe: args => ({
    argv: [
      ...['docker', 'container', 'inspect', '--format'],
      '{"state":{{json .State.Status}},"image":{{json .Config.Image}},"labels":{{json .Config.Labels}}}',
      requireStringArg(args, 'name'),
    ],
    shortcut: inspectContainerViaApi(requireStringArg(args, 'name')),
    wake: wakeOnContainerEvent(requireStringArg(args, 'name')),
  }),
  parse(exit) {
    if (isObjectMissing('noContainer', exit)) return null
    const inspected = parseJson(exit.stdout)
    const state = getProperty(inspected, 'state')
    const image = getProperty(inspected, 'image')
    if (exit.code !== 0 || typeof state !== 'string' || typeof image !== 'string') return undefined
    return { state, image, labels: objectOrEmpty(getProperty(inspected, 'labels')) }
  },
}

export const volumeFact: Fact<{
  readonly driver: string
  readonly mountpoint: string
  readonly options: Labels
  readonly labels: Labels
}> = {
  name: 'docker.volume',
  about: 'A volume by exact name, args {name}: null, or {driver, mountpoint, options, labels}.',
  scope: 'cluster',
  probe: args => ({
    argv: ['docker', 'volume', 'inspect', '--format', '{{json .}}', requireStringArg(args, 'name')],
    shortcut: inspectVolumeViaApi(requireStringArg(args, 'name')),
  }),
  parse(exit) {
    if (isObjectMissing('noVolume', exit)) return null
    const inspected = parseJson(exit.stdout)
    const driver = getProperty(inspected, 'Driver')
    const mountpoint = getProperty(inspected, 'Mountpoint')
    if (exit.code !== 0 || typeof driver !== 'string' || typeof mountpoint !== 'string') return undefined
    const options = objectOrEmpty(getProperty(inspected, 'Options'))
    const labels = objectOrEmpty(getProperty(inspected, 'Labels'))
    return { driver, mountpoint, options, labels }
  },
}

export const dockerFacts: readonly Fact[] = [
  engineFact,
  engineMinVersionFact,
  otherEngineVersionFact,
  containersFact,
  containerFact,
  volumeFact,
  ...swarmFacts,
  nodeMembershipFact,
]

export function containersQuery(host: HostName, prefix: string) {
  return factQuery(containersFact, host, { prefix })
}
