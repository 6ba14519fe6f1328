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
   * True if the hosts were last set up from a later git commit than this checkout. Wherever the playbook differs from the hosts,
   * it is then outdated rather than edited, so all its differences are ignored.
   */
  readonly isOlder: boolean
}

/** A candidate for the baseline. */
export interface Candidate {
  readonly sections: ClusterSections
  /**
   * The settings that are actually in effect. They can differ from `sections`, because some keys are always taken from the
   * current playbook. `RECORD_RULES` defines which keys these are.
   */
  readonly effective: ClusterSections
  readonly topology: Topology
}

/**
 * Returns the first of these cluster descriptions that no healthy host contradicts:
 * 1. The settings of the last completed `runbook apply`.
 * 2. If a later apply was started but not finished: the same settings, plus the sections that it has already changed.
 * 3. All settings of that unfinished apply.
 * 4. The current playbook. `contradiction` then says why the settings stored on the hosts are out of date.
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
  // If no version matches the hosts, the unfinished apply stopped in the middle of a playbook section. Assume the half-applied
  // version.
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
    /**
     * True if a host is unreachable or wiped, and the current playbook has taken away one of the roles that the host has in
     * `recorded`.
     */
    async isLostHostReplaced(recorded: Topology): Promise<boolean> {
      const answers = await ask(recorded, written.topology)
      const isLost = (host: HostName): boolean => silent.has(host) || isWiped(recorded, answers, host)
      return Object.entries(recorded.roles).some(([role, hosts]) =>
        hosts.some(host => isLost(host) && !written.topology.roles[role]?.includes(host)),
      )
    },
    /**
     * True if an unfinished apply was adding a manager, and the swarm already lists that manager. Such a manager counts toward
     * the quorum even while it is stopped.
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
 * Checks whether settings that the hosts have stored match what the hosts actually run. The settings are tried first as they are,
 * and then with the lists of hosts taken from the current playbook. If the playbook replaces a lost host, the first try is
 * skipped, because that replacement is part of the repair.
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
  // If the settings that the hosts have stored do not yield a valid playbook, fall back to the current playbook. Keep the stored
  // settings, though, since they still show which keys were edited.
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
  // The hosts store only some of the load balancer's settings. If the playbook now has another kind of load balancer or another
  // frontend, these settings may lack required keys. So fall back to the playbook's own `loadBalancer` section.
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
 * Updates a cluster description with what the hosts actually run: the versions of UCP and DTR, DTR's ports, and the folder or NFS
 * export that holds the images.
 * If UCP or DTR is not running, the version in `backedUp` (or else in the playbook) is used if it is lower than the
 * description's. That is because a backup is restored with the version that made it.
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
