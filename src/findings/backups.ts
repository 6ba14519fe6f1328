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
    why: "No backup includes the data of a manually created swarm service. The service is in none of the playbook's stacks, and mounts a volume or a writable folder. runbook backs up only the volumes that the playbook lists, so this data would be lost with its node.",
    fix: "Declare the service's Compose file under `stacks`, and say under the stack's `volumes` how to back up the volume. If the data is kept elsewhere or may be lost, accept this error for that `volume`. If you deleted the stack from the playbook, `runbook apply FILE --prune` removes it from the swarm.",
  },
  RB0572: {
    severity: 'error',
    isRisk: true,
    blocks: ['apply'],
    acceptable: true,
    title: 'The restic repository is on the same disk as the data that it backs up',
    why: "The restic repository is on the same file system as the host's operating system, volumes or images. Losing that disk would therefore destroy the backups too. This happens if nothing is mounted at the folder in `backup.restic.repository`. The first backup, which creates the repository, gets only a warning.",
    fix: "Move the repository's folder to a file server or another disk, and mount that at the same path on every host with data. Or name a repository on another machine, and make a backup.",
  },
  RB0579: {
    severity: 'warning',
    acceptable: true,
    title: 'The backup could not be found in the backup store',
    why: '`runbook status` could not find the backup in the backup store, so a restore may be impossible. Either the store is unreadable, its access keys are missing, or a local backup folder does not contain the backup. `status` reports AT RISK in each case.',
    fix: 'Make the backup store readable from this machine, or make a new backup. If `status` runs on a machine without access to the store, accept this warning. Then schedule `runbook backup verify FILE` on the machine that makes the backups.',
  },
  RB0539: {
    severity: 'error',
    title: 'The managers are not healthy enough for a backup',
    why: "The swarm's managers are not healthy enough for a backup. A backup needs a healthy manager, and briefly stops Docker on one manager. The backup would therefore fail, or make the swarm lose its quorum.",
    fix: 'Repair the managers as `runbook status FILE` advises, then make a new backup.',
  },
  RB0550: {
    severity: 'error',
    title: 'The remaining DTR replicas are older than the newest backup',
    acceptable: true,
    why: 'DTR has lost its quorum, and every remaining replica has older data than the newest backup. An emergency repair would therefore lose more data than a restore. A replica can fall behind like this if it was removed while its host was off.',
    fix: 'Run the `runbook restore` command that the message shows: it deletes these replicas and restores the backup. To keep their older data instead, accept this error and run `runbook recover dtr-majority-loss FILE`.',
    sources: ['https://docs.mirantis.com/msr/2.9/ops/disaster-recovery/repair-a-cluster/'],
  },
  RB0553: {
    severity: 'error',
    title: 'The only backup that contains the lost data is damaged',
    why: 'Data was lost, and the only backup that contains it is damaged. `runbook backup verify FILE` or `runbook restore` found that a file of this backup is missing, truncated or changed.',
    fix: 'Replace the damaged file from another copy of the backup store. Then run `runbook backup verify FILE --backup NAME`, which clears the record of the damage. A volume or service whose own file is intact can still be restored, with `--volume` or `--service`. To continue without the data, accept the error that blocks `apply`. `runbook backup list FILE` shows which backups are recorded as damaged. They count neither as a recent backup nor towards `keep`. A dry run, a wrong key or a broken connection never marks a backup as damaged.',
  },
  RB0869: {
    severity: 'error',
    means: 'backupRequired',
    title: 'The plan makes an irreversible change, and there is no recent backup',
    acceptable: true,
    why: "The plan makes an irreversible change, and there is no recent backup to return to. The backup must be verified, match the running versions, and be newer than `backup.maxAgeHours`. It must also still be in the backup store. If the store is unreachable, `apply` only warns. A playbook without a `backup:` section is exempt from this check, except when it switches the registry's storage.",
    fix: 'Run `runbook backup create FILE`, then repeat the command. If no backup is needed, accept this error and give the reason.',
    sources: ['https://github.com/docker/docs/commits/main/ee/admin/restore/restore-ucp.md'],
  },
  RB1120: {
    severity: 'error',
    title: 'The cluster or its images are lost, but can be restored from a backup',
    acceptable: true,
    why: 'The cluster or its registry images are gone, but a complete backup exists. `runbook apply` does not restore backups: it would install a new, empty cluster. That empty cluster would block a later restore, and its backups would replace the good backups. If you emptied the hosts with `runbook reset`, this is only a warning.',
    fix: 'Run the `runbook restore` command that the message shows. If the image storage is merely unmounted, mount it first. To start with an empty cluster, accept this error with a reason. Delete that `accept` entry after the installation, because it would hide the next loss.',
  },
  RB1121: {
    severity: 'error',
    title: 'The hosts are empty, and runbook cannot read the backup store to look for a backup',
    acceptable: true,
    why: 'The hosts are empty, and runbook could not read the backup store to look for backups. runbook therefore cannot tell a first installation from the loss of the whole cluster.',
    fix: 'Make the backup store readable from this machine, and test it with `runbook backup list FILE`. For a first installation, accept this error with a reason, and delete the `accept` entry afterwards.',
  },
  RB1122: {
    severity: 'warning',
    title: 'The registry has lost images, and this plan does not restore them',
    why: "The registry has lost images, and this plan does not bring them back. Either runbook's test images are gone from the storage, a backup found images missing, or a recovery ended with missing tags. The loss is recorded on the registry's hosts, so runbook still reports it after this run and after new pushes.",
    fix: '`runbook status FILE` says whether the images are still missing, and how to bring them back.',
  },
  RB1123: {
    severity: 'error',
    title: 'The registry has lost images',
    acceptable: true,
    why: 'The registry has lost images. Either some tags have missing manifests or layers, the storage was wiped, or more than half of the tags in the last good backup are gone.',
    fix: "If the storage is merely unmounted, mount it. If a backup has the images, restore it: `runbook status FILE` names the backup, and the restore keeps newer tags. Otherwise push the images again. If the images are gone for good, accept this error, run `runbook apply FILE`, delete the broken tags, and make a backup. Then delete the `accept` entry, because it would hide the next loss. Until the images are back or you accept this error, `status` pulls every tag, and every new backup is marked as bad. A bad backup never replaces an older one, and `restore` uses it only if you name it with --backup. The loss is recorded on the registry's hosts, in /var/lib/runbook/lost-images.NAME.json. Broken tags are recorded there by the next backup, not by `status`.",
  },
  RB1124: {
    severity: 'note',
    title: 'runbook could not check whether your images are still in the registry',
    why: "runbook could not check whether the registry has lost images. For this check, it must list the repositories in time, and pull some of their tags with the playbook's login. If the registry is empty, runbook must also read the backup store to see whether it ever had images.",
    fix: "If the registry uses a token server, give the playbook's account the scope `registry:catalog:*`, and the right to pull from all repositories. Otherwise repair the registry as `runbook status FILE` advises. While the check fails, runbook deletes no old backups, unless the check only lacks a password or the permission to list tags.",
  },
} satisfies FindingDocs
