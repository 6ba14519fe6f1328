/**
 * Reads and updates the "record": a file on the hosts that describes the configuration that runbook last applied to the cluster.
 * A repair restores this configuration rather than the playbook's, because the playbook may have edits that were never applied.
 * The record does not describe the hosts' actual state, which only live queries can show.
 */
import { fileTextFact } from '../os/facts.ts'
import { getProperty } from '../os/text.ts'
import { canonicalJson, digest } from '../plan/canonical.ts'
import { isObject } from '../plan/check.ts'
import { factQuery, type Facts, lookUpAnswer } from '../plan/fact.ts'
import type { HostName, Plan } from '../plan/step.ts'
import { parseStored } from '../plan/stored.ts'
import { type ClusterSections, pickClusterSections } from './clusterSections.ts'
import type { Topology } from '../playbook/topology.ts'
import { getEffects } from '../products/stepEffects.ts'
import { type FormerMachine, hasSameAddress, isSameMachine, isWatched } from './machines.ts'
import type { Machine } from '../plan/machine.ts'
import { cacheByPair, cacheByText } from '../plan/cached.ts'
import { listClusterManagers } from '../compile/clusterSpec.ts'

/**
 * runbook 0.4.0 wrote format 1, which has all playbook keys. Format 2 omits some keys.
 * The format number was raised so that 0.4.0 rejects the new files, instead of repairing a cluster with those keys missing.
 */
const FORMAT = 'runbook.record/2'
const READABLE_FORMATS = ['runbook.record/1', FORMAT]
/** The largest timestamp of a JavaScript `Date`, and the highest revision that the schema allows. */
const MAX_REVISION = 8.64e15

/** A snapshot of the playbook's cluster settings, taken when a run started to apply them. */
export interface PlaybookVersion {
  readonly sections: ClusterSections
  readonly run: string
  /** Start of the run, in RFC 3339 format. */
  readonly at: string
  readonly by: string
  /** The git commit of the playbook's folder, with its time in seconds since 1970. */
  readonly commit?: { readonly id: string; readonly seconds: number }
  /**
   * The names of the playbook's stacks. A stack that was deleted from the playbook stays in this list until `--prune` removes it
   * from the swarm. runbook versions before 0.5.0 did not write this field.
   */
  readonly stacks?: readonly string[]
  /** The cluster's machines, with their addresses and roles. Older runbook versions did not write this field. */
  readonly machines?: readonly Machine[]
  /** True if the run applies the whole playbook. False for a repair, and for a run that is limited by `--only` or `--without`. */
  readonly isWhole: boolean
}

export interface ClusterRecord {
  /**
   * When the hosts' copies of this file differ, the copy with the highest revision wins. The revision is a timestamp in
   * milliseconds rather than a counter. A counter would restart after the loss of all hosts, and an old copy could then win.
   */
  readonly revision: number
  readonly applied?: PlaybookVersion
  /**
   * The settings that a run has started to apply but not finished. Each host may have the old settings, these settings, or a mix.
   */
  readonly begun?: PlaybookVersion
  /**
   * The managers and DTR hosts that were removed from the cluster during a recovery.
   * This list is only a fallback for when the hosts' current state does not show who was removed.
   */
  readonly givenUp?: readonly HostName[]
  /** The machines that the user has declared lost and replaced with new hosts, oldest first. */
  readonly former?: readonly FormerMachine[]
  /**
   * Makes the next run rewrite a host's file that still contains obsolete keys.
   * The flag works by making that copy differ from the other hosts' copies. It is never written to disk.
   */
  readonly hadObsoleteSettings?: true
}

/**
 * One host's copy of the stored cluster description. Null means that the file is missing, and a string says why it is unusable.
 * A 'wiped' host has no vote when the copies are compared. A worker that is about to become a manager counts as 'wiped' too.
 */
type RecordCopy = ClusterRecord | null | 'wiped' | 'damaged' | 'from a later version'

/** Maps each host that answered to its copy of the stored cluster description. */
export type RecordCopies = ReadonlyMap<HostName, RecordCopy>

