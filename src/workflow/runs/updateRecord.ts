/** The hosts store a description of the cluster as it was last applied, called the "record". This file updates it. */
import { hostname } from 'node:os'
import type { Io } from '../../adapters/terminal/io.ts'
import {
  type ClusterRecord,
  type PlaybookVersion,
  areMachinesRecorded,
  findAgreedRecord,
  hasSameCommitAndStacks,
  isGivenUpListUnconfirmed,
  isRecorded,
  doesSoleCopyMatchPlaybook,
  listHostsGivenUpBy,
  listUsableCopies,
  sealRecord,
  getRecordPath,
  type RecordCopies,
} from '../../diagnosis/record.ts'
import { localUserName } from '../../hosts/login/localUser.ts'
import { canonicalJson } from '../../plan/canonical.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import { listStepsThatMayRun } from '../../plan/forecast.ts'
import type { HostName } from '../../plan/step.ts'
import type { ClusterSections } from '../../diagnosis/clusterSections.ts'
import { pickStackManager } from '../../procedures/apply/stacks/observation.ts'
import { formerStacksQuery } from '../../products/stacks/liveStack.ts'
import type { Sessions } from '../../run/runtime.ts'
import { getRecordOfLastApplyByHost } from '../observe/checkRecord.ts'
import { readHeadCommit } from '../observe/headCommit.ts'
import { writeNote } from '../observe/knownLoss.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import type { Purpose } from '../observe/readHosts.ts'
import type { Observation } from '../observe/observation.ts'
import { type FormerMachine, isSameMachine } from '../../diagnosis/machines.ts'
import type { Machine } from '../../plan/machine.ts'
import { readMachines } from '../../diagnosis/addresses.ts'
import type { Topology } from '../../playbook/topology.ts'
import { findNodesToRemove } from '../../diagnosis/nodesToRemove.ts'
import { listDeadRegistryHostsToPrune } from '../../products/registry/formerMembers.ts'

/**
 * The data with which a run updates the cluster description that the hosts store.
 * - `copies`: each host's copy at planning time
 * - `playbookVersion`: the configuration that the run applies. Omitted if the hosts already store it.
 */
export interface Recording {
  readonly copies: RecordCopies
  readonly playbookVersion?: PlaybookVersion
  readonly givenUp: readonly HostName[]
  readonly formerMachines?: readonly Omit<FormerMachine, 'givenUpAt'>[] | undefined
}

const WITHOUT_NEW_SETTINGS: readonly Purpose[] = ['backup', 'fetch', 'start', 'migrate']

export function planRecording(
  playbook: ValidPlaybook,
  purpose: Purpose,
  observation: Observation,
  run: string,
  io: Io,
): Recording {
  const { cluster, topology, folder } = playbook
  const copies = getRecordOfLastApplyByHost(playbook, observation)
  const givenUp = purpose === 'recover' ? listHostsGivenUpBy(observation.plan, topology) : []
  const changesNoSetting = WITHOUT_NEW_SETTINGS.includes(purpose) || topology.only?.products !== undefined
  if (!cluster || changesNoSetting || copies.size === 0) return { copies, givenUp }
  const { plan, facts } = observation
  const hasSkippedSteps = (plan.without?.left.length ?? 0) > 0
  const isWhole = purpose === 'apply' && topology.only === undefined && !hasSkippedSteps
  const record = findAgreedRecord(copies)
  const sections = hasSkippedSteps
    ? forecastSettingsAfterPartialRun(cluster.sections, record, observation)
    : cluster.sections
  const areCopiesAlike = [...copies.values()].every(
    copy => canonicalJson(copy) === canonicalJson(record ?? null),
  )
  const commit = readHeadCommit(folder)
  // Keep listing the stacks that were removed from the playbook. If such a stack is added back and turns out to be missing from
  // the swarm, it must count as lost rather than as never deployed.
  const formerStacks =
    lookUpAnswer(formerStacksQuery(topology, pickStackManager(topology, facts)), facts) ??
    (record?.begun ?? record?.applied)?.stacks ??
    []
  const stacks = [...new Set([...(topology.stacks ?? []).map(({ name }) => name), ...formerStacks])]
  const source = { ...(commit && { commit }), stacks, machines: readMachines(topology, facts) }
  const isSourceRecorded =
    !isWhole ||
    (hasSameCommitAndStacks(record?.applied ?? {}, source) && areMachinesRecorded(record, source.machines))
  if (isRecorded(record, sections) && areCopiesAlike && isSourceRecorded) return { copies, givenUp }
  const playbookVersion = {
    sections,
    run,
    at: new Date(io.clock.now()).toISOString(),
    by: `${localUserName()}@${hostname()}`,
    ...source,
    // Treat the playbook as fully applied if it matches the last remaining copy on the hosts. Rebuilt hosts then get a copy too.
    isWhole: isWhole || doesSoleCopyMatchPlaybook(copies, cluster.sections),
  }
  const formerMachines = isWhole ? listDeadMachinesToRemove(topology, facts, copies) : []
  return { copies, playbookVersion, givenUp, formerMachines }
}

