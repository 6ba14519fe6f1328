import type { RulePage } from '../../plan/finding.ts'

/** The code of lost images. A playbook accepts it to say that they were deleted on purpose. */
export const IMAGES_LOST = 'RB1123'

export const inventoryPages: readonly RulePage[] = [
  {
    code: IMAGES_LOST,
    severity: 'error',
    title: 'Images cannot be pulled, or have gone since the last backup',
    acceptable: true,
    why: 'The registry runs, but lists tags whose manifests or layers are missing, or has lost most tags of the last backup. A backup of this state is marked: `restore` takes it only with --set, and no older set is pruned for it.',
    fix: 'If the storage is only not mounted, mount it. If a backup has the images, restore it: `runbook status FILE` names the set. Push other broken tags again, or delete them. If the images are meant to be gone, accept the finding, make a backup, and delete that entry: it would hide the next loss.',
  },
  {
    code: 'RB1124',
    severity: 'note',
    title: "The users' own images were not checked",
    why: "runbook lists the registry's repositories and pulls some of their tags with the playbook's login. The registry did not list them, so lost images would go unnoticed, and backups have no inventory. Or the registry has no images, and the backup store, which would show whether it had any, cannot be read.",
    fix: 'With a token server, give its account the scope `registry:catalog:*`, and the right to pull from all repositories. Otherwise repair the registry as `runbook status FILE` advises.',
  },
]
