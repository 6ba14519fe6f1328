import type { FindingDocs } from './doc.ts'

/** The error code for lost images. Users list it under `accept:` in the playbook if they deleted the images on purpose. */
export const IMAGES_LOST = 'RB1123'

export const STORE_UNSEEN = 'RB0579'

export const BACKUP_DAMAGED = 'RB0553'

/** Docs about missing backups and lost data. */
export const backupsDocs = {
  RB0527: {
    severity: 'error',
    isRisk: true,
    blocks: ['apply'],
    acceptable: true,
    acceptablePer: 'volume',
    means: 'undeclaredVolume',
    title: 'No backup includes the volume of a manually created swarm service',
    why: "A swarm service that is in none of the playbook's stacks mounts a volume or a writable folder. runbook backs up only the volumes that the playbook lists, so this data would be lost with its node.",
    fix: "Declare the service's Compose file under `stacks`, and say under the stack's `volumes` how to back up the volume. If the data is kept elsewhere or may be lost, accept this error for that `volume`. If you deleted the stack from the playbook, `runbook apply FILE --prune` removes it from the swarm.",
  },
  RB0572: {
    severity: 'error',
    isRisk: true,
    blocks: ['apply'],
    acceptable: true,
    title: 'The restic repository is on the same disk as the data that it backs up',
    why: "`backup.restic.repository` names a folder on the hosts, which is created on the local disk if nothing is mounted there. The folder is on the same file system as the host's operating system, volumes or images. Losing that disk would therefore destroy the backups too. For the backup that creates the repository, this is only a warning.",
    fix: "Move the repository's folder to a file server or another disk, and mount that at the same path on every host with data. Or name a repository on another machine, and make a backup.",
  },
  RB0579: {
    severity: 'warning',
    acceptable: true,
    title: 'The backup could not be found in the backup store',
    why: "The hosts keep a list of backups, but `runbook status` also checks that the backup still exists in the backup store. It reports AT RISK if the store is unreadable, if the store's keys are missing, or if a local backup folder does not contain the backup.",
    fix: 'Make the backup store readable from this machine, or make a new backup. If `status` runs on a machine without access to the store, accept this warning. Then schedule `runbook backup verify FILE` on the machine that makes the backups.',
  },
  RB0539: {
    severity: 'error',
    title: 'The managers are not healthy enough for a backup',
    why: 'A backup needs a healthy swarm manager, and briefly stops Docker on one manager. With unhealthy managers, the backup would fail or make the swarm lose its quorum.',
    fix: 'Repair the managers as `runbook status FILE` advises, then make a new backup.',
  },
  RB0550: {
    severity: 'error',
    title: 'The remaining DTR replicas are older than the newest backup',
    acceptable: true,
    why: 'DTR has lost its quorum, and every remaining replica stopped writing before the newest backup was made, for example because it was removed while its host was off. An emergency repair would lose more data than a restore.',
    fix: 'Run the `runbook restore` command that the message shows: it deletes these replicas and restores the backup. To keep their older data instead, accept this error and run `runbook recover dtr-majority-loss FILE`.',
    sources: ['https://docs.mirantis.com/msr/2.9/ops/disaster-recovery/repair-a-cluster/'],
  },
  RB0553: {
    severity: 'error',
    title: 'The only backup that contains the lost data is damaged',
    why: '`backup verify` or `restore` found that a file of the backup is missing, truncated or changed. Except in a dry run, the damage is recorded in the backup store, and `runbook backup list FILE` shows it. A wrong key or a broken connection does not count as damage. A damaged backup counts neither as a recent backup nor towards the number of backups to `keep`.',
    fix: 'Replace the damaged file from another copy of the backup store. Then run `runbook backup verify FILE --backup NAME`, which clears the record of the damage. A volume or service whose own file is intact can still be restored, with `--volume` or `--service`. To continue without the data, accept the error that blocks `apply`.',
  },
  RB0869: {
    severity: 'error',
    means: 'backupRequired',
    title: 'The plan makes an irreversible change, and there is no recent backup',
    acceptable: true,
    why: "Before an irreversible change, runbook requires a verified backup of the running versions. The backup must be newer than `backup.maxAgeHours`. Without a `backup:` section in the playbook, only a switch of the registry's storage requires a backup. `apply` checks that the backup is still in the store; if it cannot reach the store, it only warns.",
    fix: 'Run `runbook backup create FILE`, then repeat the command. If no backup is needed, accept this error and give the reason.',
    sources: ['https://github.com/docker/docs/commits/main/ee/admin/restore/restore-ucp.md'],
  },
  RB1120: {
    severity: 'error',
    title: 'The cluster or its images are lost, but can be restored from a backup',
    acceptable: true,
    why: 'The cluster or its registry images are gone, but a complete backup exists. `runbook apply` does not restore backups: it would install a new, empty cluster. That cluster would block a later restore, and its backups would replace the good ones. After `runbook reset` this is only a warning.',
    fix: 'Run the `runbook restore` command that the message shows. If the image storage is merely unmounted, mount it first. To start with an empty cluster, accept this error with a reason. Delete that `accept` entry after the installation, because it would hide the next loss.',
  },
  RB1121: {
    severity: 'error',
    title: 'The hosts are empty, and runbook cannot read the backup store to look for a backup',
    acceptable: true,
    why: 'The hosts are empty, which means either a first installation or the loss of the whole cluster. runbook tells the two apart by looking for backups, but it could not read the backup store.',
    fix: 'Make the backup store readable from this machine, and test it with `runbook backup list FILE`. For a first installation, accept this error with a reason, and delete the `accept` entry afterwards.',
  },
  RB1122: {
    severity: 'warning',
    title: 'Images were lost, and this plan does not bring them back',
    why: "runbook has detected a loss of images: its test images are gone from the registry's storage, a backup found images missing, or a recovery ended with missing tags. The loss is recorded on the registry's hosts, so neither this run nor new pushes can hide it.",
    fix: '`runbook status FILE` says whether the images are still missing, and how to bring them back.',
  },
  RB1123: {
    severity: 'error',
    title: 'The registry has lost images',
    acceptable: true,
    why: "The registry lists tags whose manifests or layers are missing, its storage was wiped, or it has lost more than half of the last good backup's tags. The loss is recorded on the registry's hosts, in /var/lib/runbook/lost-images.NAME.json, until the images are back or the playbook accepts this error. Until then, `status` pulls every tag, and every new backup is marked as bad. `restore` uses a marked backup only if you name it with --backup, and a marked backup never replaces an older backup. If only `status` has seen broken tags, the loss is not recorded until the next backup.",
    fix: 'If the storage is merely unmounted, mount it. If a backup has the images, restore it: `runbook status FILE` names the backup, and the restore keeps newer tags. Otherwise push the images again. If the images are gone for good, accept this error, run `runbook apply FILE`, delete the broken tags, and make a backup. Then delete the `accept` entry, because it would hide the next loss.',
  },
  RB1124: {
    severity: 'note',
    title: 'runbook could not check whether your images are still in the registry',
    why: "To detect lost images, runbook lists the registry's repositories and pulls some of their tags with the playbook's login. This check failed for one of two reasons. Either the registry did not list its repositories in time or at all. Or the registry is empty, and runbook cannot read the backup store to see whether it ever had images. A backup made without this check does not replace older backups. However, older backups are still deleted if the only obstacle is a missing password, or a missing permission to list tags.",
    fix: "If the registry uses a token server, give the playbook's account the scope `registry:catalog:*`, and the right to pull from all repositories. Otherwise repair the registry as `runbook status FILE` advises.",
  },
} satisfies FindingDocs
