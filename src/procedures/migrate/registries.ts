import type { ImageRegistry } from '../../plan/step.ts'
import type { RegistrySpec, ReplicaSpec, Topology } from '../../playbook/topology.ts'
import { formatEndpoint } from '../../products/balancer/pools.ts'
import type { DtrTopology } from '../../products/dtr/queries.ts'
import { chooseTestAccount } from '../../products/registry/facts.ts'

export const TEST_IMAGE_REPOSITORY = 'runbook/check'

/**
 * Returns how to connect to DTR for copying images. Uses the replicas' addresses, since DTR's host name may point at the new registry.
 * @param caReplica the replica that provides the CA certificate if the playbook has none
 */
export function buildDtrEndpoint({ topology, ucp, dtr }: DtrTopology, caReplica: ReplicaSpec): ImageRegistry {
  const { adminUsername: username, adminPassword: password } = ucp
  return {
    url: dtr.externalUrl,
    members: dtr.replicas.map(({ host, httpsPort }) => hostEndpoint(topology, host, httpsPort)),
    ca: dtr.certificates?.ca ?? {
      fact: { fact: 'dtr.ca', host: caReplica.host, args: { port: caReplica.httpsPort } },
      pick: 'pem',
    },
    login: { username, password },
    // List repositories through DTR's own API, because the standard catalog API is for administrators only and omits empty ones.
    repositories: '/api/v0/repositories',
  }
}

/** Returns how to connect to the open-source registry for copying images. Any user will do, since all users have full access. */
export function buildRegistryEndpoint(topology: Topology, spec: RegistrySpec): ImageRegistry {
  const login = chooseTestAccount(spec)
  return {
    url: spec.externalUrl,
    members: spec.hosts.map(host => hostEndpoint(topology, host, spec.port)),
    ...(spec.certificates && { ca: spec.certificates.ca }),
    ...(login && { login }),
  }
}

export function mapRegistryHostsToEndpoints(
  topology: Topology,
  { hosts, port }: RegistrySpec,
): { readonly [name: string]: string } {
  return Object.fromEntries(hosts.map(host => [host, hostEndpoint(topology, host, port)]))
}

function hostEndpoint(topology: Topology, host: string, port: number): string {
  return formatEndpoint(topology.hosts[host]?.address ?? host, port)
}
