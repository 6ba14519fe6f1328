/** The report of `runbook status`. `schemas/status.schema.json` describes its members. */
import type { DataReport, ServiceReport, Verdict, Disk } from '../compile/endpoint.ts'
import type { ProductHealth, StatusRow } from '../compile/product.ts'
import type { Edit, Repair } from '../compile/repair.ts'
import { canonicalJson } from '../plan/canonical.ts'
import type { StoredFinding } from '../plan/finding.ts'
import type { Margin } from '../plan/quorum.ts'
import { escapeInvisibleInJson } from '../plan/visible.ts'

export type ReportedFinding = Pick<StoredFinding, 'code' | 'severity' | 'message' | 'help' | 'host'>

/** The products, host by host. */
export interface MachineReport {
  readonly name: string
  readonly at: string
  /** `recipe` repeats the advice, for readers of the JSON that look for it there. */
  readonly health: readonly (ProductHealth & { readonly recipe?: string })[]
  readonly rows: readonly StatusRow[]
  readonly quorums: { readonly [name: string]: Margin }
  /** Steps that `runbook apply` would run. `will` is 'depend' for a step that may turn out to be unnecessary. */
  readonly drift: readonly {
    readonly step: string
    readonly title: string
    readonly will: 'run' | 'depend'
  }[]
  /** Problems found on the hosts. Mistakes in the playbook itself are reported by `validate`. */
  readonly findings: readonly ReportedFinding[]
  readonly unreachable: { readonly [host: string]: string }
}

export interface StatusReport extends MachineReport {
  readonly verdict: Verdict
  /** Decides the exit code. */
  readonly state: MachineState
  readonly services: readonly ServiceReport[]
  readonly data: readonly DataReport[]
  readonly causes: readonly Cause[]
  readonly disks?: readonly Disk[]
  readonly backup?:
    | { readonly is: 'fresh' | 'stale'; readonly set: string; readonly ageSeconds: number }
    | { readonly is: 'outdated'; readonly set: string; readonly madeWith: string }
    | { readonly is: 'unverified'; readonly set: string }
    | { readonly is: 'none' | 'unknown'; readonly restored?: string }
  /** The reason why the newest backup was not seen in its store. */
  readonly backupUnseen?: string
  readonly backupFlaws?: readonly {
    readonly is: 'marked' | 'damaged' | 'missing' | 'incomplete' | 'failed' | 'trial' | 'repository'
    readonly set: string
    readonly text: string
    /** The volume or service that a mark or a failed trial is about. */
    readonly data?: string
  }[]
  /** The restic repository. `checkAgeSeconds` is absent if it has passed no check. */
  readonly backupRepository?: {
    readonly isDamaged: boolean
    readonly lostSets: number
    readonly checkAgeSeconds?: number
  }
  /** The warnings with which data was copied or dumped into the newest backup set, each with its text. */
  readonly backupCaveats?: readonly { readonly data: string; readonly code: string; readonly text: string }[]
  readonly lastRestore?: LastRestore
  /** The data that can be restored on trial, with the newest backup set that has passed. `seconds` is the time that this took. */
  readonly backupTrials?: readonly {
    readonly data: string
    readonly warning?: string
    readonly passed?: { readonly set: string; readonly ageSeconds: number; readonly seconds: number }
  }[]
  /** Further errors with which repairs would be refused. They say nothing about the cluster's health. */
  readonly refusals?: readonly ReportedFinding[]
  /** The errors that refuse `apply`, and that only an edit of the playbook or a person can end. */
  readonly risks?: readonly ReportedFinding[]
  readonly recipes?: readonly string[]
  /** Disaster-recovery drills that have not run on real hosts within their required interval. */
  readonly overdue?: readonly OverdueDrill[]
  /** The hosts on which a drill's faults are still active, and the command that undoes them. */
  readonly drillFaults?: {
    readonly drill: string
    readonly hosts: readonly string[]
    readonly endedBy: string
  }
  /** The keys in which the playbook differs from what was applied. */
  readonly unapplied?: readonly string[]
  readonly edit?: Edit
  /** The steps that would be due even without the edit. */
  readonly driftBesideEdit?: MachineReport['drift']
  /** The releases that a restore has taken back, each as `IMAGE of SERVICE`. */
  readonly lostReleases?: readonly string[]
  readonly freeze?: { readonly by: string; readonly since: string; readonly reason: string }
  /** The hosts that are cut off as those of a copy, and the command that ends this on each. */
  readonly isolation?: { readonly hosts: readonly string[]; readonly endedBy: string }
  /** The run that has locked the hosts. `interrupted` is true if its process died before the run ended. */
  readonly run?: {
    readonly id: string
    readonly interrupted: boolean
    readonly by: string
    readonly since: string
    /** The run's state, such as 'resumable', and sentences that say why and what a person can do. */
    readonly state: string
    readonly advice: string
  }
  /** Most urgent first. */
  readonly advice: readonly Advice[]
  /** The commands of all advice. */
  readonly next: readonly string[]
}

