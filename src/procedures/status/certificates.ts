/**
 * Builds the status rows for the TLS certificates of the open-source registry and the stacks. (UCP and DTR have their own rows.)
 * Also decides which expiring certificates a repair may replace.
 */
import { listClusterManagers } from '../../compile/clusterSpec.ts'
import type { StatusRow } from '../../compile/product.ts'
import { servedCertificateFact } from '../../os/certificate.ts'
import { getProperty } from '../../os/text.ts'
import { checkHolds } from '../../plan/check.ts'
import { type Facts, factQuery, lookUpAnswer } from '../../plan/fact.ts'
import type { HostName, FactRef, Step } from '../../plan/step.ts'
import { isAbout } from '../../plan/stepId.ts'
import type { StackSpec } from '../../playbook/stacks.ts'
import type { Topology } from '../../playbook/topology.ts'
import { buildRegistryHostChecks } from '../../products/registry/desiredState.ts'
import { registryPaths } from '../../products/registry/paths.ts'
import { findClientUrl } from '../../products/stacks/request.ts'
import { isEndingSoon } from '../../plan/limits.ts'
import { asDtrTopology, dtrWebCertificateQuery } from '../../products/dtr/queries.ts'
import { clockFact } from '../../os/facts.ts'
import { computeDtrChanges } from '../apply/dtr/changes.ts'
import { findManagersAwaitingNewCa } from '../../diagnosis/ucpNodes.ts'
import { ucpWebCertificateQuery } from '../../products/ucp/facts.ts'
import { willChangeCertificate } from '../apply/dtr/weakPoint.ts'
import { buildCertificateRow } from './certificateRow.ts'

export const REGISTRY_CERTIFICATE = 'registry certificate'
export const nameStackCertificate = ({ name }: StackSpec): string => `certificate of stack ${name}`

function listRegistryCertificateQueries({ registry }: Topology) {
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
    const certificate = lookUpAnswer(query, facts)
    return certificate ? buildCertificateRow(item, query.host, certificate) : []
  })
}

/**
 * Lists the registry members whose certificate expires soon, and for which the playbook changes only the certificate and its key.
 */
function listMembersToRenew(topology: Topology, facts: Facts): readonly HostName[] {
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

function listEnterpriseCertificateQueries({ ucp, dtr }: Topology) {
  return {
    ucp: ucp?.certificates ? ucp.managers.map(host => ucpWebCertificateQuery(ucp, host)) : [],
    dtr: dtr?.certificates ? dtr.replicas.map(dtrWebCertificateQuery) : [],
  }
}

/**
 * Lists the queries from which a repair learns which installed certificates expire soon, and so may be replaced from the
 * playbook.
 */
export function listRenewalQueries(topology: Topology): readonly FactRef[] {
  const ofEnterprise = Object.values(listEnterpriseCertificateQueries(topology)).flat()
  const clocks = ofEnterprise.map(({ host }) => factQuery(clockFact, host))
  return [...listRegistryCertificateQueries(topology), ...ofEnterprise, ...clocks]
}

/**
 * Lists the playbook sections ('ucp', 'dtr', 'registry') whose certificate expires soon and can be replaced by a repair.
 * A certificate that brings a new CA for UCP, or a new host name for DTR, can be installed only by `runbook apply`.
 */
export function listRenewableSections(topology: Topology, facts: Facts): readonly string[] {
  const { ucp } = topology
  const dtr = asDtrTopology(topology)
  const isEnding = (section: 'ucp' | 'dtr'): boolean =>
    listEnterpriseCertificateQueries(topology)[section].some(query => {
      const certificate = lookUpAnswer(query, facts)
      const { askedMs: nowMs = NaN } = lookUpAnswer(factQuery(clockFact, query.host), facts) ?? {}
      return certificate && isEndingSoon(certificate, nowMs)
    })
  const dtrChanges = dtr && isEnding('dtr') ? computeDtrChanges(dtr, facts) : undefined
  const isRenewable = {
    ucp:
      ucp &&
      isEnding('ucp') &&
      willChangeCertificate({ ucp }, facts) &&
      findManagersAwaitingNewCa(ucp, facts).length === 0,
    dtr: dtrChanges?.changesCertificate && !dtrChanges.changesHostName,
    registry: listMembersToRenew(topology, facts).length > 0,
  }
  return Object.entries(isRenewable).flatMap(([section, is]) => (is ? section : []))
}

/** True if a step only replaces a certificate that expires soon. */
export function renewsEndingCertificate(step: Step, topology: Topology, facts: Facts): boolean {
  const { kind, host } = step
  if (kind === 'registry.member') return listMembersToRenew(topology, facts).includes(host)
  if (kind === 'ucp.recertify') return listRenewableSections(topology, facts).includes('ucp')
  return (
    kind === 'dtr.reconfigure' &&
    isAbout(step, 'front') &&
    listRenewableSections(topology, facts).includes('dtr')
  )
}
