import { answerTo, type Facts } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import { compareVersions } from '../../plan/version.ts'
import type { Topology } from '../../playbook/topology.ts'
import { atVersion as dtrAt, prefixOf as dtrPrefix, upgradePath as dtrPath } from '../dtr/hops.ts'
import { membersOf } from '../dtr/members.ts'
import { askReplica, wantedOf } from '../dtr/questions.ts'
import type { UpgradePath } from '../hops.ts'
import { askNode } from '../ucp/facts.ts'
import { atVersion as ucpAt, prefixOf as ucpPrefix } from '../ucp/hops.ts'
import { wayOf } from '../ucp/plays/upgrade.ts'
import { climbOf } from '../upgrades/climb.ts'
import type { Part } from '../upgrades/rules.ts'
import type { Release } from './release.ts'

export interface WantedRelease extends Release {
  readonly host: HostName
}

/** Lists, per host, the releases that the plan will install. Skips running versions and unreachable hosts. */
export function wantedReleases(topology: Topology, facts: Facts): readonly WantedRelease[] {
  const moves = climbOf(topology, facts)?.moves
  const hops = (part: Part, path: UpgradePath | undefined): readonly string[] =>
    moves?.filter(move => move.part === part).map(move => move.to) ??
    (path?.kind === 'hops' ? path.versions : [])
  return [...ucpReleases(topology, facts, hops), ...dtrReleases(topology, facts, hops)]
}

type Hops = (part: Part, path: UpgradePath | undefined) => readonly string[]

function ucpReleases(topology: Topology, facts: Facts, hops: Hops): readonly WantedRelease[] {
  const { ucp } = topology
  if (!ucp) return []
  const upcoming = hops('ucp', wayOf(ucp, facts))
  return [...ucp.managers, ...ucp.workers].flatMap(host => {
    const node = answerTo(askNode(host), facts)
    if (node === undefined) return []
    // A new node joins after the upgrade, so it needs only the final version.
    const versions =
      node === null ? [ucp.version] : upcoming.filter(version => compareVersions(version, node.version) > 0)
    return versions.map(version => ({ host, ...ucpRelease(topology, version) }))
  })
}

function dtrReleases(topology: Topology, facts: Facts, hops: Hops): readonly WantedRelease[] {
  const wanted = wantedOf(topology)
  if (!wanted) return []
  const { dtr } = wanted
  const { version: running, newest } = membersOf(wanted, facts)
  const upcoming = hops('dtr', running === undefined ? undefined : dtrPath(running, dtr.version, newest))
  return dtr.replicas.flatMap(({ host, id }) => {
    const parts = answerTo(askReplica({ host }), facts)
    if (parts === undefined) return []
    const replica = parts?.[id]
    const isInstalled = replica !== undefined && replica.containers > 0
    // A new replica joins with the version of the others and is then upgraded with them.
    const versions = isInstalled ? upcoming : [...new Set([running ?? dtr.version, ...upcoming])]
    return versions
      .filter(
        version => !isInstalled || replica.version === '' || compareVersions(version, replica.version) > 0,
      )
      .map(version => ({ host, ...dtrRelease(topology, version) }))
  })
}

function ucpRelease({ ucp }: Topology, version: string): Release {
  const at = ucp && ucpAt(ucp, version)
  return release('ucp', version, at?.repository ?? ucpPrefix(version), ucpPrefix(version))
}

function dtrRelease({ dtr }: Topology, version: string): Release {
  const at = dtr && dtrAt(dtr, version)
  return release('dtr', version, at?.repository ?? dtrPrefix(version), dtrPrefix(version))
}

function release(
  product: Release['product'],
  version: string,
  repository: string,
  vendorRepository: string,
): Release {
  const image = `${repository}/${product}:${version}`
  return { product, version, image, ...(repository !== vendorRepository && { mirror: repository }) }
}
