/**
 * Finds the description of the cluster that matches what its healthy hosts actually run. The candidates are the current playbook
 * and the earlier versions of it that the hosts store.
 */
import { getClusterSectionName, getClusterSpec } from '../../compile/clusterSpec.ts'
import {
  type ClusterSections,
  pickClusterSections,
  withMembersOf,
  withRecordedValues,
  withReplicaPorts,
} from '../../diagnosis/clusterSections.ts'
import {
  type Contradiction,
  listDoubtsThatOldVirtualIpIsInUse,
  isWiped,
  listQueriesToTellWhichTopologyRuns,
  listEvidenceAgainstTopology,
} from '../../diagnosis/contradictions.ts'
import { type ClusterRecord, listEditedKeys } from '../../diagnosis/record.ts'
import {
  findOtherReplicaPorts,
  findNfsStorageStillInUse,
  listQueriesForFormerNfsExport,
  listRunningVersions,
} from '../../diagnosis/runningValues.ts'
import { checkHolds } from '../../plan/check.ts'
import { factKey, type Facts } from '../../plan/fact.ts'
import type { FactRef, HostName } from '../../plan/step.ts'
import { compareVersions } from '../../plan/version.ts'
import type { Topology } from '../../playbook/topology.ts'
import { needsStorageMigration } from '../../procedures/apply/dtr/changes.ts'
import { findSettingsOfStorageThatDtrUses } from '../../procedures/apply/dtr/storageFindings.ts'
import { products } from '../../procedures/catalog/products.ts'
import type { StorageSettings } from '../../products/dtr/settings.ts'
import { buildNodeByNameCheck } from '../../products/swarm/checks.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import { indexFactDefinitions } from './connect.ts'
import type { Connection } from './hostSessions.ts'
import type { ValidPlaybook } from './load.ts'
import type { Observation } from './observation.ts'

export interface WrittenPlaybook extends Pick<ValidPlaybook, 'topology' | 'without'> {
  readonly cluster: NonNullable<ValidPlaybook['cluster']>
  /**
   * True if this git checkout is older than the commit that was last applied to the hosts.
   * Its differences from the hosts are then ignored, since they are not intended edits.
   */
  readonly isOlder: boolean
}

/** A candidate for the baseline. */
export interface Candidate {
  readonly sections: ClusterSections
  /**
   * The settings that are actually in effect: `sections`, with some keys taken from the current playbook (see `RECORD_RULES`).
   */
  readonly effective: ClusterSections
  readonly topology: Topology
}

/**
 * Finds out which version of the playbook the healthy hosts are running. Returns the first of these that fits:
 * 1. The last completed `runbook apply`.
 * 2. That version, plus the sections that a later, unfinished apply has already changed.
 * 3. The whole version of the unfinished apply.
 * 4. The current playbook. `contradiction` then says why the versions stored on the hosts do not fit.
 */
export async function chooseUncontradictedBaseline(
  written: WrittenPlaybook,
  { applied, begun }: Pick<ClusterRecord, 'applied' | 'begun'>,
  witness: Witness,
): Promise<Candidate & { readonly contradiction?: string }> {
  const { sections } = written.cluster
  const playbook = { sections, effective: sections, topology: written.topology }
  if (!applied) return playbook
  const versions = [applied, begun].flatMap(version => version?.sections ?? [])
  const testVersion = (recorded: ClusterSections) =>
    testRecordAgainstHosts(written, recorded, versions, witness)
  const asApplied = await testVersion(applied.sections)
  if (!begun) {
    const candidate = asApplied.isAgreed ? asApplied.candidate : playbook
    const isRecordUnused = listEditedKeys(candidate.sections, sections).length === 0
    const contradiction = isRecordUnused ? asApplied.contradictions[0]?.why : undefined
    return { ...candidate, ...(contradiction && { contradiction }) }
  }
  const { topology } = asApplied.candidate
  const asBegun = await overlayRecordOnPlaybook(written, begun.sections)
  const hasGrown = asBegun !== undefined && (await witness.hasManagerJoined(topology, asBegun.topology))
  if (asApplied.isAgreed && !hasGrown) return asApplied.candidate
  const isReached = ([name]: readonly [string, unknown]) =>
    (hasGrown && name === getClusterSectionName(topology)) ||
    asApplied.contradictions.some(({ key }) => key.split('.')[0] === name)
  const reached = Object.fromEntries(Object.entries(begun.sections).filter(isReached))
  const halfway = await testVersion({ ...applied.sections, ...reached })
  const testedVersions = [halfway, await testVersion(begun.sections), await testVersion(sections)]
  // Fall back to the half-applied version. If nothing matches, the last apply has stopped in the middle of a playbook section.
  return (testedVersions.find(({ isAgreed }) => isAgreed) ?? halfway).candidate
}

