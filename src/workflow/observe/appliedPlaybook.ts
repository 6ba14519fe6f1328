/**
 * The playbook may contain edits that have not been applied yet. This module works out the "baseline": the description of the
 * cluster that matches what its healthy hosts actually run. `runbook status`, repairs, drills and backups use the baseline,
 * whereas `runbook apply` and `runbook plan` use the playbook as it is written.
 */
import type { Io } from '../../adapters/terminal/io.ts'
import type { Edit } from '../../compile/repair.ts'
import { listHealthyMembersToRemove } from '../../diagnosis/absentMembers.ts'
import { listInstallationQueries, listViolatedKeys } from '../../diagnosis/contradictions.ts'
import {
  type ClusterRecord,
  findAgreedRecord,
  isRecorded,
  listEditedKeys,
  listRecordHosts,
  listRecordQueries,
  readRecordCopies,
} from '../../diagnosis/record.ts'
import {
  listEditsThatBlockNewRegistryHosts,
  listClashQueries,
  listRunningValueQueries,
} from '../../diagnosis/runningValues.ts'
import { findManagersAwaitingNewCa } from '../../diagnosis/ucpNodes.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { checkHolds } from '../../plan/check.ts'
import type { Facts } from '../../plan/fact.ts'
import { compareVersions } from '../../plan/version.ts'
import type { StackSpec } from '../../playbook/stacks.ts'
import type { Topology } from '../../playbook/topology.ts'
import { needsStorageMigration } from '../../procedures/apply/dtr/changes.ts'
import { findSettingsOfStorageThatDtrUses } from '../../procedures/apply/dtr/storageFindings.ts'
import { observeStacks } from '../../procedures/apply/stacks/observation.ts'
import { listStacksNeedingNewRelease } from '../../procedures/apply/stacks/rollout.ts'
import { listWorkersToPromote } from '../../procedures/apply/ucp/promote.ts'
import { buildCertificateServedCheck } from '../../products/ucp/customCertificate.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { chooseUncontradictedBaseline, createWitness, withRunningValues } from './baselineCandidates.ts'
import { describeRun, getRecordOfLastApplyByHost, withWipedHostsMarked } from './checkRecord.ts'
import { isCheckoutOlder } from './headCommit.ts'
import { type Connection, openHostSessions } from './hostSessions.ts'
import type { ValidPlaybook } from './load.ts'
import type { Observation } from './observation.ts'
import type { HostsRead } from './readHosts.ts'
import { listSucceededMachines, withRemovalOf, withSuccessors } from '../../diagnosis/successors.ts'
import { readVersionsOfLostProducts } from './versionsOfBackup.ts'
import { listClusterManagers } from '../../compile/clusterSpec.ts'
import { swarmQuery, swarmNodesQuery } from '../../products/docker/swarmFacts.ts'

export interface Planned {
  readonly playbook: ValidPlaybook
  readonly hosts: HostsRead
}

/**
 * Playbook keys that all load balancers share. If such a key was edited, repairing one host would also roll the edit out to the
 * healthy load balancers.
 */
const KEY_SHARED_BY_BALANCERS = /^loadBalancer|externalUrl$/

/**
 * Returns the playbook without the edits that have not been applied to the cluster yet.
 * If the playbook has no such edits, `topology` stays the same object.
 * Only an edited playbook causes extra queries to the hosts, and these queries contain no secrets.
 */
