// The applications' data in a backup set.
import type { Finding } from '../../findings/finding.ts'
import { stepDefaults } from '../../os/steps.ts'
import type { Command, HostName, Step } from '../../plan/step.ts'
import type { BackupSpec } from '../../playbook/topology.ts'
import { buildArchiveUploadedCheck } from '../../products/backupSets/facts.ts'
import type { DataPart } from '../../products/backupSets/backupSet.ts'
import { ARCHIVE_TIMEOUT_SECONDS } from '../../products/backupSets/limits.ts'
import type { Stage } from './order.ts'

/** A product's share of a backup: its data parts, the steps that save them, and its findings. */
export interface DataBackup {
  readonly parts: readonly DataPart[]
  readonly steps: readonly Stage[]
  readonly findings: readonly Finding[]
}

/** The backup set that is being made. `folder` is where hosts note what they have uploaded. */
export interface BackupDestination {
  readonly spec: BackupSpec
  readonly name: string
  readonly folder: string
  /** The host that leads the backup: with a swarm, a manager. */
  readonly manager: HostName
}

/** Builds the step that streams a command's output into the backup set. The command may end with the lines `megabytes N` and `count N` on standard error. */
export function buildCaptureStep(
  { spec, name, folder }: BackupDestination,
  part: DataPart,
  command: Command,
): Step {
  const { host, file, how } = part
  return {
    ...stepDefaults,
    id: `backup.data@${host}:${file}`,
    kind: 'backup.data',
    title: `${how === 'copy' ? 'Copy' : 'Dump'} ${part.name} on ${host}`,
    section: 'Backup',
    host,
    needs: [],
    run: [
      { capture: command, as: `${name}/${file}`, store: spec.store, timeoutSeconds: ARCHIVE_TIMEOUT_SECONDS },
      // No archive lies on the host, so the mark needs no command, whose job would cost as much as a small copy.
      { write: `${folder}/${file}.kept`, content: '', mode: '0600' },
    ],
    goal: [buildArchiveUploadedCheck(host, folder, file)],
    withinSeconds: 10,
    takes: { p50Seconds: 30, p90Seconds: 1800 },
  }
}
