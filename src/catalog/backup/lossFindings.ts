import type { Finding, RulePage } from '../../plan/finding.ts'
import type { Loss } from './loss.ts'

/** Help pages for the findings that stop `apply` from installing an empty cluster when a backup exists. */
export const lossPages: readonly RulePage[] = [
  {
    code: 'RB1120',
    severity: 'error',
    title: 'The cluster or its images are gone, but a backup set has them',
    acceptable: true,
    why: 'No manager belongs to a swarm, or the storage of the open registry has no images, and the backup store has a complete set of a cluster with this name. apply would install an empty one. A restore does not overwrite what is in use, and later backups would replace the good ones.',
    fix: 'Run the `runbook restore` command that the finding names. If the images are only not mounted, mount them first. To start empty, accept the finding with the reason, and delete that entry after the install: it would hide the next loss.',
  },
  {
    code: 'RB1121',
    severity: 'error',
    title: 'Nothing is installed, and the backup store cannot be read',
    acceptable: true,
    why: 'Empty hosts look the same before a first install and after a total loss. Only the backup store tells the two apart, and it could not be read.',
    fix: 'Make the store readable from this machine; `runbook backup list FILE` tries it. For a first install, accept the finding with the reason, and delete that entry afterwards.',
  },
  {
    code: 'RB1122',
    severity: 'warning',
    title: 'The storage of the open registry may have been emptied and pushed to since',
    why: 'Every member keeps a test image in the storage. All of them are gone, while other images are there. Either somebody deleted the repository runbook/check, or the storage was lost and clients have pushed into an empty one.',
    fix: 'Pull an image that is older than the backup set. If it is gone, `runbook explain RB0536` shows how to restore the set and keep the new images. If it is there, `runbook apply FILE` pushes the test images again.',
  },
]

/** Returns the warning about a storage that clients have pushed into after its loss. */
export function warnOfRefill({ code, seen }: Loss, set: string): Finding {
  return {
    code,
    severity: 'warning',
    path: ['storage'],
    message: `${seen}: clients may be pushing into a storage that was emptied`,
    help: `if older images are gone too, \`runbook explain RB0536\` shows how to restore set ${set} and keep the new ones`,
  }
}

/** Returns the error that blocks a fresh install because a backup set contains the missing part. */
export function refuseBesideSet(
  { code, seen, part }: Loss,
  set: { readonly name: string; readonly keptAt?: string },
  restoreCommand: string,
): Finding {
  const made = set.keptAt === undefined ? '' : ` (made ${set.keptAt.slice(0, 16).replace('T', ' ')} UTC)`
  return {
    code,
    severity: 'error',
    path: ['backup'],
    message: `${seen}, and backup set ${set.name}${made} has the ${part}: apply would start an empty one`,
    help: `\`${restoreCommand}\` brings it back. To start with an empty ${part}, accept ${code}`,
  }
}

/** Returns the error that blocks a fresh install because the backup store cannot be read. */
export function refuseUnreadStore({ seen, part }: Loss, reason: string, listCommand: string): Finding {
  return {
    code: 'RB1121',
    severity: 'error',
    path: ['backup', 'to'],
    message: `${seen}, and runbook could not tell whether a backup has the ${part}: ${reason}`,
    help: `make the backup store readable (\`${listCommand}\` tries it). For a first install, accept RB1121`,
  }
}