export const getRecordPath = (cluster: string): string => `/var/lib/runbook/applied.${cluster}.json`

/**
 * Lists the hosts that store a copy of the cluster description.
 * Plain workers are left out, so that reading and writing the description takes no longer in a large swarm than in a small swarm.
 */
export function listRecordHosts({ roles, registry, services = [] }: Topology): readonly HostName[] {
  const members = ['manager', 'dtr', 'loadBalancer'].flatMap(role => roles[role] ?? [])
  const hosts = [...members, ...(registry?.hosts ?? [])]
  return [...new Set(hosts.length > 0 ? hosts : services.flatMap(service => service.hosts))].sort()
}

export function listRecordQueries(cluster: string, hosts: readonly HostName[]) {
  return hosts.map(host => factQuery(fileTextFact, host, { path: getRecordPath(cluster) }))
}

/** Wraps the cluster description with a format version and a checksum, ready to be written to the hosts as JSON. */
export function sealRecord(record: ClusterRecord): object {
  return { format: FORMAT, record, sha256: digest(record) }
}

function parseRecord(text: string): RecordCopy {
  const { content } = parseStored<{ format: string; record?: ClusterRecord; sha256?: string }>('record', text)
  if (!content) return 'damaged'
  const { format, record, sha256 } = content
  if (!READABLE_FORMATS.includes(format)) return 'from a later version'
  if (!record || digest(record) !== sha256) return 'damaged'
  const { applied, begun } = record
  const cleaned = {
    ...record,
    ...(applied && { applied: withoutObsoleteSettings(applied) }),
    ...(begun && { begun: withoutObsoleteSettings(begun) }),
  }
  return digest(cleaned) === sha256 ? record : { ...cleaned, hadObsoleteSettings: true }
}

/** runbook 0.4.0 stored more playbook keys on the hosts than we allow now. Returns a copy without those extra keys. */
function withoutObsoleteSettings(playbookVersion: PlaybookVersion): PlaybookVersion {
  const { sections, run, at, by, commit, stacks, machines, isWhole } = playbookVersion
  const source = {
    ...(commit && { commit: { id: commit.id, seconds: commit.seconds } }),
    ...(stacks && { stacks }),
    ...(machines && { machines }),
  }
  return { sections: pickClusterSections(sections), run, at, by, ...source, isWhole }
}

/** The hosts' copies usually have the same text, so it is parsed once, and they share one object. */
const parseCopy = cacheByText(parseRecord)

export function readRecordCopies(cluster: string, hosts: readonly HostName[], facts: Facts): RecordCopies {
  const copies = new Map<HostName, RecordCopy>()
  for (const query of listRecordQueries(cluster, hosts)) {
    const file = lookUpAnswer(query, facts)
    if (file === undefined) continue
    copies.set(query.host, file === null ? null : parseCopy(file.text))
  }
  return copies
}

const isUsableCopy = (copy: unknown): copy is ClusterRecord => isObject(copy)

export const listUsableCopies = (copies: RecordCopies): ClusterRecord[] =>
  [...copies.values()].filter(isUsableCopy)

const pickPlaybookVersions = ({ applied, begun }: ClusterRecord) => ({
  ...(applied && { applied }),
  ...(begun && { begun }),
})

/**
 * Returns the newest cluster description on which at least two hosts agree, so that no single host can dictate what a repair
 * does. One host is enough if all other hosts are unreachable or wiped.
 * Removed hosts have no vote on the list of removed hosts (`givenUp`), because they cannot know about their own removal.
 */
