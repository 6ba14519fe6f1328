import type { Loss } from '../../diagnosis/loss.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import type { ImageLoss } from '../../products/inventory/lossNote.ts'

const nameLostPart = ({ part }: Loss): string => (part === 'cluster' ? part : 'registry')

export function describeImageLoss({ symptom, since, markedSet }: ImageLoss): string {
  const mark = markedSet === undefined ? '' : `; this is recorded in backup ${markedSet}`
  return `${symptom} (first seen ${since.slice(0, 16).replace('T', ' ')} UTC${mark})`
}

export function warnOfLostImages(loss: ImageLoss): Finding {
  const help = '`runbook status FILE` shows whether they are still missing, and how to restore them'
  return createFinding('RB1122', ['storage'], `images were lost: ${describeImageLoss(loss)}`, help)
}

export function warnOfInstallAfterReset(loss: Loss, backupName: string): Finding {
  const { code, symptom } = loss
  return {
    code,
    severity: 'warning',
    path: ['backup'],
    message: `${symptom}, ${loss.isStorageEmptied ? 'although `runbook reset` left it alone' : 'because `runbook reset` removed it'}. apply makes a new, empty ${nameLostPart(loss)}`,
    help: `to restore it instead, run \`runbook restore FILE --backup ${backupName}\``,
  }
}

/**
 * Reports that the cluster or registry is lost or outdated, and that a backup can restore it.
 * @param mismatches differences between the playbook and the backup, which the user must fix before restoring
 */
export function reportRestorableBackup(
  loss: Loss,
  backupSet: { readonly name: string; readonly keptAt?: string },
  restoreCommand: string,
  mismatches: readonly Finding[],
): Finding {
  const { code, symptom } = loss
  const edits = mismatches.map(({ code, message, help = '' }) => `${message} (${code}): ${help}. `).join('')
  const firstEdit = edits === '' ? '' : `first make the playbook fit the backup, because ${edits}Then `
  const creationTime =
    backupSet.keptAt === undefined ? '' : ` (made ${backupSet.keptAt.slice(0, 16).replace('T', ' ')} UTC)`
  const backup = `backup set ${backupSet.name}${creationTime}`
  const [risk, alternative] =
    loss.is === 'outdated'
      ? [
          `Its data is older than ${backup}`,
          `repair ${loss.part === 'dtr' ? 'DTR' : 'the swarm'} from the older data`,
        ]
      : [
          `apply would make a new, empty installation, although ${backup} can restore the lost ${nameLostPart(loss)}`,
          `start with an empty ${nameLostPart(loss)}`,
        ]
  return {
    code,
    severity: 'error',
    path: ['backup'],
    message: `${symptom}. ${risk}`,
    help: `to restore the backup, ${firstEdit}run \`${restoreCommand}\`. To ${alternative} instead, accept ${code} in the playbook`,
  }
}

export function reportUnreadableBackupStore(loss: Loss, reason: string, listCommand: string): Finding {
  const message = `${loss.symptom}. runbook could not read the backup store to see whether the ${nameLostPart(loss)} can be restored: ${reason}`
  const help = `make the backup store readable, and test it with \`${listCommand}\`. If this is a first installation, accept RB1121 in the playbook`
  return createFinding('RB1121', ['backup', 'to'], message, help)
}
