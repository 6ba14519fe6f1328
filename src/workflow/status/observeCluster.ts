import type { Io } from '../../adapters/terminal/io.ts'
import { diagnose } from '../../diagnosis/diagnose.ts'
import type { Diagnosis } from '../../diagnosis/diagnosis.ts'
import {
  type ClusterRecord,
  findAgreedRecord,
  listRecordHosts,
  listRecordQueries,
} from '../../diagnosis/record.ts'
import { listEditsThatBlockNewRegistryHosts } from '../../diagnosis/runningValues.ts'
import { comesFromPlaybook } from '../../plan/only.ts'
import type { FactRef } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listWantedProducts, products } from '../../procedures/catalog/products.ts'
import { cutOffFact } from '../../products/copy/facts.ts'
import type { AnswerMemory } from '../../run/answerMemory.ts'
import type { StatusReport } from '../../views/status.ts'
import { findLostImages } from '../backups/lostImages.ts'
import { chooseBaseline } from '../observe/appliedPlaybook.ts'
import { getRecordOfLastApplyByHost } from '../observe/checkRecord.ts'
import { type Connection } from '../observe/hostSessions.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import { findLossToRepairFirst } from '../observe/restorable.ts'
import { type Observation, observeHosts, type DataLossReport } from '../observe/observation.ts'
import { guardPlan, readHosts } from '../observe/readHosts.ts'
import { checkStore, type StoreCheck } from './backupStore.ts'
import { readForStatus } from './readForStatus.ts'
import { listBrokenHosts } from '../../procedures/catalog/healthyMembers.ts'
import type { Finding } from '../../findings/finding.ts'
import { askAfterFirstRound } from '../observe/askTwice.ts'
import { warnOfUnansweredQueries } from '../../diagnosis/unanswered.ts'
import { adviseOnUnrestoredVolumes } from './unrestoredVolumes.ts'
import { observeFormerMachines } from '../observe/formerMachines.ts'
import {
  listStacksFailingClients,
  listDueCommands,
  findCrashingDatabase,
} from '../../procedures/status/stacks.ts'
import type { Disk } from '../../compile/endpoint.ts'
import { listDisks, listEndingCertificates } from './runningOut.ts'
import { listRenewableSections } from '../../procedures/status/certificates.ts'
import { listDrift } from './drift.ts'
import { isLoginRefused } from '../../hosts/session.ts'
import { isImageSampleMisleading } from '../../diagnosis/failingMembers.ts'

/** The cluster's state as read from the hosts, its diagnosis, and the still open connection for making further plans. */
export interface StatusContext extends Pick<Observation, 'facts' | 'unreachable'> {
  /** The configuration that the cluster is compared with: normally the playbook as last applied, without pending edits. */
  readonly playbook: ValidPlaybook
  /** The steps that `runbook apply` would run for the current playbook file, including any pending edits. */
  readonly drift: StatusReport['drift']
  /**
   * The `runbook apply` plan for `playbook`, with the host state that it was made from.
   * This excludes the extra facts that `runbook status` reads for its health checks.
   */
  readonly observation: Observation
  readonly losses: readonly DataLossReport[]
  /** The warnings about the queries that the hosts have left unanswered. */
  readonly unchecked: readonly Finding[]
  readonly disks: readonly Disk[]
  readonly store: Omit<StoreCheck, 'facts'>
  readonly record: ClusterRecord | undefined
  readonly diagnosis: Diagnosis
  readonly connection: Connection
  readonly io: Io
}

export function listExpectedStatusQueries(topology: Topology): readonly FactRef[] {
  const ofProducts = listWantedProducts(topology).flatMap(
    product => product.listExpectedStatusQueries?.(topology) ?? [],
  )
  return [...ofProducts, ...listRecordQueries(topology.name, listRecordHosts(topology))]
}

/** Connects to the hosts, diagnoses the cluster and calls `use`. Disconnects when `use` is done. */
export async function inspectCluster<T>(
  playbookAsWritten: ValidPlaybook,
  io: Io,
  use: (context: StatusContext) => Promise<T>,
  memory?: AnswerMemory,
): Promise<T> {
  const options = { prefetch: listExpectedStatusQueries(playbookAsWritten.topology), isUrgent: true, memory }
  const connectReadOnly = (version: ValidPlaybook) => readHosts(version, products, 'look', io, options)
  const { playbook, hosts: opened } = await readForStatus(playbookAsWritten, connectReadOnly)
  await using hosts = opened
  return await observeCluster(playbook, hosts.observation, hosts, io).then(use)
}

/** Queries the hosts again over an open connection, and plans `runbook apply` from the fresh results. */
export async function observeAgain(
  playbook: ValidPlaybook,
  connection: Connection,
  io: Io,
): Promise<Observation> {
  const { topology, digest, without } = playbook
  const options = { without, prefetch: listExpectedStatusQueries(topology) }
  const { runtime, sessions } = connection
  const observed = await observeHosts(topology, digest, products, runtime, sessions, options)
  return guardPlan(observed, playbook, 'apply', connection, io)
}

/**
 * Diagnoses the cluster against its last applied configuration, after checking whether clients are served and data is intact.
 * All commands that need a diagnosis get it from here.
 */
