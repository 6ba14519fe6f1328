/** The certificates that the open registry and the stacks serve. UCP and DTR have facts of their own. */
import { listClusterManagers } from '../../compile/clusterSpec.ts'
import type { StatusRow } from '../../compile/product.ts'
import { servedCertificateFact } from '../../os/certificate.ts'
import { getProperty } from '../../os/text.ts'
import { checkHolds } from '../../plan/check.ts'
import { type Facts, factQuery, lookUpAnswer } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { StackSpec } from '../../playbook/stacks.ts'
import type { Topology } from '../../playbook/topology.ts'
import { buildRegistryHostChecks } from '../../products/registry/desiredState.ts'
import { registryPaths } from '../../products/registry/paths.ts'
import { findClientUrl } from '../../products/stacks/request.ts'

export const REGISTRY_CERTIFICATE = 'registry certificate'
export const nameStackCertificate = ({ name }: StackSpec): string => `certificate of stack ${name}`

export function listRegistryCertificateQueries({ registry }: Topology) {
  if (!registry?.certificates) return []
  return registry.hosts.map(host =>
    factQuery(servedCertificateFact, host, { url: `https://127.0.0.1:${registry.port}/` }),
  )
}

export function listServedCertificates(topology: Topology) {
  const ofStacks = (topology.stacks ?? []).flatMap(spec => {
    const url = findClientUrl(spec)
    if (!url?.startsWith('https:')) return []
    return listClusterManagers(topology).map(host => ({
      item: nameStackCertificate(spec),
      query: factQuery(servedCertificateFact, host, { url }),
    }))
  })
  return [
    ...listRegistryCertificateQueries(topology).map(query => ({ item: REGISTRY_CERTIFICATE, query })),
    ...ofStacks,
  ]
}

export function buildServedCertificateRows(topology: Topology, facts: Facts): readonly StatusRow[] {
  return listServedCertificates(topology).flatMap(({ item, query }) => {
    const endsAt = lookUpAnswer(query, facts)?.expires
    if (endsAt === undefined) return []
    return { item, host: query.host, state: 'ok', detail: `ends ${endsAt.slice(0, 10)}`, endsAt }
  })
}

/** Lists the registry's members whose certificate is ending, and to which the playbook brings another one and no further edit. */
export function listMembersToRenew(topology: Topology, facts: Facts): readonly HostName[] {
  const { registry } = topology
  if (!registry) return []
  const lacksOnlyCertificate = (host: HostName): boolean => {
    const unmet = buildRegistryHostChecks(topology, registry, host).filter(check => !checkHolds(check, facts))
    const paths = unmet.map(({ args }) => getProperty(args, 'path'))
    const { certificate, key } = registryPaths
    return paths.includes(certificate) && paths.every(path => path === certificate || path === key)
  }
  const ending = listRegistryCertificateQueries(topology).filter(
    query => lookUpAnswer(query, facts)?.isEnding,
  )
  return ending.map(({ host }) => host).filter(lacksOnlyCertificate)
}
