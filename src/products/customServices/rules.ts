import { createFinding, type Finding } from '../../findings/finding.ts'
import type { ServiceCommand } from '../../playbook/customServices.ts'
import type { Topology } from '../../playbook/topology.ts'
import { getDataFolder } from './data.ts'
import { hasCommand, type CustomService, readDeclaredServices } from './declared.ts'

export function checkCustomServices(topology: Topology): readonly Finding[] {
  const { services, findings, unguarded = [] } = readDeclaredServices(topology)
  const leftOut = unguarded.filter(({ data }) => topology.backup && (data?.copy ?? data?.dump) !== undefined)
  return [
    ...findings,
    ...leftOut.map(({ name, path }) => {
      const message = `the data of service ${name} is not backed up, because its members depend on facts from the hosts`
      return createFinding('RB0526', path, message, "select the members with 'hosts'")
    }),
    ...services.flatMap(service => [...checkService(service, services), ...checkData(service)]),
  ]
}

/** Folders that a restore must never empty. */
const SYSTEM_FOLDER =
  /^\/(bin|boot|dev|etc|home|lib|opt|proc|root|run|sbin|srv|sys|tmp|(usr|var)(\/(bin|lib|local|log|share))?)$/

/** The backup methods that a service's `data:` section can choose, each with the other keys that are allowed with that method. */
const OPTIONS_BY_METHOD = {
  copy: ['stop'],
  dump: ['load', 'folder', 'count', 'live', 'reset', 'trial'],
  elsewhere: [],
  disposable: [],
}
const PLAIN_ABSOLUTE_PATH = /^(\/\w[\w.@+-]*)+$/

const isSafeToEmpty = (folder: string): boolean =>
  PLAIN_ABSOLUTE_PATH.test(folder) && !SYSTEM_FOLDER.test(folder)

function checkData({ name, path, data, members }: CustomService): readonly Finding[] {
  if (!data) return []
  const refuse = (message: string, help: string) => [
    createFinding('RB1420', [...path, 'data'], `'data' of ${name} ${message}`, help),
  ]
  const [method, options = []] =
    Object.entries<string[]>(OPTIONS_BY_METHOD).find(([key]) => key in data) ?? []
  if (method === undefined)
    return refuse('does not say how it is backed up', "write 'copy', 'dump', 'elsewhere' or 'disposable'")
  const strayKey = Object.keys(data).find(key => key !== method && !options.includes(key))
  if (strayKey !== undefined)
    return refuse(`has '${method}', which cannot be combined with '${strayKey}'`, 'delete one of them')
  if (method === 'dump' && data.load === undefined)
    return refuse('has no command to restore its dump', "add 'load'")
  if (data.live && data.folder === undefined) return refuse("has 'live' without 'folder'", "add 'folder'")
  if (data.reset !== undefined && !data.live) return refuse("has 'reset' without 'live'", "add 'live: true'")
  if (data.trial !== undefined && (data.folder === undefined || data.count === undefined))
    return refuse("has 'trial', which needs 'folder' and 'count'", 'add them')
  const unsafeFolder = members
    .map(getDataFolder)
    .find(folder => folder !== undefined && !isSafeToEmpty(folder))
  if (unsafeFolder === undefined) return []
  const help = `use a dedicated folder, without a trailing slash, such as /var/lib/${name}`
  return refuse(`names '${unsafeFolder}', which a restore would empty`, help)
}

/** Pairs of service commands. A service that defines the first command of a pair must also define the second. */
const COMPANIONS: readonly (readonly [ServiceCommand, ServiceCommand])[] = [
  ['bootstrap', 'position'],
  ['position', 'bootstrap'],
  ['members.add', 'members.remove'],
]

function checkService(service: CustomService, allServices: readonly CustomService[]): readonly Finding[] {
  const { name, path, needed, members } = service
  const { handOver, leader } = members[0]?.commands ?? {}
  if (allServices.find(other => other.name === name) !== service)
    return [
      createFinding('RB1420', path, `two services are called ${name}`, 'declare it once, for all its hosts'),
    ]
  if (handOver !== undefined && leader === undefined) {
    const message = `runbook cannot tell which member of ${name} is the leader, on which 'handOver' must run`
    return [createFinding('RB1420', [...path, 'handOver'], message, "add 'leader'")]
  }
  const [key, companion] =
    COMPANIONS.find(([a, b]) => hasCommand(service, a) && !hasCommand(service, b)) ?? []
  if (key !== undefined && companion !== undefined) {
    const message = `${name} has '${key}' without '${companion}'`
    return [createFinding('RB1420', [...path, ...key.split('.')], message, `add '${companion}'`)]
  }
  if (needed > members.length) {
    const message = `${name} needs ${needed} members, but has ${members.length}`
    return [createFinding('RB1420', [...path, 'needs'], message, "add hosts, or lower 'needs'")]
  }
  const hasSpareMember = needed < members.length
  const isSingleServer = needed === 1
  if (hasSpareMember || isSingleServer) return []
  const message = `${name} needs all its ${needed} members, so it loses its quorum at every restart`
  return [createFinding('RB1421', path, message, "add a member, or lower 'needs'")]
}