/**
 * Lists the machines that were down when they were removed from the cluster and the playbook.
 * Such machines still have their old state on disk, and may come back.
 */
function listDeadMachinesToRemove(topology: Topology, facts: Facts, copies: RecordCopies) {
  const { givenUp = [], applied: { machines = [] } = {} } = findAgreedRecord(copies) ?? {}
  const nodes = findNodesToRemove(topology, facts).flatMap(({ name, alive }) => (alive ? [] : name))
  const names = [...givenUp, ...nodes, ...listDeadRegistryHostsToPrune(topology, facts)]
  // A killed repair may have marked a machine as lost on only one host.
  // Trust that host if the playbook has dropped the machine too.
  const noted = listUsableCopies(copies).flatMap(({ former = [] }) => former)
  const isDropped = (machine: Machine): boolean =>
    names.includes(machine.name) || noted.some(old => isSameMachine(old, machine))
  return machines.filter(machine => isDropped(machine) && !topology.hosts[machine.name])
}

/**
 * Predicts which settings will be in effect after a run that skips some steps.
 * A section of the playbook, such as `ucp`, gets its new settings only if the run has a pending step for that section.
 */
function forecastSettingsAfterPartialRun(
  settingsByProduct: ClusterSections,
  record: ClusterRecord | undefined,
  { plan, facts }: Observation,
) {
  const pendingSteps = listStepsThatMayRun(plan, facts)
  const willRunChange = (product: string) => pendingSteps.some(({ id }) => id.startsWith(`${product}.`))
  const settingsBeforeRun = record?.applied?.sections ?? settingsByProduct
  const newSettings = Object.entries(settingsByProduct).filter(([product]) => willRunChange(product))
  return { ...settingsBeforeRun, ...Object.fromEntries(newSettings) }
}

/** Applies `change` to the cluster description that the hosts agree on, and writes the result to each host whose copy differs. */
export type UpdateRecord = (
  change: (record: ClusterRecord | undefined, nowMs: number) => ClusterRecord | undefined,
) => Promise<void>

export function createRecordUpdater(
  cluster: string,
  copies: RecordCopies,
  sessions: Sessions,
  io: Io,
): UpdateRecord {
  const recordByHost = new Map(copies)
  return async change => {
    const agreed = findAgreedRecord(recordByHost)
    const record = change(agreed, io.clock.now())
    if (!record || (record === agreed && isGivenUpListUnconfirmed(recordByHost, record))) return
    const outdatedHosts = [...recordByHost.keys()].filter(
      host => canonicalJson(recordByHost.get(host)) !== canonicalJson(record),
    )
    for (const host of outdatedHosts) recordByHost.set(host, record)
    const file = { path: getRecordPath(cluster), content: sealRecord(record), mode: '0600' }
    await Promise.all(outdatedHosts.map(host => writeNote(host, file, { sessions }, io)))
  }
}
