import type { Loss } from '../../diagnosis/loss.ts'
import type { Finding, RulePage } from '../../plan/finding.ts'

export const lossPages: readonly RulePage[] = [
  {
    code: 'RB1120',
    severity: 'error',
    title: 'The cluster or its images are lost, but can be restored from a backup',
    acceptable: true,
    why: 'The cluster or its registry images are gone, but a complete backup exists. `runbook apply` does not restore backups: it would install a new, empty cluster. That cluster would block a later restore, and its backups would replace the good ones. After `runbook reset` this is only a warning.',
    fix: 'Run the `runbook restore` command that the finding names. If the images are only not mounted, mount them first. To start empty, accept the finding with the reason, and delete that entry after the install: it would hide the next loss.',
  },
  {
    code: 'RB0550',
    severity: 'error',
    title: 'The remaining DTR replicas are older than the newest backup',
    acceptable: true,
    why: 'DTR has lost its majority, and every remaining replica stopped writing before the newest backup was made, for example because it was removed while its host was off. An emergency repair would lose more data than a restore.',
    fix: 'Run the `runbook restore` command that the finding names: it deletes these replicas and restores the backup. To keep their older data instead, accept the finding and run `runbook recover dtr-majority-loss FILE`.',
    sources: ['https://docs.mirantis.com/msr/2.9/ops/disaster-recovery/repair-a-cluster/'],
  },
  {
    code: 'RB1121',
    severity: 'error',
    title: 'The hosts are empty, and runbook cannot read the backup store to look for a backup',
    acceptable: true,
    why: 'The hosts are empty, which means either a first installation or the loss of the whole cluster. runbook tells the two apart by looking for backups, but it could not read the backup store.',
    fix: 'Make the store readable from this machine; `runbook backup list FILE` tries it. For a first install, accept the finding with the reason, and delete that entry afterwards.',
  },
  {
    code: 'RB1122',
    severity: 'warning',
    title: "The registry's storage may have been wiped, and clients have pushed new images since",
    why: "runbook keeps test images in the registry's repository `runbook/check`. They are all gone, although other images exist. Either somebody deleted that repository, or the storage was wiped and clients have pushed new images since.",
    fix: 'Pull an image that is older than the backup set. If it is gone, `runbook explain RB0536` shows how to restore the set and keep the new images. If it is there, `runbook apply FILE` pushes the test images again.',
  },
]

export function warnOfWipedStorage({ code, symptom }: Loss, set: string): Finding {
  return {
    code,
    severity: 'warning',
    path: ['storage'],
    message: `${symptom}: the storage may have been wiped, and clients may be pushing new images into it`,
    help: `check whether older images are missing from the registry. If so, restore backup set ${set}; 'runbook explain RB0536' shows how to keep the newly pushed images`,
  }
}

export function warnOfInstallAfterReset({ code, symptom, part }: Loss, set: string): Finding {
  return {
    code,
    severity: 'warning',
    path: ['backup'],
    message: `${symptom}, because \`runbook reset\` removed it. apply makes a new, empty ${part}`,
    help: `to bring back the old one instead, run \`runbook restore FILE --set ${set}\``,
  }
}

/**
 * Builds the error that tells the user to restore a backup instead of reinstalling.
 * @param mismatches differences between the playbook and the backup, which the user must fix first
 */
export function reportRestorableBackup(
  { code, symptom, part }: Loss,
  set: { readonly name: string; readonly keptAt?: string },
  restoreCommand: string,
  mismatches: readonly Finding[],
): Finding {
  const edits = mismatches.map(({ code, message, help = '' }) => `${message} (${code}): ${help}. `).join('')
  const firstEdit = edits === '' ? '' : `first make the playbook fit the backup, because ${edits}Then `
  const creationTime =
    set.keptAt === undefined ? '' : ` (made ${set.keptAt.slice(0, 16).replace('T', ' ')} UTC)`
  const backup = `backup set ${set.name}${creationTime}`
  const [risk, alternative] =
    code === 'RB0550'
      ? [`Its data is older than ${backup}`, 'repair DTR from the older data']
      : [
          `apply would make a new, empty installation, although ${backup} can restore the lost ${part}`,
          `start with an empty ${part}`,
        ]
  return {
    code,
    severity: 'error',
    path: ['backup'],
    message: `${symptom}. ${risk}`,
    help: `to restore the backup, ${firstEdit}run \`${restoreCommand}\`. To ${alternative} instead, accept ${code} in the playbook`,
  }
}

export function reportUnreadableBackupStore(
  { symptom, part }: Loss,
  reason: string,
  listCommand: string,
): Finding {
  return {
    code: 'RB1121',
    severity: 'error',
    path: ['backup', 'to'],
    message: `${symptom}. runbook could not read the backup store to see whether the ${part} can be restored: ${reason}`,
    help: `make the backup store readable, and test it with \`${listCommand}\`. If this is a first installation, accept RB1121 in the playbook`,
  }
}
