import type { BackupSummary } from '../../adapters/stores/backupSets.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { chooseRestoreOptions, listMissingData, type MissingData } from '../../diagnosis/dataItems.ts'
import { explainFailedRestoreTrial } from '../../diagnosis/soundBackups.ts'
import { createFinding } from '../../findings/finding.ts'
import type { Facts } from '../../plan/fact.ts'
import { adviseConstraintForWorkingNode } from '../../procedures/apply/volumes/otherNode.ts'
import type { Connection } from './hostSessions.ts'
import type { ValidPlaybook } from './load.ts'
import {
  listBackupsToChooseFrom,
  withLossFindingsFirst,
  adviseToMendBackupFirstIfDamaged,
} from './restorable.ts'
import type { Observation, DataLossReport } from './observation.ts'

/**
 * Reports each volume and service whose data is missing on the hosts but exists in a backup.
 * Data that is certainly gone is an error, which blocks the plan. Data on an unreachable host is just a warning.
 */
export async function addLostDataItems(
  playbook: ValidPlaybook,
  observation: Observation,
  connection: Connection,
  io: Io,
): Promise<Observation> {
  const { topology, without, declaredLost = [], file } = playbook
  const { facts, losses: earlier = [] } = observation
  const silentHosts = [...declaredLost, ...observation.unreachable.keys()]
  const missing = listMissingData(topology, facts, silentHosts)
  if (!topology.backup || missing.length === 0) return observation
  const backupSets = await listBackupsToChooseFrom(playbook, connection, io)
  const found =
    'unreadable' in backupSets
      ? missing.flatMap(one =>
          one.needsStore ? reportUnreadableStore(one, backupSets.unreadable, file) : [],
        )
      : chooseRestoreOptions(
          { topology, facts, lost: [...without, ...silentHosts] },
          missing,
          backupSets,
        ).map(one => reportLoss(one, playbook, facts))
  const losses = [...earlier, ...found]
  const lossFindings = losses.map(({ finding }) => finding)
  return { ...observation, losses, findings: withLossFindingsFirst(observation.findings, lossFindings) }
}

function reportUnreadableStore(
  { code, path, symptom }: MissingData,
  why: string,
  file: string,
): DataLossReport {
  const message = `${symptom}, and the backup store cannot be read: ${why}`
  const help = `make the backup store readable, since it may have the data: \`${formatCommand({ verb: 'backup list', file })}\` must work first`
  return { finding: createFinding(code, path, message, help), data: { is: 'unknown' } }
}

function reportLoss(
  loss: ReturnType<typeof chooseRestoreOptions<BackupSummary>>[number],
  { topology, file }: ValidPlaybook,
  facts: Facts,
): DataLossReport {
  const { part, path, code, symptom, volume, isUnseen, survivors, source, wanted, volumes } = loss
  const restore = `\`${formatCommand({ verb: 'restore', file, flags: { backup: source.name, volume: volumes } })}\``
  const edit = isUnseen && volume && adviseConstraintForWorkingNode(topology, facts, volume)
  const help = survivors
    ? `${survivors}. Otherwise ${restore} restores the backup`
    : `${edit ? `${edit}; then ` : ''}${restore} brings it back`
  const failedTrial = explainFailedRestoreTrial(source, [part])
  const copy = `backup ${source.name} has ${volume ? 'it' : 'its data'}${failedTrial ? `, but ${failedTrial}` : ''}`
  const finding = createFinding(code, path, `${symptom}, and ${copy}`, help)
  const data = {
    is: 'lost',
    part: volume ? 'volume' : 'service',
    wayBack: { set: source.name, ...(volumes && { volumes }) },
    ...(isUnseen && { isUnseen }),
    ...(survivors && { survivors }),
    ...(failedTrial && { failedTrial }),
  } as const
  return adviseToMendBackupFirstIfDamaged(
    { finding: isUnseen ? { ...finding, severity: 'warning' } : finding, data, source },
    file,
    wanted,
  )
}