export function findAgreedRecord(copies: RecordCopies): ClusterRecord | undefined {
  const holders = [...copies.keys()].filter(host => isUsableCopy(copies.get(host)))
  const records = listUsableCopies(copies).sort((a, b) => b.revision - a.revision)
  const isAgreed = (record: ClusterRecord, pick: (one: ClusterRecord) => unknown, voterCount: number) => {
    const agrees = (other: ClusterRecord): boolean =>
      other === record || canonicalJson(pick(other)) === canonicalJson(pick(record))
    const notOlder = records.filter(({ revision }) => revision >= record.revision)
    return notOlder.filter(agrees).length >= Math.min(2, voterCount)
  }
  const listGivenUp = ({ givenUp = [] }: ClusterRecord) => givenUp
  const countHoldersLeft = (record: ClusterRecord): number =>
    holders.filter(host => !listGivenUp(record).includes(host)).length
  const survivorCount = [...copies.values()].filter(copy => copy !== 'wiped').length
  const ofVersions = records.find(record => isAgreed(record, pickPlaybookVersions, survivorCount))
  const ofGivenUp = records.find(record => isAgreed(record, listGivenUp, countHoldersLeft(record)))
  const ofFormer = records.find(record => isAgreed(record, ({ former = [] }) => former, survivorCount))
  if (!ofVersions && !ofGivenUp?.givenUp) return undefined
  return {
    revision: Math.max(
      ofVersions?.revision ?? 0,
      ofFormer?.former ? ofFormer.revision : 0,
      ofGivenUp?.givenUp ? ofGivenUp.revision : 0,
    ),
    ...(ofVersions && pickPlaybookVersions(ofVersions)),
    ...(ofFormer?.former && { former: ofFormer.former }),
    ...(ofGivenUp?.givenUp && { givenUp: ofGivenUp.givenUp }),
  }
}

const findRecordOnManagers = cacheByPair((topology: Topology, facts: Facts) =>
  findAgreedRecord(readRecordCopies(topology.name, listClusterManagers(topology), facts)),
)

/**
 * Returns the cluster description that runbook stored on the managers. Undefined if the managers were not queried for it.
 * @param record the description, if the caller has already read it
 */
export function findRecord({
  topology,
  facts,
  record,
}: {
  topology: Topology
  facts: Facts
  record?: ClusterRecord | undefined
}) {
  return record ?? findRecordOnManagers(topology, facts)
}

/**
 * Lists the machines that the user has declared lost and removed from the playbook. The list is stored on the hosts, so the
 * caller must have queried the stored cluster description on all hosts in `listRecordHosts`.
 */
export function listMachinesGivenUp(topology: Topology, facts: Facts): readonly FormerMachine[] {
  const copies = readRecordCopies(topology.name, listRecordHosts(topology), facts)
  const { former = [] } = findAgreedRecord(copies) ?? {}
  return former.filter(({ name }) => !Object.hasOwn(topology.hosts, name))
}

export function isGivenUpListUnconfirmed(copies: RecordCopies, agreedRecord: ClusterRecord): boolean {
  const { givenUp: listedHosts = [] } = agreedRecord
  const records = listUsableCopies(copies)
  const agreeing = records.filter(({ givenUp = [] }) => canonicalJson(givenUp) === canonicalJson(listedHosts))
  const doAllOtherHostsDisagree = agreeing.length === 1 && records.length > 1
  return listedHosts.length > 0 && doAllOtherHostsDisagree
}

/**
 * True if just one host has the stored cluster description, and that copy matches the playbook.
 * A single copy is normally not trusted, but here the playbook confirms it.
 */
export function doesSoleCopyMatchPlaybook(copies: RecordCopies, sections: ClusterSections): boolean {
  const { applied, begun } = findAgreedRecord(copies) ?? {}
  const isTrustedWithoutPlaybook = applied !== undefined || begun !== undefined
  if (isTrustedWithoutPlaybook) return false
  const [soleCopy, ...otherCopies] = listUsableCopies(copies)
  if (!soleCopy || otherCopies.length > 0) return false
  return isRecorded(soleCopy, sections)
}

/** Lists the hosts that disagree with the other hosts about the stored cluster description. A copy that is just older is fine. */
export function listDissentingHosts(copies: RecordCopies): readonly HostName[] {
  const agreed = findAgreedRecord(copies) ?? { revision: 0 }
  const summarize = (record: ClusterRecord): string =>
    canonicalJson([pickPlaybookVersions(record), record.givenUp ?? []])
  const isDissenting = (copy: RecordCopy | undefined): boolean =>
    isUsableCopy(copy) && copy.revision >= agreed.revision && summarize(copy) !== summarize(agreed)
  const hasSeveralCopies = listUsableCopies(copies).length > 1
  return hasSeveralCopies ? [...copies.keys()].filter(host => isDissenting(copies.get(host))) : []
}

