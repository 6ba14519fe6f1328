import { isAccepted } from '../../compile/accept.ts'
import { getClusterSpec } from '../../compile/clusterSpec.ts'
import {
  listBackupRecordQueries,
  rateNewestBackup,
  type BackupFreshness,
} from '../../diagnosis/backupFreshness.ts'
import { readDtrMembership } from '../../diagnosis/dtrMembers.ts'
import { findNodesToRemove } from '../../diagnosis/nodesToRemove.ts'
import { listSwarmNodes } from '../../diagnosis/swarmNodes.ts'
import { type Finding, means } from '../../findings/finding.ts'
import type { Facts } from '../../plan/fact.ts'
import { forecastPlan } from '../../plan/forecast.ts'
import type { FactRef, Plan, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { classifyNodeState } from '../../products/docker/nodeState.ts'
import { asDtrTopology } from '../../products/dtr/queries.ts'
import { planInterleavedUpgrade } from '../upgrade/interleaved.ts'
import { getEffects, listRemovedIds } from '../../products/stepEffects.ts'

/**
 * If a step of these kinds is irreversible, it requires a backup even if the playbook has no `backup` section.
 * Switching DTR's storage can lose all image tags, and deploying a stack may convert a database's files.
 */
const KINDS_THAT_ALWAYS_NEED_BACKUP = ['dtr.migrate', 'stack.deploy']

export function listBackupQueries(topology: Topology): readonly FactRef[] {
  return topology.backup === undefined ? [] : listBackupRecordQueries(topology)
}

export function describeNewestBackup(
  topology: Topology,
  facts: Facts,
): { readonly is?: BackupFreshness['is']; readonly freshBackup?: string; readonly summary: string } {
  if (topology.backup === undefined) return { summary: 'the playbook has no `backup:` section' }
  const freshness = rateNewestBackup(topology, facts)
  const hostRole = getClusterSpec(topology) ? 'manager' : 'member'
  return {
    is: freshness.is,
    ...(freshness.is === 'fresh' && { freshBackup: freshness.set }),
    summary: describeBackupAge(freshness, topology.backup.maxAgeSeconds, hostRole),
  }
}

function describeBackupAge(freshness: BackupFreshness, maxAgeSeconds: number, hostRole: string): string {
  const hours = (seconds: number): string => `${(seconds / 3600).toFixed(1)} h old`
  switch (freshness.is) {
    case 'fresh':
      return `backup ${freshness.set} is complete and verified, ${hours(freshness.ageSeconds)}`
    case 'stale':
      return `the newest verified backup is ${freshness.set}, ${hours(freshness.ageSeconds)} (backup.maxAgeHours: ${maxAgeSeconds / 3600})`
    case 'outdated':
      return `backup ${freshness.set} was made with ${freshness.madeWith}, which no longer runs`
    case 'unverified':
      return `backup ${freshness.set} is not complete and verified`
    case 'none':
      return freshness.restored === undefined
        ? `the ${hostRole}s have no record of a backup`
        : `no backup was made since backup ${freshness.restored} was restored`
    case 'unknown':
      return `the backup records could not be read on any ${hostRole}`
  }
}

/** Tells the user how to create the backup that an irreversible step requires. */
export function describeHowToBackUp({ backup, dtr, registry }: Topology): string {
  const command = '`runbook backup create FILE`'
  if (backup) return `run ${command}`
  const images = (dtr ?? registry) ? ', `images: {copy: true}`' : ''
  return `add a \`backup:\` section with \`to: {directory: backups}\`${images} and \`encrypt: {identity: file:backup.agekey}\`; run \`runbook new key\` and ${command}`
}

/** Turns a "backup required" error into a note if a recent backup exists. Otherwise adds advice on how to create one. */
export function adjustFindingToBackupState(finding: Finding, topology: Topology, facts: Facts): Finding {
  const { help, ...withoutHelp } = finding
  if (topology.backup !== undefined && planInterleavedUpgrade(topology, facts))
    return {
      ...withoutHelp,
      severity: 'note',
      message: `${finding.message} (the plan creates a backup before each upgrade)`,
    }
  const { freshBackup, summary } = describeNewestBackup(topology, facts)
  if (freshBackup !== undefined)
    return {
      ...withoutHelp,
      severity: 'note',
      message: `${finding.message} (${summary})`,
      reliesOnBackup: freshBackup,
    }
  if (topology.backup === undefined) return finding
  return {
    ...finding,
    message: `${finding.message}; ${summary}`,
    help: `${describeHowToBackUp(topology)}, then repeat this command${help === undefined ? '' : `; or: ${help}`}`,
  }
}

/**
 * Downgrades a "backup required" error to a warning. This is for plans on simulated hosts, which know nothing of real backups.
 */
export function postponeBackupDemandToApply(finding: Finding, topology: Topology, facts: Facts): Finding {
  const demandsRecentBackup = topology.backup !== undefined && means(finding, 'backupRequired')
  if (finding.severity !== 'error' || !demandsRecentBackup) return finding
  const { summary: whyBackupIsLacking } = describeNewestBackup(topology, facts)
  const message = finding.message.replace(whyBackupIsLacking, 'apply will require a recent backup')
  return { ...finding, severity: 'warning', message, help: 'run `runbook backup create FILE` before `apply`' }
}

/**
 * Irreversible steps require a recent backup.
 * Returns the name of the backup that meets this requirement, if the plan relies on one.
 */
export function findBackupThatPlanReliesOn(
  topology: Topology,
  findings: readonly Finding[],
): string | undefined {
  return findings.find(finding => finding.reliesOnBackup !== undefined && !isAccepted(topology, finding.code))
    ?.reliesOnBackup
}

/** Returns the ids of the swarm nodes that are down, and of the DTR replicas whose containers are gone. */
function listDeadMemberIds(topology: Topology, facts: Facts): readonly string[] {
  const dtrTopology = asDtrTopology(topology)
  const replicas = dtrTopology ? readDtrMembership(dtrTopology, facts).members : []
  const deadNodes = findNodesToRemove(topology, facts).filter(({ alive }) => !alive)
  const deadReplicas = replicas.filter(
    ({ state, host }) =>
      state === 'ghost' ||
      state === 'half' ||
      (state === 'failed' && deadNodes.some(({ name }) => name === host)),
  )
  return [...deadNodes, ...deadReplicas].map(({ id }) => id)
}

/**
 * True if no backup is possible until the plan has removed a dead manager.
 * A backup stops a manager, and with another manager already down, that can cost the swarm its quorum.
 */
function isBackupBlockedByDeadManager(topology: Topology, facts: Facts): boolean {
  const spec = getClusterSpec(topology)
  const managers = spec ? listSwarmNodes(spec, facts).filter(({ role }) => role === 'manager') : []
  const up = managers.filter(node => classifyNodeState(node) === 'up').length
  const upWhileBackupStopsOne = up - 1
  return (
    upWhileBackupStopsOne <= managers.length / 2 &&
    findNodesToRemove(topology, facts).some(({ manager, alive }) => manager && !alive)
  )
}

export function checkBackupRequired(topology: Topology, plan: Plan, facts: Facts): readonly Finding[] {
  if (plan.steps.every(step => step.risk !== 'irreversible')) return []
  const stepsToRun = forecastPlan(plan, facts).filter(forecast => forecast.will !== 'hold')
  const deadIds = listDeadMemberIds(topology, facts)
  const needsBackup = (step: Step): boolean => {
    const { changes, removes, givesUp } = getEffects(step)
    // Upgrades have their own backup check. A backup is no use for deleted configuration or for data that the user's own steps
    // delete, because it would not contain them.
    if (changes === 'version' || removes === 'configuration' || step.inferredRisk) return false
    // Do not require a backup for removing a dead node or replica. A backup may be impossible until it is removed.
    if (givesUp && listRemovedIds(step).every(id => deadIds.includes(id))) return false
    return (
      step.risk === 'irreversible' &&
      (topology.backup !== undefined || KINDS_THAT_ALWAYS_NEED_BACKUP.includes(step.kind))
    )
  }
  const steps = plan.steps.filter(step => needsBackup(step) && stepsToRun.some(due => due.step === step.id))
  const [first] = steps
  if (first === undefined) return []
  const more = steps.length > 1 ? ` and ${String(steps.length - 1)} more` : ''
  const finding: Finding = {
    code: 'RB0869',
    severity: 'error',
    path: ['backup'],
    message: `the step "${first.title}" (${first.id})${more} cannot be undone${topology.backup ? '' : ', and the playbook has no `backup:` section'}`,
    help:
      topology.backup === undefined
        ? `${describeHowToBackUp(topology)}, then repeat this command. If you have a backup of your own, accept RB0869 with its location as the reason`
        : 'accept RB0869 with the reason why no backup is needed',
  }
  const adjusted = adjustFindingToBackupState(finding, topology, facts)
  const onlyRemovesNodes = steps.every(step => getEffects(step).removes === 'node')
  if (adjusted.severity !== 'error' || !onlyRemovesNodes || !isBackupBlockedByDeadManager(topology, facts))
    return [adjusted]
  const help =
    'no backup is possible until this plan has removed the manager that is down: make one afterwards'
  return [{ ...adjusted, severity: 'warning', help }]
}
