import { readDtrMembership } from '../../../diagnosis/dtrMembers.ts'
import { planUcpUpgradePath } from '../../../diagnosis/ucpNodes.ts'
import { lookUpAnswer, type Facts } from '../../../plan/fact.ts'
import type { HostName } from '../../../plan/step.ts'
import { compareVersions } from '../../../plan/version.ts'
import type { Topology } from '../../../playbook/topology.ts'
import type { UpgradeComponent } from '../../../products/compatibility.ts'
import { dtrReplicaQuery, asDtrTopology } from '../../../products/dtr/queries.ts'
import {
  withDtrVersion,
  getDtrImageRepository,
  findDtrUpgradePath,
} from '../../../products/dtr/upgradePath.ts'
import type { UpgradePath } from '../../../products/hops.ts'
import type { Release } from '../../../products/images/release.ts'
import { ucpNodeQuery } from '../../../products/ucp/facts.ts'
import { ucpSpecAtVersion, getUcpImageOrganization } from '../../../products/ucp/upgradePath.ts'
import { planInterleavedUpgrade } from '../../upgrade/interleaved.ts'

export interface NeededRelease extends Release {
  readonly host: HostName
}

/** Lists the UCP and DTR versions whose images each host needs. Skips versions that already run, and unreachable hosts. */
export function listNeededReleases(topology: Topology, facts: Facts): readonly NeededRelease[] {
  const interleavedUpgrades = planInterleavedUpgrade(topology, facts)?.upgrades
  const listUpgradeVersions: ListUpgradeVersions = (product, upgradePath) => {
    if (interleavedUpgrades)
      return interleavedUpgrades.filter(({ component }) => component === product).map(({ to }) => to)
    return upgradePath?.kind === 'hops' ? upgradePath.versions : []
  }
  return [
    ...listNeededUcpReleases(topology, facts, listUpgradeVersions),
    ...listNeededDtrReleases(topology, facts, listUpgradeVersions),
  ]
}

type ListUpgradeVersions = (product: UpgradeComponent, path: UpgradePath | undefined) => readonly string[]

function listNeededUcpReleases(
  topology: Topology,
  facts: Facts,
  listUpgradeVersions: ListUpgradeVersions,
): readonly NeededRelease[] {
  const { ucp } = topology
  if (!ucp) return []
  const upgradeVersions = listUpgradeVersions('ucp', planUcpUpgradePath(ucp, facts))
  return [...ucp.managers, ...ucp.workers].flatMap(host => {
    const node = lookUpAnswer(ucpNodeQuery(host), facts)
    if (node === undefined) return []
    // A new UCP node joins only after the cluster is upgraded, so it needs only the images of the final version.
    const versions =
      node === null
        ? [ucp.version]
        : upgradeVersions.filter(version => compareVersions(version, node.version) > 0)
    return versions.map(version => {
      const { repository } = ucpSpecAtVersion(ucp, version)
      return { host, ...createRelease('ucp', version, repository, getUcpImageOrganization(version)) }
    })
  })
}

function listNeededDtrReleases(
  topology: Topology,
  facts: Facts,
  listUpgradeVersions: ListUpgradeVersions,
): readonly NeededRelease[] {
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology) return []
  const { dtr } = dtrTopology
  const { version: running, newest } = readDtrMembership(dtrTopology, facts)
  const upgradePath = running === undefined ? undefined : findDtrUpgradePath(running, dtr.version, newest)
  const upcoming = listUpgradeVersions('dtr', upgradePath)
  return dtr.replicas.flatMap(({ host, id }) => {
    const replicasOnHost = lookUpAnswer(dtrReplicaQuery({ host }), facts)
    if (replicasOnHost === undefined) return []
    const replica = replicasOnHost?.[id]
    const isInstalled = replica !== undefined && replica.containers > 0
    // A new replica joins at the version that the other replicas run, and is then upgraded with them.
    const versions = isInstalled ? upcoming : [...new Set([running ?? dtr.version, ...upcoming])]
    return versions
      .filter(
        version => !isInstalled || replica.version === '' || compareVersions(version, replica.version) > 0,
      )
      .map(version => {
        const { repository } = withDtrVersion(dtr, version)
        return { host, ...createRelease('dtr', version, repository, getDtrImageRepository(version)) }
      })
  })
}

function createRelease(
  product: Release['product'],
  version: string,
  repository: string,
  vendorRepository: string,
): Release {
  const image = `${repository}/${product}:${version}`
  return { product, version, image, ...(repository !== vendorRepository && { mirror: repository }) }
}