/** Lists the keys that differ, such as 'loadBalancer.kind'. A section that only one side has is listed by its name. */
export function listEditedKeys(before: ClusterSections, after: ClusterSections): readonly string[] {
  const names = Object.keys({ ...before, ...after }).sort() as (keyof ClusterSections)[]
  return names.flatMap(name => {
    const [was, is] = [before[name], after[name]]
    if (!isObject(was) || !isObject(is)) return [name]
    const keys = Object.keys({ ...was, ...is }).sort()
    const edited = keys.filter(key => canonicalJson(was[key] ?? null) !== canonicalJson(is[key] ?? null))
    return edited.map(key => `${name}.${key}`)
  })
}

function getNextRevision(record: ClusterRecord | undefined, nowMs: number): number {
  return Math.min(Math.max(Math.floor(nowMs), (record?.revision ?? 0) + 1), MAX_REVISION)
}

/** True if these settings are the last applied settings, and no later run has started to change them. */
export function isRecorded(record: ClusterRecord | undefined, sections: ClusterSections): boolean {
  return !!record?.applied && !record.begun && listEditedKeys(record.applied.sections, sections).length === 0
}

export function hasSameCommitAndStacks(a: Pick<PlaybookVersion, 'commit' | 'stacks'>, b: typeof a): boolean {
  return a.commit?.id === b.commit?.id && a.stacks?.join() === b.stacks?.join()
}

/** True if the list of machines that the hosts store needs no update. */
export function areMachinesRecorded(
  record: ClusterRecord | undefined,
  machines: readonly Machine[] = [],
): boolean {
  const hasSuccessors = record?.former?.some(({ successors }) => successors)
  return !hasSuccessors && canonicalJson(record?.applied?.machines ?? []) === canonicalJson(machines)
}

/**
 * Returns the cluster description to store on the hosts when a run starts.
 * Only a full `runbook apply` can create the first description.
 */
export function withRunBegun(record: ClusterRecord | undefined, target: PlaybookVersion, nowMs: number) {
  const appliesWholePlaybook = target.isWhole
  const isAppliedAlready =
    isRecorded(record, target.sections) &&
    (!appliesWholePlaybook || areMachinesRecorded(record, target.machines))
  if (isAppliedAlready) return appliesWholePlaybook ? withNewCommitAndStacks(record, target, nowMs) : record
  const wouldFirstEntryClaimTooMuch = !appliesWholePlaybook && !record?.applied && !record?.begun
  if (wouldFirstEntryClaimTooMuch) return record
  return { ...record, revision: getNextRevision(record, nowMs), begun: target }
}

function withNewCommitAndStacks(record: ClusterRecord | undefined, current: PlaybookVersion, nowMs: number) {
  if (!record?.applied || hasSameCommitAndStacks(record.applied, current)) return record
  const applied = { ...current, run: record.applied.run }
  return { ...record, revision: getNextRevision(record, nowMs), applied }
}

/**
 * Returns the cluster description to store on the hosts when a run is rolled back.
 * The settings of that run are stored as partly applied, because the rollback may leave some of them in effect.
 */
export function withRunUndone(record: ClusterRecord | undefined, runs: readonly string[], nowMs: number) {
  if (!record?.applied || record.begun || !runs.includes(record.applied.run)) return record
  return { ...record, revision: getNextRevision(record, nowMs), begun: { ...record.applied, isWhole: false } }
}

/**
 * Returns the cluster description to store on the hosts after a successful run.
 * If the run applied the whole playbook, its settings become the last applied settings.
 */