export async function chooseBaseline(
  playbook: ValidPlaybook,
  observation: Pick<Observation, 'facts' | 'unreachable' | 'firstRound'>,
  connection: Connection,
  io: Io,
  record = findAgreedRecord(getRecordOfLastApplyByHost(playbook, observation)),
): Promise<ValidPlaybook> {
  const { cluster } = playbook
  if (playbook.baseline || !cluster) return playbook
  const succeeded = listSucceededMachines(playbook.topology, record)
  const current = record && withSuccessors(record, cluster.sections, playbook.topology, observation.facts)
  const baseline = await leaveOutEdits({ ...playbook, cluster }, observation, connection, io, current)
  // Query the managers now. Reverting the playbook's edits may have brought back a manager that we have not queried yet.
  const nodeQueries =
    succeeded.length > 0
      ? listClusterManagers(baseline.topology).flatMap(host => [swarmQuery(host), swarmNodesQuery(host)])
      : []
  const facts =
    nodeQueries.length > 0
      ? await createWitness(playbook, observation, connection).read(nodeQueries)
      : observation.facts
  return { ...baseline, topology: withRemovalOf(succeeded, baseline.topology, facts) }
}

async function leaveOutEdits(
  playbook: ValidPlaybook & Required<Pick<ValidPlaybook, 'cluster'>>,
  observation: Pick<Observation, 'facts' | 'unreachable'>,
  connection: Connection,
  io: Io,
  record: ClusterRecord | undefined,
): Promise<ValidPlaybook> {
  const { cluster, ...rest } = playbook
  const { topology: asWritten, folder } = playbook
  const { facts } = observation
  const { stacks, leftOutPlaybookKeys: stackKeys } = leaveOutUnappliedStackEdits(asWritten, facts, record)
  const last = record?.begun ?? record?.applied
  const recordedKeys = last ? listEditedKeys(last.sections, cluster.sections) : []
  const isOlder = recordedKeys.length + stackKeys.length > 0 && isCheckoutOlder(folder, last?.commit)
  const written = { ...playbook, cluster, isOlder }
  const witness = createWitness(written, observation, connection)
  const { contradiction, ...recorded } = await chooseUncontradictedBaseline(written, record ?? {}, witness)
  // Ask the hosts explicitly what they run, so that the result does not depend on which queries the current command has sent.
  const ofMembers =
    recordedKeys.length > 0 ? await witness.read(listRunningValueQueries(recorded.topology)) : facts
  const backedUp = record?.applied ? {} : await readVersionsOfLostProducts(playbook, facts, connection, io)
  const { sections, effective, topology } = await withRunningValues(
    written,
    recorded,
    ofMembers,
    witness,
    backedUp,
  )

  const settings = findSettingsOfStorageThatDtrUses(asWritten, facts)
  const listStorageKey = ({ storage }: Topology) =>
    needsStorageMigration(storage, settings) ? ['storage'] : []
  const { ucpKeys, ...ofUcp } = leaveOutUcpEdits(topology, facts, record)
  const baselineFacts = topology === asWritten ? facts : await witness.read(listClashQueries(topology))
  const violatedKeys = [
    ...(isRecorded(record, cluster.sections) ? [] : listViolatedKeys(topology, witness.listAnswers())),
    ...listEditsThatBlockNewRegistryHosts(topology, baselineFacts),
    ...listStorageKey(topology),
  ]
  const leftOutKeys = [
    ...listEditedKeys(effective, cluster.sections),
    ...listStorageKey(asWritten),
    ...listEditsThatBlockNewRegistryHosts(asWritten, facts).filter(key => key === 'storage'),
    ...ucpKeys,
    ...stackKeys,
    ...(listHealthyMembersToRemove(asWritten, facts).length > 0 ? ['absent'] : []),
  ].filter(key => !violatedKeys.includes(key))
  const unfollowedKeys = listEditedKeys(isOlder && last ? last.sections : sections, effective).filter(
    key => !ucpKeys.includes(key),
  )
  const unavoidableEditKeys = [...new Set([...unfollowedKeys, ...violatedKeys])]
  const keys = [...new Set([...leftOutKeys, ...unavoidableEditKeys])].sort()
  const findings = [
    ...(playbook.findings ?? []),
    ...noteEditsLeftOut([...new Set(leftOutKeys)]),
    ...(last && contradiction ? [warnOfOutdatedRecord(describeRun(last), contradiction)] : []),
    ...warnThatRepairAppliesPlaybookEdits(unavoidableEditKeys),
  ]
  if (keys.length === 0) return { ...playbook, findings, baseline: {} }

  // An edit of 'docker.version' is harmless here, because a repair never upgrades Docker on a healthy host.
  const isEntangled =
    violatedKeys.some(key => key !== 'docker.version') ||
    unfollowedKeys.some(key => isOlder || KEY_SHARED_BY_BALANCERS.test(key))
  const withStacks = {
    ...topology,
    ...ofUcp,
    ...(stacks && { stacks }),
    ...(asWritten.withoutPush && { withoutPush: asWritten.withoutPush }),
    ...(asWritten.stillServing && { stillServing: asWritten.stillServing }),
  }
  const isSame = topology === asWritten && stackKeys.length + ucpKeys.length === 0
  const edit = classifyEdit(keys, topology, written, record)
  // Leave out the `cluster` property, so that a run does not mark the playbook's edits as being applied.
  return {
    ...rest,
    topology: isSame ? asWritten : withStacks,
    findings,
    baseline: { edit, unavoidableEditKeys, isEntangled },
  }
}