type Witness = ReturnType<typeof createWitness>

/**
 * Returns an object that queries the hosts to find out which of several cluster descriptions is actually running. It caches the
 * answers.
 */
export function createWitness(
  written: Pick<ValidPlaybook, 'topology' | 'without'>,
  observation: Pick<Observation, 'facts' | 'unreachable'>,
  { runtime, sessions }: Connection,
) {
  const facts = new Map(observation.facts)
  const silent = new Set([...written.without, ...observation.unreachable.keys()])
  const read = async (wanted: readonly FactRef[]): Promise<Facts> => {
    const queries = wanted.filter(query => !silent.has(query.host) && !facts.has(factKey(query)))
    const definitions = indexFactDefinitions(products)
    const answers = await readFactsFromHosts(queries, { ...runtime, facts: definitions }, sessions)
    for (const [key, value] of answers.facts) facts.set(key, value)
    for (const host of answers.unreachable.keys()) silent.add(host)
    return new Map(facts)
  }
  const ask = (candidate: Topology, rival: Topology) =>
    read(listQueriesToTellWhichTopologyRuns(candidate, rival))
  return {
    read,
    listAnswers: (): Facts => new Map(facts),
    /** True if the playbook has been edited to take a role away from an unreachable or wiped host. */
    async isLostHostReplaced(recorded: Topology): Promise<boolean> {
      const answers = await ask(recorded, written.topology)
      const isLost = (host: HostName): boolean => silent.has(host) || isWiped(recorded, answers, host)
      return Object.entries(recorded.roles).some(([role, hosts]) =>
        hosts.some(host => isLost(host) && !written.topology.roles[role]?.includes(host)),
      )
    },
    /**
     * True if an unfinished apply has already added a new manager to the swarm.
     * That manager affects the quorum even while it is stopped.
     */
    async hasManagerJoined(applied: Topology, begun: Topology): Promise<boolean> {
      const managers = getClusterSpec(applied)?.managers ?? []
      const added = getClusterSpec(begun)?.managers.filter(host => !managers.includes(host)) ?? []
      const checks = added.flatMap(host =>
        managers.map(manager => buildNodeByNameCheck(manager, host, { role: 'manager' })),
      )
      const answers = await read(checks.map(({ is: _, ...query }) => query))
      return checks.some(check => checkHolds(check, answers))
    },
    async contradict(topology: Topology, rivals: readonly Topology[]) {
      const contradictions: Contradiction[] = []
      for (const rival of rivals.filter(one => one !== topology))
        contradictions.push(...listEvidenceAgainstTopology(topology, rival, await ask(topology, rival)))
      return [...contradictions, ...listDoubtsThatOldVirtualIpIsInUse(topology, written.topology, facts)]
    },
  }
}

/**
 * Checks whether the settings that the hosts have stored match what the hosts actually run.
 * On a mismatch, it tries again with the host lists from the current playbook.
 * If the playbook replaces a lost host, those lists are used from the start, because the repair needs the replacement.
 * @param versions all versions of the settings that the hosts have stored
 */
async function testRecordAgainstHosts(
  written: WrittenPlaybook,
  recorded: ClusterSections,
  versions: readonly ClusterSections[],
  witness: Witness,
) {
  const { sections } = written.cluster
  const whole = await overlayRecordOnPlaybook(written, recorded)
  const keepMembers = (one: ClusterSections) => one
  const takeMembers = (one: ClusterSections) => withMembersOf(sections, one)
  const needsNewMembers = !whole || (!written.isOlder && (await witness.isLostHostReplaced(whole.topology)))
  let first: { readonly candidate: Candidate; readonly contradictions: readonly Contradiction[] } | undefined
  for (const vary of needsNewMembers ? [takeMembers] : [keepMembers, takeMembers]) {
    const candidate = await overlayRecordOnPlaybook(written, vary(recorded))
    if (!candidate) continue
    const others = await Promise.all(
      versions.filter(one => one !== recorded).map(one => overlayRecordOnPlaybook(written, vary(one))),
    )
    const rivals = [written.topology, ...others.flatMap(one => one?.topology ?? [])]
    const contradictions = await witness.contradict(candidate.topology, rivals)
    first ??= { candidate, contradictions }
    if (contradictions.length === 0) return { ...first, candidate, isAgreed: true }
  }
  // If the stored settings do not make a valid playbook, use the current playbook.
  // Keep them anyway, to show which keys were edited.
  const unfollowed = { sections: recorded, effective: sections, topology: written.topology }
  return first ? { ...first, isAgreed: false } : { candidate: unfollowed, contradictions: [], isAgreed: true }
}

