/**
 * The record of what was applied. The playbook is the desired state, and may have edits that were never applied.
 * The record has the configuration that the cluster was built with, which a repair restores. Only facts show the actual state.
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

/** Version 0.4.0 wrote format 1, with all keys. The new number keeps it from repairing without the keys that format 2 omits. */
const FORMAT = 'runbook.record/2'
const READABLE_FORMATS = ['runbook.record/1', FORMAT]
/** The largest timestamp of a JavaScript `Date`, and the highest revision that the schema allows. */
const MAX_REVISION = 8.64e15

/** The playbook's cluster sections as a run applied them, or began to. */
export interface PlaybookVersion {
  readonly sections: ClusterSections
  readonly run: string
  /** Start of the run, in RFC 3339 format. */
  readonly at: string
  readonly by: string
  /** The git commit of the playbook's folder, with its time in seconds since 1970. */
  readonly commit?: { readonly id: string; readonly seconds: number }
  /** The names of the playbook's stacks, and of former ones until they are pruned. Absent before version 0.5.0. */
  readonly stacks?: readonly string[]
  /** Absent in the records of earlier versions. */
  readonly machines?: readonly Machine[]
  /** True if the run applies the sections in full. False for a repair, `--only` or `--without`. */
  readonly isWhole: boolean
}

export interface ClusterRecord {
  /**
   * The highest revision wins. It is a timestamp in milliseconds, so a copy from before a total loss cannot outrank a new record.
   */
  readonly revision: number
  readonly applied?: PlaybookVersion
  /** Set while the hosts may be anywhere between `applied` and this playbook version. */
  readonly begun?: PlaybookVersion
  /** The managers and replica hosts that a recovery has dropped. Used only if the facts cannot show that. */
  readonly givenUp?: readonly HostName[]
  /** The machines that were declared lost and replaced, oldest first. */
  readonly former?: readonly FormerMachine[]
  /** Never stored. It makes a host's copy differ from the agreed record, so that the next run writes it anew. */
  readonly hadObsoleteSettings?: true
}

/**
 * A host's copy of the record: null if it has none, or the reason why it is unusable. 'wiped' hosts do not vote on the record; a
 * worker that is about to be promoted counts as one.
 */
type RecordCopy = ClusterRecord | null | 'wiped' | 'damaged' | 'from a later version'

/** The copy on each host that has answered. */
export type RecordCopies = ReadonlyMap<HostName, RecordCopy>

export const getRecordPath = (cluster: string): string => `/var/lib/runbook/applied.${cluster}.json`

/** Lists the hosts that keep the record. Workers keep none, so it costs the same in a swarm of any size. */
export function listRecordHosts({ roles, registry, services = [] }: Topology): readonly HostName[] {
  const members = ['manager', 'dtr', 'loadBalancer'].flatMap(role => roles[role] ?? [])
  const hosts = [...members, ...(registry?.hosts ?? [])]
  return [...new Set(hosts.length > 0 ? hosts : services.flatMap(service => service.hosts))].sort()
}

export function listRecordQueries(cluster: string, hosts: readonly HostName[]) {
  return hosts.map(host => factQuery(fileTextFact, host, { path: getRecordPath(cluster) }))
}

/** Returns the content of the record's file. */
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

/** Strips the keys that the record may no longer store. Version 0.4.0 wrote more keys. */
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
 * Returns the newest record that two hosts agree on, so that no single host can steer a repair. One host is enough if all others
 * are unreachable or wiped. Hosts that were given up cannot know that, so they do not vote on the `givenUp` list.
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

/** Returns the context's record, or else the record that the managers agree on, if the plan has queried it. */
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

/** Lists the machines that were given up, and that the playbook no longer has. The plan must have asked `listRecordHosts`. */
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

/** True if only one copy of the record is left, too few to be trusted while other hosts answer, and it matches these sections. */
export function doesSoleCopyMatchPlaybook(copies: RecordCopies, sections: ClusterSections): boolean {
  const { applied, begun } = findAgreedRecord(copies) ?? {}
  const isTrustedWithoutPlaybook = applied !== undefined || begun !== undefined
  if (isTrustedWithoutPlaybook) return false
  const [soleCopy, ...otherCopies] = listUsableCopies(copies)
  if (!soleCopy || otherCopies.length > 0) return false
  return isRecorded(soleCopy, sections)
}

/** Lists the hosts whose copy differs from the agreed record, or from each other's, and not just by being older. */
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

/** True if these sections are already recorded as applied, and no run is unfinished. */
export function isRecorded(record: ClusterRecord | undefined, sections: ClusterSections): boolean {
  return !!record?.applied && !record.begun && listEditedKeys(record.applied.sections, sections).length === 0
}

export function hasSameCommitAndStacks(a: Pick<PlaybookVersion, 'commit' | 'stacks'>, b: typeof a): boolean {
  return a.commit?.id === b.commit?.id && a.stacks?.join() === b.stacks?.join()
}

/** True if the record has exactly these machines, and no replacement machine is still waiting to be recorded. */
export function areMachinesRecorded(
  record: ClusterRecord | undefined,
  machines: readonly Machine[] = [],
): boolean {
  const hasSuccessors = record?.former?.some(({ successors }) => successors)
  return !hasSuccessors && canonicalJson(record?.applied?.machines ?? []) === canonicalJson(machines)
}

/** Returns the record to write at the start of a run. Only a full `apply` creates a cluster's first record. */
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

/** Returns the record to write when a run is rolled back. Its version counts as begun, since the hosts may keep a part of it. */
export function withRunUndone(record: ClusterRecord | undefined, runs: readonly string[], nowMs: number) {
  if (!record?.applied || record.begun || !runs.includes(record.applied.run)) return record
  return { ...record, revision: getNextRevision(record, nowMs), begun: { ...record.applied, isWhole: false } }
}

/** Returns the record to write after a successful run. */
export function withRunDone(record: ClusterRecord | undefined, run: string, nowMs: number) {
  const hasAppliedWholePlaybook = record?.begun?.run === run && record.begun.isWhole
  if (!record?.begun || !hasAppliedWholePlaybook) return record
  const { begun: applied, former: earlier = [], ...rest } = record
  const former = earlier
    .filter(old => isWatched(old, nowMs) && !applied.machines?.some(one => hasSameAddress(one, old)))
    .map(({ successors: _, ...old }) => old)
  return { ...rest, revision: getNextRevision(record, nowMs), applied, ...(former.length > 0 && { former }) }
}

/** Returns the record to write after a successful plan, without the stacks that the plan has pruned. */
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

/** Lists the excluded hosts that a plan removes from the swarm or from DTR. */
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

/** Returns the record to write after a successful plan, with the hosts that it has rejoined taken off `givenUp`. */
export function withHostsRejoined(record: ClusterRecord | undefined, { steps }: Plan, nowMs: number) {
  const isRejoined = (host: HostName): boolean =>
    steps.some(step => step.host === host && ['manager', 'dtr'].includes(getEffects(step).joins ?? ''))
  if (!record?.givenUp?.some(isRejoined)) return record
  const givenUp = record.givenUp.filter(host => !isRejoined(host))
  return { ...record, revision: getNextRevision(record, nowMs), givenUp }
}

/** Notes machines that are gone for good. `status` then watches for their return, and `repair` stops them. */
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