/** Reverts the unapplied edits to stacks. An edited stack keeps its running release, and a new stack is dropped. */
function leaveOutUnappliedStackEdits(topology: Topology, facts: Facts, record: ClusterRecord | undefined) {
  const runningReleases = mapEditedStacksToRunningRelease(topology, facts)
  const addedStacks = listStacksAddedSinceLastApply(topology, facts, record)
  const keepRunningRelease = (stack: StackSpec): StackSpec => {
    const release = runningReleases.get(stack)
    return release === undefined ? stack : { ...stack, release }
  }
  const changedStacks = [...runningReleases.keys(), ...addedStacks]
  return {
    stacks: topology.stacks?.filter(stack => !addedStacks.includes(stack)).map(keepRunningRelease),
    leftOutPlaybookKeys: changedStacks.map(({ name }) => `stacks.${name}`),
  }
}

function mapEditedStacksToRunningRelease(topology: Topology, facts: Facts) {
  const edited = listStacksNeedingNewRelease(topology, facts)
  return new Map(edited.map(({ written: stack, present: runningRelease }) => [stack, runningRelease?.number]))
}

function listStacksAddedSinceLastApply(topology: Topology, facts: Facts, record: ClusterRecord | undefined) {
  const { begun: unfinishedApply, applied: finishedApply } = record ?? {}
  const stackNamesOfLastApply = (unfinishedApply ?? finishedApply)?.stacks
  const added = observeStacks(topology, facts).filter(({ spec, releases, live }) => {
    const wasNeverDeployed = releases?.length === 0 && Object.keys(live?.services ?? {}).length === 0
    return stackNamesOfLastApply?.includes(spec.name) === false && wasNeverDeployed
  })
  return added.map(({ written: declaredStack }) => declaredStack)
}

/**
 * Reverts two kinds of UCP edits that have not taken effect yet: promoting a worker, and switching to a new
 * certificate authority.
 */
function leaveOutUcpEdits(topology: Topology, facts: Facts, record: ClusterRecord | undefined) {
  const { ucp } = topology
  if (!ucp) return { ucpKeys: [] as string[] }
  const appliedManagers = [record?.applied?.sections.ucp?.['managers']].flat()
  const isPromoting = listWorkersToPromote(topology, ucp, facts).some(
    ({ hostname }) => !appliedManagers.includes(hostname),
  )
  const { certificates, ...withoutCertificates } = ucp
  const isCaWaiting =
    certificates !== undefined &&
    findManagersAwaitingNewCa(ucp, facts).length > 0 &&
    !ucp.managers.some(host => checkHolds(buildCertificateServedCheck(ucp, certificates, host), facts))
  return {
    ...(isPromoting && { keepsRoles: true as const }),
    ...(isCaWaiting && { ucp: withoutCertificates }),
    ucpKeys: [...(isPromoting ? ['ucp.managers'] : []), ...(isCaWaiting ? ['ucp.certificates'] : [])],
  }
}