/**
 * Applies the settings that the hosts have stored on top of the current playbook. Returns undefined if the result is not a valid
 * playbook.
 */
async function overlayRecordOnPlaybook(
  playbook: WrittenPlaybook,
  recorded: ClusterSections,
  runningStorage?: object,
): Promise<Candidate | undefined> {
  const { written: document, sections: declared, resolveWith: resolveTopologyIfValid } = playbook.cluster
  // As a fallback, use the playbook's own `loadBalancer` section.
  // The hosts store only part of that section, which may not be enough for another kind of load balancer or frontend.
  const { loadBalancer } = declared
  const fallbackIfRecordedBalancerIsInvalid = loadBalancer ? [{ ...recorded, loadBalancer }] : []
  for (const overrides of [recorded, ...fallbackIfRecordedBalancerIsInvalid]) {
    const effective = pickClusterSections(withRecordedValues(document, overrides))
    const changesNothing = !runningStorage && listEditedKeys(effective, declared).length === 0
    const topology = changesNothing
      ? playbook.topology
      : await resolveTopologyIfValid(overrides, runningStorage)
    if (topology) return { sections: recorded, effective, topology }
  }
  return undefined
}

/**
 * Updates a cluster description with what the hosts actually run: the UCP and DTR versions, DTR's ports and the image storage.
 * If UCP or DTR is not running, its version may be lowered to that of the backup (or else of the playbook).
 * The reason is that a backup must be restored with the version that made it.
 */
export async function withRunningValues(
  written: WrittenPlaybook,
  candidate: Candidate,
  facts: Facts,
  witness: Witness,
  backedUp: { readonly ucp?: string; readonly dtr?: string } = {},
) {
  const running = listRunningVersions(candidate.topology, facts)
  const versions = (['ucp', 'dtr'] as const).flatMap(name => {
    const [recorded, wished] = [
      candidate.topology[name]?.version,
      backedUp[name] || written.topology[name]?.version,
    ]
    if (recorded === undefined || running[name].length > 1) return []
    const isLowered = wished !== undefined && !written.isOlder && compareVersions(wished, recorded) < 0
    const version = running[name][0] ?? (isLowered ? wished : recorded)
    return version === recorded ? [] : { name, version }
  })
  const withVersions = (sections: ClusterSections): ClusterSections => ({
    ...sections,
    ...Object.fromEntries(versions.map(({ name, version }) => [name, { ...sections[name], version }])),
  })
  const ports = findOtherReplicaPorts(candidate.topology, facts)
  const withValues = (sections: ClusterSections) => withReplicaPorts(ports, withVersions(sections))
  const settings = findSettingsOfStorageThatDtrUses(written.topology, facts)
  const { kind, url, path }: StorageSettings = settings?.storage ?? { kind: '' }
  // DTR may be using a different storage than the playbook says. We adopt that storage only if it is a folder or an NFS export.
  // An object store such as S3 needs access keys, which only the playbook can provide.
  const hasMoved =
    needsStorageMigration(written.topology.storage, settings) && ['local', 'path', 'nfs'].includes(kind)
  const storage = hasMoved
    ? { kind, ...(kind === 'nfs' ? { url } : { path }) }
    : findNfsStorageStillInUse(
        candidate.topology,
        await witness.read(listQueriesForFormerNfsExport(candidate.topology, facts)),
      )
  if (versions.length + ports.size === 0 && !storage) return candidate
  const resolved = await overlayRecordOnPlaybook(written, withValues(candidate.effective), storage)
  return resolved ? { ...resolved, sections: withValues(candidate.sections) } : candidate
}
