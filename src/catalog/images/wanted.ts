import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import { compareVersions } from '../../plan/version.ts'
import type { Topology } from '../../playbook/topology.ts'
import { withDtrVersion, getDtrImageRepository, dtrUpgradePath } from '../dtr/upgradePath.ts'
import { observeMembership } from '../dtr/members.ts'
import { askReplica, asDtrTopology } from '../dtr/questions.ts'
import type { UpgradePath } from '../hops.ts'
import { askUcpNode } from '../ucp/facts.ts'
import { ucpSpecAtVersion, getUcpImageOrganization } from '../ucp/hops.ts'
import { planUcpUpgradePath } from '../ucp/plays/upgrade.ts'
import { planInterleavedUpgrade } from '../upgrades/climb.ts'
import type { UpgradeComponent } from '../upgrades/rules.ts'
import type { Release } from './release.ts'

export interface NeededRelease extends Release {
  readonly host: HostName
}

/** Lists, per host, the releases that the plan will install. Skips running versions and unreachable hosts. */
export function listNeededReleases(topology: Topology, facts: Facts): readonly NeededRelease[] {
  const upgrades = planInterleavedUpgrade(topology, facts)?.moves
  const listUpgradeVersions = (part: UpgradeComponent, path: UpgradePath | undefined): readonly string[] =>
    upgrades?.filter(upgrade => upgrade.part === part).map(upgrade => upgrade.to) ??
    (path?.kind === 'hops' ? path.versions : [])
  return [
    ...listNeededUcpReleases(topology, facts, listUpgradeVersions),
    ...listNeededDtrReleases(topology, facts, listUpgradeVersions),
  ]
}

type ListUpgradeVersions = (part: UpgradeComponent, path: UpgradePath | undefined) => readonly string[]

function listNeededUcpReleases(
  topology: Topology,
  facts: Facts,
  listUpgradeVersions: ListUpgradeVersions,
): readonly NeededRelease[] {
  const { ucp } = topology
  if (!ucp) return []
  const upgradeVersions = listUpgradeVersions('ucp', planUcpUpgradePath(ucp, facts))
  return [...ucp.managers, ...ucp.workers].flatMap(host => {
    const node = lookUpAnswer(askUcpNode(host), facts)
    if (node === undefined) return []
    // A new node joins after the upgrade, so it needs only the final version.
    const versions =
      node === null
        ? [ucp.version]
        : upgradeVersions.filter(version => compareVersions(version, node.version) > 0)
    return versions.map(version => ({ host, ...describeUcpRelease(topology, version) }))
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
  const { version: running, newest } = observeMembership(dtrTopology, facts)
  const upcoming = listUpgradeVersions(
    'dtr',
    running === undefined ? undefined : dtrUpgradePath(running, dtr.version, newest),
  )
  return dtr.replicas.flatMap(({ host, id }) => {
    const parts = lookUpAnswer(askReplica({ host }), facts)
    if (parts === undefined) return []
    const replica = parts?.[id]
    const isInstalled = replica !== undefined && replica.containers > 0
    // A new replica joins at the version that the other replicas run, and is then upgraded with them.
    const versions = isInstalled ? upcoming : [...new Set([running ?? dtr.version, ...upcoming])]
    return versions
      .filter(
        version => !isInstalled || replica.version === '' || compareVersions(version, replica.version) > 0,
      )
      .map(version => ({ host, ...describeDtrRelease(topology, version) }))
  })
}

function describeUcpRelease({ ucp }: Topology, version: string): Release {
  const vendorRepository = getUcpImageOrganization(version)
  const repository = ucp ? ucpSpecAtVersion(ucp, version).repository : vendorRepository
  return describeRelease('ucp', version, repository, vendorRepository)
}

function describeDtrRelease({ dtr }: Topology, version: string): Release {
  const vendorRepository = getDtrImageRepository(version)
  const repository = dtr ? withDtrVersion(dtr, version).repository : vendorRepository
  return describeRelease('dtr', version, repository, vendorRepository)
}

function describeRelease(
  product: Release['product'],
  version: string,
  repository: string,
  vendorRepository: string,
): Release {
  const image = `${repository}/${product}:${version}`
  return { product, version, image, ...(repository !== vendorRepository && { mirror: repository }) }
}