function classifyEdit(
  keys: readonly string[],
  baseline: Topology,
  { topology: asWritten, isOlder }: { readonly topology: Topology; readonly isOlder: boolean },
  { applied, begun }: Partial<ClusterRecord> = {},
): Edit {
  const changes = (['ucp', 'dtr', 'registry'] as const).flatMap(name => {
    const [running, wished] = [baseline[name]?.version, asWritten[name]?.version]
    return running && wished
      ? { key: `${name}.version`, wished, order: compareVersions(wished, running) }
      : []
  })
  // Without a known git commit, detect an outdated checkout by its versions: it asks for an older UCP or DTR than is running.
  // The open-source registry does not count, because it may be downgraded on purpose.
  const isBehind =
    !applied?.commit && changes.some(({ key, order }) => order < 0 && key !== 'registry.version')
  if (isOlder || isBehind) return { is: 'older checkout', keys }
  const begunKeys = applied && begun ? listEditedKeys(applied.sections, begun.sections) : []
  const upgrades = changes.filter(({ order }) => order > 0).map(({ key, wished }) => [key, wished] as const)
  return {
    is: keys.some(key => begunKeys.includes(key)) ? 'half applied' : 'waiting',
    keys,
    ...(upgrades.length > 0 && { upgrades: Object.fromEntries(upgrades) }),
  }
}

/**
 * Connects to the hosts, and returns the playbook without the edits that have not been applied yet. For commands that have not
 * queried the hosts to make a plan.
 */
export async function readPlaybookWithoutUnappliedEdits(
  playbook: ValidPlaybook,
  io: Io,
  hostsToAsk = listRecordHosts(playbook.topology),
): Promise<ValidPlaybook> {
  const { topology, without, folder } = playbook
  const readOnly = 'look'
  await using connection = await openHostSessions({ ...topology, without }, folder, io, undefined, readOnly)
  const { runtime, sessions } = connection
  const answers = await readFactsFromHosts(listRecordQueries(topology.name, hostsToAsk), runtime, sessions)
  const copies = readRecordCopies(topology.name, hostsToAsk, answers.facts)
  // Check whether the hosts without a copy of the last applied settings were wiped.
  // Normally two copies must agree, but a single copy is trusted if all other hosts were wiped.
  const withoutCopy = hostsToAsk.filter(host => copies.get(host) === null)
  const facts = await createWitness(playbook, answers, connection).read(
    withoutCopy.flatMap(host => listInstallationQueries(topology, host)),
  )
  const recordOfLastApply = findAgreedRecord(withWipedHostsMarked(copies, topology, facts))
  return await chooseBaseline(playbook, answers, connection, io, recordOfLastApply)
}

function noteEditsLeftOut(keys: readonly string[]): readonly Finding[] {
  if (keys.length === 0) return []
  const message = `this plan uses the last applied playbook, and ignores your edit of ${keys.join(', ')}`
  return [createFinding('RB1280', [], message, 'only `runbook apply` applies edits to the playbook')]
}

function warnOfOutdatedRecord(run: string, contradiction: string): Finding {
  const message = `this plan uses the current playbook, since the playbook applied ${run} is out of date: ${contradiction}`
  const help = "the next full `runbook apply` updates the hosts' copy of the playbook"
  return createFinding('RB1284', [], sanitizeOutput(message), help)
}

function warnThatRepairAppliesPlaybookEdits(editedKeys: readonly string[]): readonly Finding[] {
  if (editedKeys.length === 0) return []
  const message = `a repaired host gets ${editedKeys.join(', ')} from the playbook, including an edit that the other hosts do not have yet`
  const adviceToRevertEdit = 'to repair without that edit, revert it first'
  return [createFinding('RB1284', [], message, adviceToRevertEdit)]
}
