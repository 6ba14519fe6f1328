import type { Io } from '../../adapters/terminal/io.ts'
import type { RecordCopies } from '../../diagnosis/record.ts'
import type { StatusReport } from '../../views/status.ts'
import type { RunArgs } from '../apply/planRequest.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import type { ListedBackup } from '../../diagnosis/soundBackups.ts'
import type { StoredRun } from '../runs/runFolder.ts'
import type { Diagnosis } from '../../diagnosis/diagnosis.ts'
import type { ClusterAssessment } from '../status/assess.ts'

export interface RepairArgs extends RunArgs {
  readonly file: string
  readonly yes: boolean
  /** Comma-separated hosts and sites that the repair may declare lost and remove from the cluster. */
  readonly giveUp?: string
  /** Comma-separated backups that may be restored. If only one is given, it is used instead of the best backup. */
  readonly restore?: string
  readonly survivor?: string
  readonly out?: string
  readonly plan?: string
  readonly approvalsFrom?: string
  readonly onClosed?: (run: StoredRun) => void
}

/** The cluster's state as `runbook status` sees it, together with the configuration that the repair should bring back. */
export interface RepairSituation {
  readonly assessment: ClusterAssessment
  /** The cluster's status, formatted for the user. The repair's logic does not read it. */
  readonly report: StatusReport
  readonly playbook: ValidPlaybook
  readonly diagnosis: Diagnosis
  readonly copies: RecordCopies
  /** The backups from which the lost data would be restored. */
  readonly sources: readonly ListedBackup[]
}

type Command<Flags> = (args: Flags, io: Io) => Promise<number>

/** The CLI commands that some stages delegate to. */
export interface StageCommands {
  readonly restore: Command<
    RepairArgs & { readonly set: string; readonly volume?: string; readonly yesName: string }
  >
  readonly fetchBackups: Command<RepairArgs>
  readonly abandon: Command<Pick<RepairArgs, 'runsDir' | 'yes' | 'nesting'> & { readonly run: string }>
}
