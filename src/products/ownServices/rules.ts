import { createFinding, type Finding } from '../../findings/finding.ts'
import type { Topology } from '../../playbook/topology.ts'
import { getDataFolder } from './data.ts'
import { type OwnService, readDeclaredServices } from './declared.ts'

export function checkOwnServices(topology: Topology): readonly Finding[] {
  const { services, findings } = readDeclaredServices(topology)
  return [
    ...findings,
    ...services.flatMap(service => [...checkService(service, services), ...checkData(service)]),
  ]
}

/** Folders that a restore must never empty. */
const SYSTEM_FOLDER =
  /^\/(bin|boot|dev|etc|home|lib|opt|proc|root|run|sbin|srv|sys|tmp|(usr|var)(\/(bin|lib|local|log|share))?)$/

function checkData({ name, path, data, members }: OwnService): readonly Finding[] {
  if (!data) return []
  const refuse = (message: string, help: string) => [
    createFinding('RB1420', [...path, 'data'], `'data' of ${name} ${message}`, help),
  ]
  const ways = { copy: ['stop'], dump: ['load', 'folder', 'count'], elsewhere: [], disposable: [] }
  const [way, further = []] = Object.entries<string[]>(ways).find(([key]) => key in data) ?? []
  if (way === undefined)
    return refuse('does not say how it is backed up', "write 'copy', 'dump', 'elsewhere' or 'disposable'")
  const stray = Object.keys(data).find(key => key !== way && !further.includes(key))
  if (stray !== undefined)
    return refuse(`has '${way}', which does not go with '${stray}'`, 'delete one of them')
  if (way === 'dump' && data.load === undefined)
    return refuse('could be dumped, and never restored', "add 'load'")
  const folder = members
    .map(getDataFolder)
    .find(one => one !== undefined && (!/^(\/\w[\w.@+-]*)+$/.test(one) || SYSTEM_FOLDER.test(one)))
  return folder === undefined
    ? []
    : refuse(
        `names '${folder}', which a restore would empty`,
        `name a folder of its own, without a final slash, such as /var/lib/${name}`,
      )
}

function checkService(service: OwnService, all: readonly OwnService[]): readonly Finding[] {
  const { name, path, needed, members } = service
  const { handOver, leader } = members[0]?.commands ?? {}
  if (all.find(other => other.name === name) !== service)
    return [
      createFinding('RB1420', path, `two services are called ${name}`, 'declare it once, for all its hosts'),
    ]
  if (handOver !== undefined && leader === undefined) {
    const message = `nothing tells on which member of ${name} 'handOver' is to run`
    return [createFinding('RB1420', [...path, 'handOver'], message, "add 'leader'")]
  }
  if (needed > members.length) {
    const message = `${name} needs ${needed} members, and has ${members.length}`
    return [createFinding('RB1420', [...path, 'needs'], message, "add hosts, or lower 'needs'")]
  }
  if (needed < members.length || needed === 1) return []
  const message = `${name} needs all its ${needed} members, so each restart costs its quorum`
  return [createFinding('RB1421', path, message, "add a member, or lower 'needs'")]
}
