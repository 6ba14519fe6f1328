import { machineQuery } from '../../os/facts.ts'
import { lookUpAnswer, factQuery, type Facts } from '../../plan/fact.ts'
import type { FactRef, HostName } from '../../plan/step.ts'
import { engineFact } from '../../products/docker/facts.ts'
import { swarmQuery, type MemberNode, swarmMembersFact } from '../../products/docker/swarmFacts.ts'
import { portsFact, replicaFact, settingsFact } from '../../products/dtr/facts.ts'
import { allServicesQuery } from '../../products/stacks/allServices.ts'
import { storedLicenseQuery } from '../../products/ucp/cluster.ts'
import {
  ucpNodeQuery,
  ucpConfigFact,
  controllerPortFact,
  certificateNamesFact,
} from '../../products/ucp/facts.ts'

export interface Admin {
  readonly username: string
  readonly password: { readonly secret: string }
}

/** Returns the first queries for adopting a cluster. They go to the one manager whose address the user gave. */
export function listFirstQueries(host: HostName): readonly FactRef[] {
  return [machineQuery(host), swarmQuery(host), factQuery(swarmMembersFact, host)]
}

/** Returns the swarm's nodes sorted by hostname; undefined if the host is not a manager or sees no leader. */
export function listSwarmNodes(host: HostName, facts: Facts): readonly MemberNode[] | undefined {
  const nodes = lookUpAnswer(factQuery(swarmMembersFact, host), facts)
  return nodes && nodes.length > 0 ? nodes : undefined
}

export function listNodeDiscoveryQueries(hosts: readonly HostName[]): readonly FactRef[] {
  return hosts.flatMap(host => [
    machineQuery(host),
    factQuery(engineFact, host),
    swarmQuery(host),
    ucpNodeQuery(host),
    factQuery(controllerPortFact, host),
    factQuery(replicaFact, host),
    factQuery(portsFact, host),
    storedLicenseQuery(host),
    allServicesQuery(host),
  ])
}

export interface FoundReplica {
  readonly host: HostName
  readonly id: string
  readonly version: string
  readonly running: boolean
  readonly httpPort: number | null
  readonly httpsPort: number | null
  readonly repository: string
}

export function listDtrReplicasOnHosts(hosts: readonly HostName[], facts: Facts): readonly FoundReplica[] {
  const noPorts = { httpPort: null, httpsPort: null, repository: '' }
  return hosts.flatMap(host => {
    const portsById = lookUpAnswer(factQuery(portsFact, host), facts)
    return Object.entries(lookUpAnswer(factQuery(replicaFact, host), facts) ?? {})
      .filter(([, { containers }]) => containers > 0)
      .map(([id, { version, running }]) => ({ host, id, version, running, ...(portsById?.[id] ?? noPorts) }))
  })
}

export function findControllerPort(hosts: readonly HostName[], facts: Facts): number | undefined {
  const ports = hosts.map(host => lookUpAnswer(factQuery(controllerPortFact, host), facts)?.port)
  return ports.find(port => port) ?? undefined
}

/** Returns queries for the names in UCP's certificate and, given an admin login, for the Kubernetes pod range and DTR's settings. */
export function listProductQueries(
  hosts: readonly HostName[],
  facts: Facts,
  admin: Admin | undefined,
): readonly FactRef[] {
  const port = findControllerPort(hosts, facts)
  const managers = hosts.filter(host => lookUpAnswer(factQuery(controllerPortFact, host), facts))
  const certificateQueries =
    port === undefined ? [] : managers.map(host => factQuery(certificateNamesFact, host, { port }))
  if (admin === undefined) return certificateQueries
  return [
    ...certificateQueries,
    ...(port === undefined ? [] : managers.slice(0, 1).map(host => queryPodRange(host, port, admin))),
    ...listDtrReplicasOnHosts(hosts, facts).flatMap(({ host, httpsPort }) =>
      httpsPort === null ? [] : queryDtrSettings(host, httpsPort, admin),
    ),
  ]
}

/** Queries the section of UCP's configuration that contains the address range of Kubernetes pods. */
export function queryPodRange(host: HostName, port: number, { username, password }: Admin) {
  const login = { port, username, password: { ...password } }
  return factQuery(ucpConfigFact, host, { ...login, section: 'cluster_config', key: 'pod_cidr' })
}

export function queryDtrSettings(host: HostName, port: number, { username, password }: Admin) {
  return factQuery(settingsFact, host, { port, username, password: { ...password } })
}