export interface Cause {
  readonly problem: string
  readonly hosts: readonly string[]
  /** Set for a single host. */
  readonly address?: string
  /** Set if the hosts are all those of one site. */
  readonly site?: string
  /** For how long the swarm or a balancer has seen the hosts down. */
  readonly seconds?: number
}

export interface Advice {
  /** An imperative that begins in lower case. */
  readonly say: string
  readonly next: readonly string[]
  /** The part of `say` that describes the stage of a repair, if `say` has more. The JSON leaves it out. */
  readonly heading?: string
  /** True if this need not wait for the advice before it. The JSON leaves it out. */
  readonly canRunMeanwhile?: true
  /** The advice holds only if these hosts are gone for good. */
  readonly givesUp?: readonly string[]
  /** The way back as data, which the JSON leaves out. */
  readonly repair?: Repair
  /** True if the first command shows the plan of `apply`. The JSON leaves it out. */
  readonly showsPlan?: boolean
  /** True if `runbook repair` does this. */
  readonly isRepair?: true
}

export interface OverdueDrill {
  readonly drill: string
  readonly file: string
  readonly everyDays: number
  /** Days since the drill last ran. Undefined if it never ran. */
  readonly days?: number
}

/** 'lost' means that a quorum has definitely lost its majority. */
export type MachineState = StatusRow['state'] | 'lost'

export function getMachineState(report: MachineReport): MachineState {
  const { health, rows, quorums, findings, unreachable } = report
  if (health.some(product => product.state === 'lost')) return 'lost'
  const states = [
    ...rows.map(row => row.state),
    ...health.map(product => (product.state === 'healthy' ? 'ok' : product.state)),
  ]
  const isMemberDown = Object.values(quorums).some(margin => margin.up < margin.members)
  if (states.includes('unknown') || Object.keys(unreachable).length > 0) return 'unknown'
  if (states.length > 0 && states.every(state => state === 'absent')) return 'absent'
  const hasErrorFinding = findings.some(({ severity }) => severity === 'error')
  return isMemberDown || hasErrorFinding || states.some(state => state !== 'ok') ? 'degraded' : 'ok'
}

export const isExplainCommand = (command: string): boolean => command.startsWith('runbook explain ')

export function isManualTask({ next: commands, givesUp: hostsToDeclareLost }: Advice): boolean {
  return commands.length === 0 && !hostsToDeclareLost
}

/** Picks the one thing to do. If that is no command, what follows it is shown too. */
export function chooseAdviceToShow([mostUrgent, ...lessUrgent]: readonly Advice[]): readonly Advice[] {
  if (!mostUrgent) return []
  const { next: commandsToType } = mostUrgent
  if (commandsToType.length > 0) return [mostUrgent]
  const followUpAfterManualWork = lessUrgent.find(advice => !isManualTask(advice))
  return followUpAfterManualWork ? [mostUrgent, followUpAfterManualWork] : [mostUrgent]
}

export function renderStatusJson(report: StatusReport): string {
  const advice = report.advice.map(
    ({ repair: _, heading: __, canRunMeanwhile: ___, showsPlan: ____, ...one }) => one,
  )
  return `${escapeInvisibleInJson(canonicalJson({ format: 'runbook.status/1', ...report, advice }))}\n`
}

/** The last time that a set was restored whole, by a drill or for real. */
export interface LastRestore {
  readonly set: string
  readonly at: string
  readonly ageSeconds: number
  /** The time that it took. */
  readonly seconds: number
  /** The cluster that got the set. */
  readonly into: string
}
