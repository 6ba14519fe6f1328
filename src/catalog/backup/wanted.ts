import type { Facts } from '../../plan/fact.ts'
import type { Finding, RulePage } from '../../plan/finding.ts'
import { forecastPlan } from '../../plan/preview.ts'
import type { FactRef, Plan } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { applyAcceptances } from '../accept.ts'
import { getClusterSpec } from '../swarm/clusterSpec.ts'
import { planInterleavedUpgrade } from '../upgrades/climb.ts'
import { listBackupRecordQueries, rateNewestBackup, type BackupFreshness } from './fresh.ts'
import { lossPages } from './lossFindings.ts'

/** Help pages for the findings that require a backup before a change. */
export const backupRequiredPages: readonly RulePage[] = [
  {
    code: 'RB0869',
    severity: 'error',
    title: 'The plan makes an irreversible change, and there is no recent backup',
    acceptable: true,
    why: "Before an irreversible change, runbook requires a verified backup of the running versions. The backup must be newer than `backup.maxAgeHours`. Without a `backup:` section in the playbook, only a switch of the registry's storage requires a backup.",
    fix: '`runbook backup create FILE`, then repeat the command. Or accept the finding with the reason why no backup is needed.',
    sources: ['https://github.com/docker/docs/commits/main/ee/admin/restore/restore-ucp.md'],
  },
  ...lossPages,
]

/** Step kinds of upgrades. They are checked separately, because they need a backup even without a `backup` section. */
const UPGRADE_KINDS = ['ucp.upgrade', 'ucp.upgradeWorker', 'dtr.upgrade']
/** Switching DTR's storage can lose all tags, so it needs a backup even without a `backup` section. */
const STORAGE_SWITCH_KIND = 'dtr.migrate'

/** Returns the queries for backup records; none if the playbook has no `backup` section. */
export function listBackupQueries(topology: Topology): readonly FactRef[] {
  return topology.backup === undefined ? [] : listBackupRecordQueries(topology)
}

/** Describes the newest backup set. `isFresh` means complete, verified and recent enough. */
export function describeNewestBackup(
  topology: Topology,
  facts: Facts,
): { readonly is?: BackupFreshness['is']; readonly isFresh: boolean; readonly words: string } {
  if (topology.backup === undefined) return { isFresh: false, words: 'the playbook has no `backup:`' }
  const freshness = rateNewestBackup(topology, facts)
  const hostRole = getClusterSpec(topology) ? 'manager' : 'member'
  return {
    is: freshness.is,
    isFresh: freshness.is === 'fresh',
    words: formatFreshness(freshness, topology.backup.maxAgeSeconds, hostRole),
  }
}

function formatFreshness(freshness: BackupFreshness, maxAgeSeconds: number, hostRole: string): string {
  const hours = (seconds: number): string => `${(seconds / 3600).toFixed(1)} h old`
  switch (freshness.is) {
    case 'fresh':
      return `backup ${freshness.set} is complete and verified, ${hours(freshness.ageSeconds)}`
    case 'stale':
      return `the newest verified backup is ${freshness.set}, ${hours(freshness.ageSeconds)} (backup.maxAgeHours: ${maxAgeSeconds / 3600})`
    case 'outdated':
      return `backup ${freshness.set} is of ${freshness.of}, which no longer runs`
    case 'unverified':
      return `backup ${freshness.set} is not complete and verified`
    case 'none':
      return `the ${hostRole}s know of no backup`
    case 'unknown':
      return `no ${hostRole} could say which backups there are`
  }
}

/** Downgrades a finding to a note if a fresh backup exists. Otherwise adds advice on creating a backup. */
export function downgradeIfBackedUp(finding: Finding, topology: Topology, facts: Facts): Finding {
  const { help, ...withoutHelp } = finding
  if (topology.backup !== undefined && planInterleavedUpgrade(topology, facts))
    return {
      ...withoutHelp,
      severity: 'note',
      message: `${finding.message} (the plan creates a backup before each upgrade)`,
    }
  const { isFresh, words } = describeNewestBackup(topology, facts)
  // Drop the advice to make a backup, since a fresh backup exists.
  if (isFresh) return { ...withoutHelp, severity: 'note', message: `${finding.message} (${words})` }
  if (topology.backup === undefined) return finding
  return {
    ...finding,
    message: `${finding.message}; ${words}`,
    help: `run \`runbook backup create FILE\`, then repeat this command${help === undefined ? '' : `; or: ${help}`}`,
  }
}

/**
 * Returns the recent backup set because of which the plan's irreversible steps are allowed, or undefined if there
 * is none.
 */
export function findReliedOnBackup(
  topology: Topology,
  { findings, facts }: { readonly findings: readonly Finding[]; readonly facts: Facts },
): string | undefined {
  const freshness = rateNewestBackup(topology, facts)
  if (topology.backup === undefined || freshness.is !== 'fresh') return undefined
  const { words } = describeNewestBackup(topology, facts)
  const isAccepted = (code: string): boolean => topology.accepts?.some(entry => entry.code === code) === true
  const wasDowngraded = findings.some(
    finding =>
      finding.severity === 'note' && finding.message.endsWith(` (${words})`) && !isAccepted(finding.code),
  )
  return wasDowngraded ? freshness.set : undefined
}

/** Reports irreversible steps that would run without a fresh backup. */
export function checkBackupRequired(topology: Topology, plan: Plan, facts: Facts): readonly Finding[] {
  const runs = new Set(
    forecastPlan(plan, facts)
      .filter(forecast => forecast.will !== 'hold')
      .map(forecast => forecast.step),
  )
  const steps = plan.steps.filter(
    step =>
      step.risk === 'irreversible' &&
      // Exclude user-defined steps that delete data, because a backup does not cover that data.
      step.inferredRisk !== true &&
      runs.has(step.id) &&
      !UPGRADE_KINDS.includes(step.kind) &&
      (topology.backup !== undefined || step.kind === STORAGE_SWITCH_KIND),
  )
  const [first] = steps
  if (first === undefined) return []
  const more = steps.length > 1 ? ` and ${String(steps.length - 1)} more` : ''
  const finding: Finding = {
    code: 'RB0869',
    severity: 'error',
    path: ['backup'],
    message: `${first.id}${more} cannot be undone`,
    help:
      topology.backup === undefined
        ? 'make and verify a backup, then accept RB0869 with its location as the reason; or add a `backup:` section and let runbook make one'
        : 'accept RB0869 with the reason why no backup is needed',
  }
  return applyAcceptances(topology, backupRequiredPages, [downgradeIfBackedUp(finding, topology, facts)])
}
