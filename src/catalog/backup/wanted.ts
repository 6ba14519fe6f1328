import type { Facts } from '../../plan/fact.ts'
import type { Finding, RulePage } from '../../plan/finding.ts'
import { preview } from '../../plan/preview.ts'
import type { FactRef, Plan } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { settle } from '../accept.ts'
import { swarmIn } from '../swarm/swarmIn.ts'
import { climbOf } from '../upgrades/climb.ts'
import { asksFresh, freshBackup, type Freshness } from './fresh.ts'
import { lossPages } from './lossFindings.ts'

/** Pages of what is said where a backup is wanted before a change. */
export const wantedPages: readonly RulePage[] = [
  {
    code: 'RB0869',
    severity: 'error',
    title: 'The plan does something irreversible without a fresh backup',
    acceptable: true,
    why: "The playbook has a `backup:` section, but the managers know of no complete, verified set that is younger than backup.maxAgeHours and of the versions that run: none can be restored into another version. Switching the registry's storage needs one even without `backup:`.",
    fix: '`runbook backup create FILE`, then repeat the command. Or accept the finding with the reason why no backup is needed.',
    sources: ['https://github.com/docker/docs/commits/main/ee/admin/restore/restore-ucp.md'],
  },
  ...lossPages,
]

/** Upgrades say the same with codes of their own, since they need a backup also where the playbook names no place for one. */
const own = ['ucp.upgrade', 'ucp.upgradeWorker', 'dtr.upgrade']
/** Wants one also where the playbook names no place for backups: a switch of storage may cost every tag. */
const always = 'dtr.migrate'

/** What to ask so that backups can be told of: nothing where the playbook has no `backup:`. */
export function asksBackup(topology: Topology): readonly FactRef[] {
  return topology.backup === undefined ? [] : asksFresh(topology)
}

/** The newest set in words; `isFresh`: it is complete, verified, and young enough. */
export function newestBackup(
  topology: Topology,
  facts: Facts,
): { readonly is?: Freshness['is']; readonly isFresh: boolean; readonly words: string } {
  if (topology.backup === undefined) return { isFresh: false, words: 'the playbook has no `backup:`' }
  const seen = freshBackup(topology, facts)
  const who = swarmIn(topology) ? 'manager' : 'member'
  return {
    is: seen.is,
    isFresh: seen.is === 'fresh',
    words: wordsOf(seen, topology.backup.maxAgeSeconds, who),
  }
}

function wordsOf(seen: Freshness, mostSeconds: number, who: string): string {
  const hours = (seconds: number): string => `${(seconds / 3600).toFixed(1)} h old`
  switch (seen.is) {
    case 'fresh':
      return `backup ${seen.set} is complete and verified, ${hours(seen.ageSeconds)}`
    case 'stale':
      return `the newest verified backup is ${seen.set}, ${hours(seen.ageSeconds)} (backup.maxAgeHours: ${mostSeconds / 3600})`
    case 'outdated':
      return `backup ${seen.set} is of ${seen.of}, which no longer runs`
    case 'unverified':
      return `backup ${seen.set} is not complete and verified`
    case 'none':
      return `the ${who}s know of no backup`
    case 'unknown':
      return `no ${who} could say which backups there are`
  }
}

/** A finding that wants a backup: a note where there is a fresh one, else it says what there is and how to make one. */
export function unlessBackedUp(finding: Finding, topology: Topology, facts: Facts): Finding {
  const { help, ...said } = finding
  if (topology.backup !== undefined && climbOf(topology, facts))
    return { ...said, severity: 'note', message: `${finding.message} (the plan makes one before each)` }
  const { isFresh, words } = newestBackup(topology, facts)
  // What it helps with, a backup, is there.
  if (isFresh) return { ...said, severity: 'note', message: `${finding.message} (${words})` }
  if (topology.backup === undefined) return finding
  return {
    ...finding,
    message: `${finding.message}; ${words}`,
    help: `\`runbook backup create FILE\`, then again${help === undefined ? '' : `; or: ${help}`}`,
  }
}

/** The set that lets a plan do what cannot be undone, by what the managers remember; undefined: it needs none, or somebody accepted that there is none. */
export function leansOn(
  topology: Topology,
  { findings, facts }: { readonly findings: readonly Finding[]; readonly facts: Facts },
): string | undefined {
  const seen = freshBackup(topology, facts)
  if (topology.backup === undefined || seen.is !== 'fresh') return undefined
  const { words } = newestBackup(topology, facts)
  const isAccepted = (code: string): boolean => topology.accepts?.some(one => one.code === code) === true
  const isEased = findings.some(
    one => one.severity === 'note' && one.message.endsWith(` (${words})`) && !isAccepted(one.code),
  )
  return isEased ? seen.set : undefined
}

/** Steps of a plan that would run and cannot be undone, where the playbook has backups made and none is fresh. Pure. */
export function backupWanted(topology: Topology, plan: Plan, facts: Facts): readonly Finding[] {
  const runs = new Set(
    preview(plan, facts)
      .filter(one => one.will !== 'hold')
      .map(one => one.step),
  )
  const steps = plan.steps.filter(
    step =>
      step.risk === 'irreversible' &&
      // A product's backup does not hold what own steps delete.
      step.inferredRisk !== true &&
      runs.has(step.id) &&
      !own.includes(step.kind) &&
      (topology.backup !== undefined || step.kind === always),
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
        ? 'back up, verify, then accept RB0869 with where the backup is; or write `backup:` and have runbook make one'
        : 'accept RB0869 with the reason why none is needed',
  }
  return settle(topology, wantedPages, [unlessBackedUp(finding, topology, facts)])
}
