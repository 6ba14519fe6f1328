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
  /** The health of each component. `recipe` duplicates the first entry of `advice`, for JSON consumers that expect it here. */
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
  /** If the newest backup could not be found in the backup store, the reason why. */
  readonly backupUnseen?: string
  readonly backupFlaws?: readonly {
    readonly is: 'marked' | 'damaged' | 'missing' | 'incomplete' | 'failed' | 'trial' | 'repository'
    readonly set: string
    readonly text: string
    /** The volume or service in which the backup detected data loss, or whose test restore failed. */
    readonly data?: string
  }[]
  /** The state of the restic backup repository. `checkAgeSeconds` is absent if the repository has never been verified. */
  readonly backupRepository?: {
    readonly isDamaged: boolean
    readonly lostSets: number
    readonly checkAgeSeconds?: number
  }
  /** Warnings that were raised while a volume or service was being saved into the newest backup. */
  readonly backupCaveats?: readonly { readonly data: string; readonly code: string; readonly text: string }[]
  readonly lastRestore?: LastRestore
  /**
   * The volumes and services that support a test restore. `passed` describes the newest backup that was test-restored
   * successfully, and `seconds` is how long that test restore took.
   */
  readonly backupTrials?: readonly {
    readonly data: string
    readonly warning?: string
    readonly passed?: { readonly set: string; readonly ageSeconds: number; readonly seconds: number }
  }[]
  /** Errors that would make runbook refuse a repair. They do not affect the reported health of the cluster. */
  readonly refusals?: readonly ReportedFinding[]
  /** Errors that block `runbook apply`, and that runbook cannot repair: they need a playbook edit or manual work. */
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
  /** The playbook keys that have been edited since the playbook was last applied. */
  readonly unapplied?: readonly string[]
  readonly edit?: Edit
  /** The drift that is not caused by edits to the playbook. Set only if the playbook has unapplied edits. */
  readonly driftBesideEdit?: MachineReport['drift']
  /** Deployments that were undone by restoring an older backup, each in the form `IMAGE of SERVICE`. */
  readonly lostReleases?: readonly string[]
  readonly freeze?: { readonly by: string; readonly since: string; readonly reason: string }
  /** Hosts whose containers are isolated because they run a copy of another cluster, and the command that ends the isolation. */
  readonly isolation?: { readonly hosts: readonly string[]; readonly endedBy: string }
  /** The run that has locked the hosts. `interrupted` is true if its process died before the run ended. */
  readonly run?: {
    readonly id: string
    readonly interrupted: boolean
    readonly by: string
    readonly since: string
    /** The run's state, such as 'resumable'. `advice` explains that state, and what the user can do about it. */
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
  /** The name of the site, such as a data centre, if the problem affects all hosts of exactly that site. */
  readonly site?: string
  /** How long the hosts have been down, according to the swarm or a load balancer. */
  readonly seconds?: number
}

export interface Advice {
  /** The advice as an instruction that starts in lower case, such as 'set up the load balancer'. */
  readonly say: string
  readonly next: readonly string[]
  /** A shorter form of `say`, which `runbook repair` prints as a stage heading. Omitted from `--json` output. */
  readonly heading?: string
  /** True if the user can follow this advice without first finishing the previous advice. Omitted from `--json` output. */
  readonly canRunMeanwhile?: true
  /** Hosts that this advice declares lost. The user should follow the advice only if these hosts will never come back. */
  readonly givesUp?: readonly string[]
  /** A structured description of the repair that this advice recommends. Omitted from `--json` output. */
  readonly repair?: Repair
  /** True if the first command in `next` shows what `runbook apply` would change. Omitted from `--json` output. */
  readonly showsPlan?: boolean
  /** True if `runbook repair` can carry out this advice automatically. */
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

/** Picks the most urgent advice. If that is something to do by hand, also picks the advice on what to run afterwards. */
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

/** The most recent full restore of a backup, whether in a disaster-recovery drill or in a real recovery. */
export interface LastRestore {
  readonly set: string
  readonly at: string
  readonly ageSeconds: number
  /** The time that it took. */
  readonly seconds: number
  /** Name of the cluster into which the backup was restored. */
  readonly into: string
}
