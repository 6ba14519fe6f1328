import { embedScript } from '../../embed/script.ts'
import { usedHosts } from '../../compile/usedHosts.ts'
import { factQuery, type Fact } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'

export const READ_DATA_FOLDER_SCRIPT = embedScript('products/docker/readDataFolder.sh')

export type StoppedEngineState = {
  /** False if Docker's data folder could not be read. The other fields are then meaningless. */
  readonly readable: boolean
  readonly member: boolean
  readonly manager: boolean
  /**
   * True if the swarm uses autolock. This is detected by checking whether the manager's key file is encrypted, because Docker
   * does not report the setting while the swarm has no leader.
   */
  readonly autolock?: true
  readonly containers: { readonly [name: string]: { readonly version: string; readonly httpsPort?: number } }
  /** The last known managers of this node's swarm, as ADDRESS:PORT. */
  readonly peers?: readonly string[]
  /** Unix time of the last write to the tables of a DTR replica on this host. */
  readonly writtenSeconds?: number
}

export const stoppedEngineFact: Fact<StoppedEngineState> = {
  name: 'docker.asleep',
  subject: (_, host) => `the data folder of Docker Engine on ${host}`,
  about:
    "The state that a stopped Docker Engine has on disk: {readable, member, manager, autolock?, containers: {name: {version, httpsPort}}, peers?, writtenSeconds?}. containers: only UCP's controller and DTR. peers: the managers that the engine last knew. writtenSeconds: when DTR's database was last written on this host.",
  scope: 'host',
  probe: () => ({ argv: ['sh', '-c', READ_DATA_FOLDER_SCRIPT, 'runbook-docker-asleep'] }),
  parse(exit) {
    const lines = exit.stdout.trim().split('\n')
    const containers = lines.flatMap(line => {
      const [, name, image = '', port = ''] = /^container (\S+) (\S*) ?(\d*)$/.exec(line) ?? []
      const version = image.slice(image.lastIndexOf(':') + 1)
      return name === undefined
        ? []
        : [[name, { version, ...(port && { httpsPort: Number(port) }) }] as const]
    })
    const readValues = (key: string) =>
      lines.flatMap(line => (line.startsWith(`${key} `) ? line.slice(key.length + 1) : []))
    const [peers, [written]] = [readValues('peer').sort(), readValues('written')]
    return {
      readable: exit.code === 0 && lines.at(-1) === 'end' && !lines.includes('unreadable'),
      member: lines.includes('member'),
      manager: lines.includes('manager'),
      ...(lines.includes('autolock') && { autolock: true }),
      containers: Object.fromEntries(containers.sort(([a], [b]) => (a < b ? -1 : 1))),
      ...(peers.length > 0 && { peers }),
      ...(written !== undefined && { writtenSeconds: Number(written) }),
    }
  },
}

export function stoppedEngineQuery(host: HostName) {
  return factQuery(stoppedEngineFact, host)
}

export function listReplicaIds(containers: StoppedEngineState['containers']): readonly string[] {
  return [
    ...new Set(Object.keys(containers).flatMap(name => /^dtr-.*-([0-9a-f]{12})$/.exec(name)?.[1] ?? [])),
  ]
}

/** Returns the hosts to search for a leftover DTR replica: those that the playbook lists without giving them a role. */
export function listUnassignedHostsToSearchForDtr(topology: Topology): readonly HostName[] {
  const { docker, dtr, roles } = topology
  const hasRole = (host: HostName): boolean =>
    docker.hosts.includes(host) || roles['loadBalancer']?.includes(host) === true
  return dtr ? usedHosts(topology).filter(host => !hasRole(host)) : []
}
