import type { FindingDocs } from './doc.ts'

export const NOT_BACK = 'RB0594'
export const REPOSITORY_ON_SAME_DISK = 'RB0572'
export const PASSWORD_OF_HOST = 'RB0573'
export const BROKEN_BLOBS = 'RB0574'
export const SETS_NOT_FETCHED = 'RB0576'
export const REPOSITORY_UNHEALTHY = 'RB0577'
export const ONLY_ON_CONTROLLER = 'RB0578'
export const CLUSTER_REPLACED = 'RB0593'

/** Docs about restores. */
export const restoreDocs = {
  RB0531: {
    title: "The backup's cluster name or versions do not match the playbook",
    severity: 'error',
    why: "The backup's cluster name or versions do not match the playbook. A backup can only be restored with the UCP and DTR versions that created it, and not with an older Docker Engine. Other versions reject or misread the backup.",
    fix: 'Set the playbook to the versions in the backup, restore, then upgrade. The original playbook is in the backup, in papers.tar.',
    sources: [
      'https://github.com/docker/docs/commits/main/ee/admin/restore/restore-swarm.md',
      'https://github.com/docker/docs/commits/main/ee/admin/restore/restore-ucp.md',
      'https://github.com/docker/docs/commits/main/ee/dtr/admin/disaster-recovery/restore-from-backup.md',
    ],
  },
  RB0532: {
    title: 'The backup comes from a host that is no longer a manager or DTR replica',
    severity: 'error',
    acceptable: true,
    why: "The backup was made on a swarm manager or DTR replica that no longer has that role in the playbook. The swarm's state can be restored only on that same manager; without it, the restore has to create a new swarm (RB0590). Images on a DTR replica's local disk can be used only by a replica with the same id.",
    fix: "List the backed-up host as a manager, or give one replica the backed-up replica's id. To continue without the swarm state or images that depend on them, accept this error.",
    sources: ['https://github.com/docker/docs/commits/main/ee/admin/backup/back-up-swarm.md'],
  },
  RB0533: {
    title: 'Restoring this DTR version on NFS would erase all image tags',
    severity: 'error',
    why: 'Restoring this DTR version onto NFS would erase all image tags. DTR 2.6.0 to 2.6.3 lose all tags when they are restored with --nfs-storage-url.',
    fix: 'Mount the NFS share on the hosts yourself, and restore onto that path with `storage: {kind: path}`.',
    sources: ['https://github.com/docker/docs/commits/main/ee/dtr/release-notes.md'],
  },
  RB0534: {
    title: 'The backup cannot be restored while a swarm or UCP is running',
    severity: 'error',
    why: 'A swarm or UCP is still running, so the backup cannot be restored. The restore would create a second, separate swarm, and UCP cannot be restored over an existing installation. A former manager that does not answer also blocks the restore, because it may still run the swarm. To continue without that manager, delete it from `hosts`, or list it in `absent.nodes`.',
    fix: '`runbook status FILE` shows the existing cluster, and how to repair it. That cluster may have the only copy of the data written since the backup. To discard the cluster, first check the backup with `runbook backup verify FILE`, then run `runbook reset FILE`.',
    sources: ['https://github.com/docker/docs/commits/main/ee/admin/restore/restore-ucp.md'],
  },
  RB0535: {
    title: "The restore keeps the registry's current images, and skips the backup's image snapshot",
    severity: 'warning',
    why: "The backup's snapshot of the image storage is not restored, because the registry still exists. Restoring the snapshot would delete every image pushed since the backup, and leave those images' tags broken.",
    fix: 'No action is needed. If you do want to revert the images to the snapshot, run the command of `backup.images.snapshot.restore` by hand, while nobody pushes or pulls.',
  },
  RB0536: {
    title: "A snapshot cannot be restored because the registry's storage is not empty",
    severity: 'error',
    why: "The image snapshot cannot be restored, because the registry's storage is not empty. A snapshot replaces the whole storage, so it would delete every image pushed since the backup.",
    fix: 'If the storage still has all images, only the registry hosts are lost, and `runbook apply FILE` sets them up again. If the storage has only images that clients pushed after a loss, you can keep both the old and the new images: (1) `runbook apply FILE`; (2) copy the new images to another registry with `runbook migrate`; (3) run the command of `backup.images.snapshot.restore` while nobody pushes; (4) copy the new images back.',
  },
  RB0537: {
    title: 'There is nothing to back up',
    severity: 'error',
    why: "The backup would be empty: none of the playbook's managers is in a swarm, or the open-source registry is not installed on any host.",
    fix: 'If the cluster was never installed, `runbook apply FILE` installs it. If it was lost, `runbook restore FILE` brings it back.',
  },
  RB0538: {
    title: 'The registry host chosen for the backup is not working',
    severity: 'error',
    why: "The registry host chosen for the backup is not working, so the backup could not complete. DTR's metadata is read through a running replica with a working database. runbook uses the replica in `backup.replica`, or else a healthy replica. The open-source registry is read through a member that accepts pushes.",
    fix: 'Repair the registry as `runbook status FILE` advises, then make a new backup.',
  },
  RB0543: {
    title: 'The swarm is restored with a newer Docker Engine than the backup was made with',
    severity: 'warning',
    why: "The swarm is restored with a newer Docker Engine than the backup was made with. Docker's manual requires the same version. However, a newer engine reads the old swarm state just as it does after an upgrade, so runbook continues. Hosts that survived the loss of the managers may already have the newer engine, and cannot be downgraded.",
    fix: 'If no host has the newer engine yet, you can set docker.version to the version of the backup, restore, and then upgrade.',
    sources: ['https://github.com/docker/docs/commits/main/ee/admin/restore/restore-swarm.md'],
  },
  RB0551: {
    severity: 'warning',
    title: 'DTR survived the loss of UCP, so the restore does not change DTR',
    why: 'The restore brings back UCP but leaves DTR unchanged, because DTR has survived and has newer data than the backup. DTR may still need changes, for example if a replica is missing or differs from the playbook. runbook can plan those only once UCP is back, because DTR cannot list its replicas without UCP.',
    fix: 'Let the restore bring back swarm and UCP. Then follow the advice of `runbook status FILE`.',
  },
  RB0552: {
    severity: 'warning',
    title: "The playbook's image storage differs from the storage that was backed up",
    why: "The backup's images will be restored into a different storage than the one they came from, because `storage` in the playbook has changed. Images that were pushed after the backup exist only in the old storage, and will be missing from the new one.",
    fix: 'If the earlier storage is gone, continue: `status` tells you if an NFS export returns (RB0560). Otherwise name the earlier storage under `storage` and run `runbook apply FILE`. If the earlier storage is an NFS export in which runbook can still see images, the restore is refused (RB1057).',
  },
  RB0554: {
    severity: 'warning',
    title: 'The backup and the playbook have different image snapshot commands',
    why: "The snapshot command in the backup differs from `backup.images.snapshot` in the playbook. The playbook was edited since the backup, or somebody has changed the backup. A restore always uses the playbook's host and command, never those in the backup store.",
    fix: "Check that the playbook's command can restore this snapshot. If nobody has edited the playbook, find out who can write to the store before you trust the backup.",
  },
  RB0560: {
    severity: 'error',
    acceptable: true,
    title: "Images pushed after the restored backup may be left in the registry's old storage",
    why: 'The original image storage may have newer images than the restored registry. A backup was restored into a new storage while the original NFS export was unreachable. Images pushed after that backup exist only in the original export. `status` shows a warning while the export is unreachable, and an error once it is back. No other command reports this. Each `status` spends two seconds trying to reach the export.',
    fix: 'Mount both storages, and run `cp -an OLD/docker NEW/`. This adds the missing files without replacing any, so a tag that exists in both keeps its current image. Then rename OLD/docker. To continue without the images in the old storage, accept RB0560; `status` then stops looking for that storage.',
  },
  RB0570: {
    severity: 'error',
    blocks: ['restore'],
    title: 'A suitable version of restic cannot be installed on a host',
    why: "runbook cannot install restic 0.18 or later on a host that has data to back up or restore. The distribution's package is older, and the playbook names no available restic binary to use instead.",
    fix: "Add `program: { url, sha256 }` or `program: { file, sha256 }` to `backup.restic`. Take the checksum from the release's signed SHA256SUMS. With an offline bundle, run `runbook bundle FILE` again.",
    sources: ['https://github.com/restic/restic/releases'],
  },
  RB0571: {
    severity: 'error',
    blocks: ['restore'],
    title: "The backup's data is in a restic repository that the playbook does not name",
    why: "The backup's data is in a restic repository that the playbook does not name. The backup itself contains only the ids of the restic snapshots. runbook always takes the repository and its password from the playbook, never from the backup store.",
    fix: "Add `backup.restic` again. You can copy that section from the original playbook, which is in the backup's file papers.tar.",
  },
  RB0573: {
    severity: 'warning',
    title: "The playbook's password does not open the restic repository",
    why: "The playbook's password does not open the restic repository; only a password stored on one host does. If that host is lost, the backups may be impossible to open. Each backup tries to add `backup.restic.password` to the repository as a further key, and this warning appears until that has worked.",
    fix: "Make a backup. If the warning remains, go to that host, run `restic --repo REPOSITORY key add`, and enter the playbook's password as the new one. If runbook has installed restic from a file, it is /usr/local/lib/runbook/restic. The cause is that runbook 0.5.0 created the repository with the password from the host's RESTIC_PASSWORD_FILE or RESTIC_PASSWORD_COMMAND.",
  },
  RB0574: {
    severity: 'warning',
    title: "Some image layers in the registry's storage are corrupt",
    why: 'Some image layers in the storage did not match their digests, and now count as missing. runbook has renamed their files from `data` to `data.broken`. Otherwise the registry would serve the broken layers, and keep them even if a client pushed them again. A failed restore can leave incomplete layers, because restic writes files in place.',
    fix: 'Finish the restore. If it then names tags that cannot be pulled, restore a backup that has them, or push them again. The files `data.broken` can be deleted.',
  },
  RB0575: {
    title: 'The requested image repository cannot be restored on its own',
    severity: 'error',
    blocks: ['restore'],
    why: 'You asked to restore only one image repository. That is possible only if the registry is working, its images are backed up as files, and the chosen backup contains a copy of them.',
    fix: 'Repair the registry first, as `runbook status` advises, or choose another backup with `--backup`.',
  },
  RB0576: {
    severity: 'warning',
    acceptable: true,
    means: 'setsNotFetched',
    title: 'The hosts are empty, and the restic repository has not been checked for backups yet',
    why: 'The hosts have no data, and runbook cannot tell yet whether this is a first installation or a data loss. To find out, `apply` first installs restic on a host and looks for backups in the restic repository. `apply` stops if it finds a backup of the missing data, or cannot read the repository.',
    fix: 'After a data loss, run `runbook repair FILE`, or fetch the backups without restoring them, with `runbook backup fetch FILE`. The hosts must reach the restic repository or a copy of it, so mount it first if it is a folder. For a backup made by an earlier version of runbook, put its files back into `backup.to`. For a first installation, run `runbook apply`. To continue without the repository, accept RB0576.\n\nThe list of backups in `backup.to` is not enough for this check, because it may lack backups that were made from another machine.',
  },
  RB0577: {
    severity: 'warning',
    title: 'The restic repository is damaged, or its maintenance keeps failing',
    why: "The restic repository is damaged, or its maintenance keeps failing. Backups in a restic repository share their data, so a new backup may reuse damaged data. Once a check, prune or restore has found damage, runbook treats all backups as unverified and stops pruning them. `backup create` then exits with code 15. `status` also shows this warning if pruning failed twice in a row, or if a backup's own files could not be copied to the repository.",
    fix: 'If the repository is damaged, run `restic check --read-data` on a host, and then the `restic repair` commands that it suggests. Or set `backup.restic.repository` to an intact copy. Then run `runbook backup verify FILE`, because the warning clears only after a successful check of all data, and make a new backup. If pruning or copying failed, fix the cause that the last backup printed, and make another backup.',
    sources: ['https://restic.readthedocs.io/en/stable/077_troubleshooting.html'],
  },
  RB0578: {
    severity: 'note',
    acceptable: true,
    title: 'The backups are stored only on the machine that runs runbook',
    why: "The backups are stored only on the machine that runs runbook, which is often lost together with its site. `backup.to` is a local folder, and no restic repository has the backup. In a CI job, runbook refuses to write a backup into the job's checkout.",
    fix: 'Name a bucket in `backup.to.s3`, or add `backup.restic`, which then stores every backup that contains images, volumes or services. If the folder is mounted from another site or copied there, accept RB0578.',
  },
  RB0590: {
    severity: 'warning',
    title: "The swarm's state cannot be restored from the newest backup",
    why: "The swarm's state cannot be restored from the newest backup. That works only on a manager with the same name and address as the one that was backed up, and the playbook has no such manager. The restore uses the swarm state of an earlier backup instead, or creates a new swarm.",
    fix: 'Continue, and afterwards recreate any secrets and labels that were created manually. To restore them instead, give one manager the name and address of the backed-up manager.\n\nA new swarm gets its nodes, labels, networks, stacks and stack secrets from the playbook. The backup provides UCP, DTR, the image tags, the data, and any manually created services, networks and configs.',
    sources: ['https://github.com/docker/docs/commits/main/ee/admin/restore/restore-ucp.md'],
  },
  RB0591: {
    severity: 'error',
    acceptable: true,
    title: 'A manager of the old swarm still answers, so a restore would create a second cluster',
    why: "A manager of the old swarm may still be running, because something answers on port 2377 at its address. A restore would then create a second cluster with older data, which shares the old cluster's storage and address.",
    fix: 'List that manager in the playbook again, and run `runbook repair FILE`. Accept this error only if the address now belongs to another swarm.\n\nA firewall or NAT can hide port 2377 from the new hosts. `restore` and `repair` therefore also log in to the old machines, and warn about each machine that still runs.',
  },
  RB0592: {
    severity: 'warning',
    acceptable: true,
    title: 'A restore onto new machines would lose some manually created swarm objects',
    why: 'If this backup is ever restored onto managers with other names or addresses, some manually created swarm objects will not come back. Such a restore creates a new swarm, and the backup contains no manually created secrets or volumes. Services that need them will not be started, and neither will one-off jobs.',
    fix: 'Declare the manually created services under `stacks`, with their `secrets` and `volumes`. Accept this warning if something else creates them again.\n\nThe backup does contain the definitions of manually created services, networks and configs. Secrets are missing because Docker does not export them.',
  },
  RB0594: {
    severity: 'warning',
    acceptable: true,
    title: 'Some manually created services or secrets are missing from the restored swarm',
    why: 'Some manually created services or secrets are missing from the restored swarm. A restore into a new swarm cannot bring back manually created secrets, and does not start a service whose secret or volume is missing. While anything is missing, `status` reports AT RISK, and a restore or repair exits with code 21.',
    fix: "Create the missing secrets, put each service's volumes on one node, and run `runbook restore FILE --backup NAME` again. It keeps everything that exists, and starts the missing services. All definitions are in the file swarm-objects.txt, inside the backup's papers.tar. To continue without the missing objects, accept this warning.\n\nA restore into a new swarm recreates manually created services, networks and configs. It does not start such a service if it is a one-off job or has no eligible node, or if you restore into a copy of the cluster. A service with one task is started where its volumes are, if exactly one node still has them. Backups made by runbook 0.7.0 and earlier contain none of these definitions.",
  },
  RB0593: {
    severity: 'warning',
    acceptable: true,
    title: 'The old cluster made a backup after a restored cluster had replaced it',
    why: 'A restored cluster has replaced the old one, but the old cluster has since made another backup, for example because its site got power back. That backup lacks everything that was written to the new cluster. runbook therefore restores it only if you name it, and never prunes earlier backups because of it.',
    fix: "Stop the old site's backup timer, or change the backup store's keys. To get data that only the old cluster's backup has, name that backup with `restore --backup`. If you use the old cluster after all, accept this warning for one backup; the old cluster then counts as the current cluster again.\n\nrunbook knows which cluster is the current one because the restore notes it in the backup store (`.takeovers.json`) and in the restic repository.",
  },
} satisfies FindingDocs