export function withRunDone(record: ClusterRecord | undefined, run: string, nowMs: number) {
  const hasAppliedWholePlaybook = record?.begun?.run === run && record.begun.isWhole
  if (!record?.begun || !hasAppliedWholePlaybook) return record
  const { begun: applied, former: earlier = [], ...rest } = record
  const former = earlier
    .filter(old => isWatched(old, nowMs) && !applied.machines?.some(one => hasSameAddress(one, old)))
    .map(({ successors: _, ...old }) => old)
  return { ...rest, revision: getNextRevision(record, nowMs), applied, ...(former.length > 0 && { former }) }
}

/**
 * Returns the cluster description to store on the hosts after a successful run, without the stacks that `--prune` has removed.
 */
export function withStacksPruned(record: ClusterRecord | undefined, plan: Plan, nowMs: number) {
  const stacksToKeep = findStacksSparedByPrune(plan)
  const newestVersionKey = record?.begun ? 'begun' : 'applied'
  const newestVersion = record?.[newestVersionKey]
  if (!newestVersion?.stacks || !Array.isArray(stacksToKeep)) return record
  const stacks = newestVersion.stacks.filter(name => stacksToKeep.includes(name))
  const revision = getNextRevision(record, nowMs)
  return { ...record, revision, [newestVersionKey]: { ...newestVersion, stacks } }
}

function findStacksSparedByPrune({ steps }: Plan): unknown {
  const [noOtherStacksCheck] = steps.find(({ kind }) => kind === 'stack.remove')?.goal ?? []
  return getProperty(noOtherStacksCheck?.args, 'listed')
}

/** Lists the lost hosts that a plan removes from the swarm or from DTR without contacting them. */
export function listHostsGivenUpBy({ steps, without }: Plan, { roles }: Topology): readonly HostName[] {
  const droppedRoles = steps.flatMap(step => getEffects(step).givesUp ?? [])
  return (without?.hosts ?? []).filter(host => droppedRoles.some(role => roles[role]?.includes(host)))
}

export function withHostsGivenUp(
  record: ClusterRecord | undefined,
  hosts: readonly HostName[],
  nowMs: number,
) {
  const { givenUp: givenUpEarlier = [] } = record ?? {}
  if (hosts.every(host => givenUpEarlier.includes(host))) return record
  const givenUp = [...new Set([...givenUpEarlier, ...hosts])].sort()
  return { ...record, revision: getNextRevision(record, nowMs), givenUp }
}

/**
 * Returns the cluster description to store on the hosts after a successful run.
 * Hosts that have rejoined the swarm or DTR in this run are taken off the list of dropped hosts (`givenUp`).
 */
export function withHostsRejoined(record: ClusterRecord | undefined, { steps }: Plan, nowMs: number) {
  const isRejoined = (host: HostName): boolean =>
    steps.some(step => step.host === host && ['manager', 'dtr'].includes(getEffects(step).joins ?? ''))
  if (!record?.givenUp?.some(isRejoined)) return record
  const givenUp = record.givenUp.filter(host => !isRejoined(host))
  return { ...record, revision: getNextRevision(record, nowMs), givenUp }
}

/**
 * Adds machines that the user has declared lost to the stored cluster description.
 * If such a machine comes back, `runbook status` reports it, and `runbook repair` stops its services.
 */
export function withMachinesGivenUp(
  record: ClusterRecord | undefined,
  machines: readonly Omit<FormerMachine, 'givenUpAt'>[],
  nowMs: number,
): ClusterRecord | undefined {
  if (machines.length === 0) return record
  const givenUpAt = new Date(nowMs).toISOString()
  const earlier = (record?.former ?? []).filter(old => !machines.some(one => isSameMachine(one, old)))
  const former = [...earlier, ...machines.map(machine => ({ ...machine, givenUpAt }))]
  return { ...record, revision: getNextRevision(record, nowMs), former }
}

export function withMachineStopped(record: ClusterRecord | undefined, machine: Machine, nowMs: number) {
  if (!record?.former) return record
  const former = record.former.map(old => (isSameMachine(old, machine) ? { ...old, isStopped: true } : old))
  return { ...record, revision: getNextRevision(record, nowMs), former }
}
