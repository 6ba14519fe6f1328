// Types and steps for backing up application data, such as volumes and database dumps.
import type { Finding } from '../../findings/finding.ts'
import { stepDefaults } from '../../os/steps.ts'
import type { Command, HostName, Step } from '../../plan/step.ts'
import type { BackupSpec } from '../../playbook/topology.ts'
import { buildArchiveUploadedCheck } from '../../products/backupSets/facts.ts'
import type { BackupSet, DataPart } from '../../products/backupSets/backupSet.ts'
import { ARCHIVE_TIMEOUT_SECONDS, STOPPED_STALL_SECONDS } from '../../products/backupSets/limits.ts'
import { buildResticCommand, nameSnapshot, renameDumpVariables } from '../../products/restic/commands.ts'
import { namePointerFile } from '../../products/backupSets/snapshot.ts'
import type { Stage } from './order.ts'

/**
 * The backup of one kind of application data, such as volumes: the files to create, the steps that create them, and any problems.
 */
export interface DataBackup {
  readonly parts: readonly DataPart[]
  readonly steps: readonly Stage[]
  readonly findings: readonly Finding[]
}

/** Describes the backup that is being made. In `folder`, each host keeps a marker file for every file that it has uploaded. */
export interface BackupDestination {
  readonly spec: BackupSpec
  /** The backup's manifest, before the entries for application data are added. */
  readonly set: BackupSet
  readonly folder: string
  /** The host that runs the steps which concern the whole backup. In a swarm, this is a manager. */
  readonly manager: HostName
}

interface CaptureOptions {
  /** If set, restic reads the volume's folder directly with these arguments, instead of saving a command's output. */
  readonly volumeArgs?: readonly string[] | undefined
  /** True if the application is stopped while this step runs. */
  readonly isInStop?: boolean
}

export const nameStoredFile = ({ restic }: BackupSpec, { file }: DataPart): string =>
  restic ? namePointerFile(file) : file

/**
 * Builds the step that streams a command's output into the backup.
 * The command may report its size by printing the lines `megabytes N` and `count N` last on stderr.
 * With restic, the output goes into a restic snapshot, and the backup gets a small file that names the snapshot.
 */
export function buildCaptureStep(
  { spec, set: backupSet, folder }: BackupDestination,
  part: DataPart,
  printData: Command,
  { volumeArgs, isInStop }: CaptureOptions = {},
): Step {
  const { host, how } = part
  const { restic } = spec
  const name = backupSet.set
  const file = nameStoredFile(spec, part)
  const env = { ...renameDumpVariables(printData.env), ...nameSnapshot(backupSet, part.file) }
  const saveSnapshot = volumeArgs
    ? buildResticCommand(restic, 'save-volume', volumeArgs, env)
    : buildResticCommand(restic, 'save-output', [part.file, ...printData.argv], env)
  const command = restic ? saveSnapshot : printData
  const watched = { ...command, env: { ...command.env, RB_WATCH_WORK: 'yes' } }
  const capture = isInStop ? { capture: watched, stallSeconds: STOPPED_STALL_SECONDS } : { capture: command }
  return {
    ...stepDefaults,
    id: `backup.data@${host}:${file}`,
    kind: 'backup.data',
    title: `${how === 'copy' ? 'Copy' : 'Dump'} ${part.name} on ${host}`,
    section: 'Backup',
    host,
    needs: [],
    run: [
      { ...capture, as: `${name}/${file}`, store: spec.store, timeoutSeconds: ARCHIVE_TIMEOUT_SECONDS },
      // Write the "uploaded" marker file directly, to save running a command, which takes as long as copying a small volume.
      // The usual script would also delete the local archive, but there is none here.
      { write: `${folder}/${file}.kept`, content: '', mode: '0600' },
    ],
    goal: [buildArchiveUploadedCheck(host, folder, file)],
    withinSeconds: 10,
    takes: { p50Seconds: 30, p90Seconds: 1800 },
  }
}