export async function observeCluster(
  written: ValidPlaybook,
  asWritten: Observation,
  connection: Connection,
  io: Io,
): Promise<StatusContext> {
  const baseline = await chooseBaseline(written, asWritten, connection, io)
  const ofBaseline =
    baseline.topology === written.topology ? asWritten : await observeAgain(baseline, connection, io)
  // Use the current playbook if only that version fits the backup of a lost cluster, as `runbook restore` does.
  // This happens when the last applied playbook was read from a former manager.
  const fitsOnlyPlaybook =
    isClusterLostWithWayBack(ofBaseline, 'explain') && isClusterLostWithWayBack(asWritten, 'set')
  const [playbook, observation] = fitsOnlyPlaybook ? [written, asWritten] : [baseline, ofBaseline]
  const { topology, without } = playbook
  const record = findAgreedRecord(getRecordOfLastApplyByHost(playbook, observation))
  const [observed, formerMachines] = await Promise.all([
    readStatusFacts(topology, observation, connection),
    observeFormerMachines(written, asWritten, record, connection, io),
  ])
  const { unreachable } = observed
  const { facts, ...store } = await checkStore(playbook, observed, connection, io)
  const isRegistryInDoubt = observation.losses?.some(({ data }) =>
    data.is === 'lost' ? data.part !== 'volume' && data.part !== 'service' : data.is === 'unknown',
  )
  const lostImages =
    isRegistryInDoubt || isImageSampleMisleading(topology, facts)
      ? undefined
      : await findLostImages(playbook, facts, observation.knownLoss?.loss, connection, io)
  const losses = [...(observation.losses ?? []), ...(lostImages ? [lostImages] : [])]
  const restorable = findLossToRepairFirst(losses)
  const lostHosts = [...new Set([...without, ...observation.unreachable.keys()])].sort()
  const isInstalling = record?.begun !== undefined && !record.applied
  // Check whether a pending edit, such as a new registry secret, keeps new registry hosts from joining.
  // This needs the facts for the last applied playbook, which also cover the hosts that the edit has removed.
  const hasClash =
    observation !== asWritten && listEditsThatBlockNewRegistryHosts(topology, observation.facts).length > 0
  const disks = listDisks(playbook, facts, io)
  const diagnosis = diagnose(
    { topology, facts, lost: lostHosts },
    {
      data: restorable?.data ?? { is: 'intact' },
      record,
      ...formerMachines,
      mayStepsBeEdited: !isInstalling && isCustomStepDueOnHealthyHost(topology, observation),
      hasDrift: listDrift(observation).length > 0,
      edit: playbook.baseline?.edit,
      isEditEntangled: hasClash || playbook.baseline?.isEntangled,
      unrestoredAdvice: await adviseOnUnrestoredVolumes(playbook, facts, connection, io),
      stacksFailingClients: listStacksFailingClients(topology, facts),
      dueCommands: listDueCommands(topology, facts),
      crashingDatabase: findCrashingDatabase(topology, facts),
      lowDisks: disks.filter(({ isLow }) => isLow).sort((a, b) => a.freeMb - b.freeMb),
      endingCertificates: listEndingCertificates(topology, facts, connection.runtime.clock.now()),
      renewableSections: listRenewableSections(topology, facts),
      loginHelp: [...unreachable.values()].find(isLoginRefused)?.help,
    },
  )
  const drift = listDrift(asWritten)
  // Warn about unanswered queries, unless they cannot affect the cluster's health.
  // That excludes the drift checks of user-defined steps, and the isolation check of a restored copy.
  const unchecked = warnOfUnansweredQueries(
    observed.unanswered.filter(({ fact }) => !fact.startsWith('step.') && fact !== cutOffFact.name),
  )
  return {
    playbook,
    drift,
    unchecked,
    observation,
    facts,
    unreachable,
    losses,
    disks,
    store,
    record,
    diagnosis,
    connection,
    io,
  }
}

/** True if the whole cluster is lost and can be recovered in the given way: 'set' (restore a backup) or 'explain' (by hand). */
function isClusterLostWithWayBack({ losses = [] }: Observation, kind: 'set' | 'explain'): boolean {
  return losses.some(({ data }) => data.is === 'lost' && data.part === 'cluster' && kind in data.wayBack)
}

function isCustomStepDueOnHealthyHost(topology: Topology, { plan, facts }: Observation): boolean {
  const brokenHosts = listBrokenHosts(topology, facts)
  const steps = plan.steps.filter(step => comesFromPlaybook(step) && !brokenHosts.includes(step.host))
  const isDue = (id: string, will: string): boolean => will === 'run' && steps.some(step => step.id === id)
  return steps.length > 0 && listDrift({ plan, facts }).some(({ step, will }) => isDue(step, will))
}

/** Adds to an observation the facts that only `status` reads. */
async function readStatusFacts(
  topology: Topology,
  { facts: planFacts, findingFacts, unreachable, firstRound, unanswered = [] }: Observation,
  connection: Connection,
) {
  const refs = listWantedProducts(topology).flatMap(
    product => product.listStatusQueries?.(topology, planFacts) ?? [],
  )
  const observed = await askAfterFirstRound(refs, { firstRound, unreachable }, planFacts, connection)
  return {
    facts: new Map([...planFacts, ...(findingFacts ?? []), ...observed.facts]),
    unreachable: new Map([...unreachable, ...observed.unreachable]),
    unanswered: [...unanswered, ...observed.unanswered],
  }
}
