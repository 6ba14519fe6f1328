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
    why: 'A backup can only be restored with the UCP and DTR versions that created it, and not with an older Docker Engine. Other versions reject or misread the backup.',
    fix: 'Set the playbook to the versions in the backup, restore, then upgrade. The original playbook is in the backup, in papers.tar.',
    sources: [
      'https://github.com/docker/docs/commits/main/ee/admin/restore/restore-swarm.md',
      'https://github.com/docker/docs/commits/main/ee/admin/restore/restore-ucp.md',
      'https://github.com/docker/docs/commits/main/ee/dtr/admin/disaster-recovery/restore-from-backup.md',
    ],
  },
  RB0532: {
    title: "The backup's manager or DTR replica does not have that role in the playbook",
    severity: 'error',
    acceptable: true,
    why: "A swarm's raft log works only on the host where it was archived. That host is still there, so nothing needs to be lost to a new swarm (RB0590). And images on a replica's own disk, of which the backup has no copy, are found only under that replica's id.",
    fix: 'List that host among the managers, or give a replica that id. Accept this finding to continue without what only they bring back.',
    sources: ['https://github.com/docker/docs/commits/main/ee/admin/backup/back-up-swarm.md'],
  },
  RB0533: {
    title: 'Restoring this DTR version on NFS would erase all image tags',
    severity: 'error',
    why: 'DTR 2.6.0 to 2.6.3 lose all tags when they are restored with --nfs-storage-url.',
    fix: 'Mount the share yourself and restore onto that path: storage: {kind: path}.',
    sources: ['https://github.com/docker/docs/commits/main/ee/dtr/release-notes.md'],
  },
  RB0534: {
    title: 'The backup cannot be restored while a swarm or UCP is running',
    severity: 'error',
    why: 'Restoring a backup while a swarm is running would create a second, separate swarm. UCP also cannot be restored over an existing UCP installation. A former manager that does not answer may still have the swarm, and counts until it leaves `hosts` or is listed in `absent.nodes`.',
    fix: '`runbook status FILE` says what is there, and how to repair it. It may have the only copy of what was written since the backup. To discard it, first check the backup with `runbook backup verify FILE`, then run `runbook reset FILE`.',
    sources: ['https://github.com/docker/docs/commits/main/ee/admin/restore/restore-ucp.md'],
  },
  RB0535: {
    title: 'The image snapshot is not restored, because the registry still exists',
    severity: 'warning',
    why: 'The backup includes a snapshot of the image storage, but the registry still exists. Restoring the snapshot would delete every image pushed since the backup, and leave its tags broken.',
    fix: 'Nothing, unless you want the registry to go back in time. Then run the command of `backup.images.snapshot.restore` by hand, while nobody pushes or pulls.',
  },
  RB0536: {
    title: "A snapshot cannot be restored because the registry's storage is not empty",
    severity: 'error',
    why: 'A snapshot replaces the whole storage, and so would delete every image that was pushed since.',
    fix: 'If these are all its images, only members are lost, and `runbook apply FILE` brings them back. If clients pushed them into an empty registry after a loss, keep both: (1) `runbook apply FILE`; (2) copy the new images to another registry with `runbook migrate`; (3) run the command of `backup.images.snapshot.restore` while nobody pushes; (4) copy them back.',
  },
  RB0537: {
    title: 'There is nothing to back up',
    severity: 'error',
    why: "The backup would be empty: none of the playbook's managers is in a swarm, or the open-source registry is not installed on any host.",
    fix: 'If the cluster was never made, `runbook apply FILE` makes it. If it was lost, `runbook restore FILE` brings it back.',
  },
  RB0538: {
    title: 'The registry host chosen for the backup is not working',
    severity: 'error',
    why: "DTR's metadata is read through one replica: the one in `backup.replica`, or else a healthy one. That replica is stopped or has no working database, so the backup could not complete. The open-source registry is read through a member that accepts pushes.",
    fix: 'Repair the registry as `runbook status FILE` advises, then make a new backup.',
  },
  RB0543: {
    title: 'The swarm is restored with a newer Docker Engine than its backup',
    severity: 'warning',
    why: 'The manual asks for the engine version that made the backup. A newer engine reads the old swarm state as it does after an upgrade, so runbook continues: hosts that outlived the managers may have the newer engine already, and cannot go back.',
    fix: 'If no host has the newer engine yet, you can set docker.version to the version of the backup, restore, and then upgrade.',
    sources: ['https://github.com/docker/docs/commits/main/ee/admin/restore/restore-swarm.md'],
  },
  RB0551: {
    severity: 'warning',
    title: 'DTR has outlived UCP, and the restore leaves it as it is',
    why: 'Hosts still have replicas of DTR, whose data is newer than the backup. They differ from the playbook, or some are missing. Without UCP, DTR cannot list its members, so no change to it can be planned yet.',
    fix: 'Let the restore bring back swarm and UCP. Then follow the advice of `runbook status FILE`.',
  },
  RB0552: {
    severity: 'warning',
    title: 'The backup was made of another storage than the playbook names',
    why: 'The restore fills the storage in the playbook with the images of the backup. If the earlier storage has survived, it also has the images that were pushed since. The restore is refused while that NFS export answers and has images (RB1057).',
    fix: 'If the earlier storage is gone, continue: `status` tells you if an NFS export returns (RB0560). Otherwise name it under `storage` and run `runbook apply FILE`.',
  },
  RB0554: {
    severity: 'warning',
    title: 'The backup names another command for its snapshot than the playbook',
    why: 'A restore takes host and command from `backup.images.snapshot`, never from the store. The playbook was edited since the backup, or somebody has changed the backup.',
    fix: "Check that the playbook's command can restore this snapshot. If nobody has edited the playbook, find out who can write to the store before you trust the backup.",
  },
  RB0560: {
    severity: 'error',
    acceptable: true,
    title: 'The storage from before a restore may have newer images',
    why: 'A backup was restored into a new storage while its own was away. The images that were pushed after that backup are only in the former storage. Only `status` reports this: as a warning while the export stays away, and as an error once it is back. It looks for the export for two seconds each time.',
    fix: 'With both storages mounted, `cp -an OLD/docker NEW/` adds the missing files and replaces none, so a tag that both have keeps its present image. Then rename OLD/docker. To continue without the images in the former storage, accept this code, which also ends the looking.',
  },
  RB0570: {
    severity: 'error',
    blocks: ['restore'],
    title: 'A host cannot get restic',
    why: "Hosts with data run restic themselves, and need version 0.18 or later. The distribution's package is older, and the playbook names no other file that is at hand.",
    fix: "Add `program: { url, sha256 }` or `program: { file, sha256 }` to `backup.restic`. Take the checksum from the release's signed SHA256SUMS. With an offline bundle, run `runbook bundle FILE` again.",
    sources: ['https://github.com/restic/restic/releases'],
  },
  RB0571: {
    severity: 'error',
    blocks: ['restore'],
    title: "The backup's data is in a restic repository that the playbook does not name",
    why: 'The backup only names its snapshots. The repository and its password always come from the playbook, never from the store.',
    fix: "Add `backup.restic` again. The playbook in the backup's papers.tar has that section.",
  },
  RB0573: {
    severity: 'warning',
    title: "Only a host's own password opens the restic repository",
    why: 'The host has RESTIC_PASSWORD_FILE or RESTIC_PASSWORD_COMMAND in its environment, and runbook 0.5.0 created the repository with that password. Each backup tries to add `backup.restic.password` as a further key, and this warning appears until that has worked. If the host is lost, nothing may open the backups.',
    fix: "Make a backup. If the warning remains, go to that host, run `restic --repo REPOSITORY key add`, and enter the playbook's password as the new one. If runbook has installed restic from a file, it is /usr/local/lib/runbook/restic.",
  },
  RB0574: {
    severity: 'warning',
    title: 'Layers in the storage did not match their digests',
    why: 'restic writes layers in place, so a restore that fails leaves some with holes. A registry would serve such a layer, and would keep it even if a client pushed it again. Each of these files was renamed from `data` to `data.broken`, and the layer now counts as missing.',
    fix: 'Finish the restore. If it then names tags that cannot be pulled, restore a backup that has them, or push them again. The files `data.broken` can be deleted.',
  },
  RB0575: {
    title: 'A repository cannot be restored alone',
    severity: 'error',
    blocks: ['restore'],
    why: 'A single repository is added to a registry that works, from a backup with a copy of its images.',
    fix: 'Repair the registry first, as `runbook status` advises, or choose another backup with `--backup`.',
  },
  RB0576: {
    severity: 'warning',
    acceptable: true,
    means: 'setsNotFetched',
    title: 'The hosts lack data, and the restic repository may have backups',
    why: 'This is a first installation or a loss. `backup.to` has no backup, as on a new controller, or another controller may have made a newer one. Only the repository can tell. A host needs restic to read it. `apply` installs that and looks first: it stops if a backup has the data, or if it cannot look.',
    fix: 'After a loss, run `runbook repair FILE`, or only `runbook backup fetch FILE`. Hosts must reach the repository or a copy of it, so mount a folder first. A backup of an earlier version needs its files back in `backup.to`. For a first installation, apply. Accept this finding to continue without the repository.',
  },
  RB0577: {
    severity: 'warning',
    title: 'The restic repository is damaged, or cannot be kept in order',
    why: 'Backups share their data, so a new backup may reuse what is damaged. After a check, a pruning or a restore has met damage, no backup counts as verified, none is pruned, and `backup create` ends with 15. `status` also reports two failed prunings in a row, and a backup whose own files did not reach the repository.',
    fix: 'For damage, run `restic check --read-data` on a host, and the `restic repair` commands that it names. Or name a whole copy in `backup.restic.repository`. Then run `runbook backup verify FILE`: only a passed check of all data clears the damage. Make a new backup after it. For the other two, remove the cause that the last backup has printed, and make another.',
    sources: ['https://restic.readthedocs.io/en/stable/077_troubleshooting.html'],
  },
  RB0578: {
    severity: 'note',
    acceptable: true,
    title: 'The backups would be lost with the controller',
    why: '`backup.to` is a folder on the machine that runs runbook, and no restic repository has the backup. The loss of a site often takes that machine too. In a CI job, a folder inside the checkout is an error, and no backup is made into it.',
    fix: 'Name a bucket in `backup.to.s3`, or add `backup.restic`, which takes each backup that has images, volumes or services. If the folder is mounted from another site or copied there, accept this finding.',
  },
  RB0590: {
    severity: 'warning',
    title: "The swarm's newest raft log cannot come back",
    why: "A raft log works only on a manager with the name and address that it was archived on, and the playbook has none. So the restore takes an earlier log, or makes a new swarm. That gets its nodes, labels, networks, stacks and their secrets from the playbook, and UCP, DTR, the images' tags, the data, and the services, networks and configs that were made by hand from the backup.",
    fix: 'Go on, and afterwards create again the secrets and labels that were made by hand. To get that back instead, give one manager the old name and address.',
    sources: ['https://github.com/docker/docs/commits/main/ee/admin/restore/restore-ucp.md'],
  },
  RB0591: {
    severity: 'error',
    acceptable: true,
    title: 'A manager of the swarm that a restore would replace still answers',
    why: 'Something listens on port 2377 at the address of a manager of the backed-up swarm. If the old cluster lives, it has newer data than the backup, and two clusters would share one storage and one address. A firewall or NAT may hide that port from the new hosts, so `restore` and `repair` also log in to the old machines, and warn of each that still runs.',
    fix: 'List that manager in the playbook again, and run `runbook repair FILE`. Accept this finding only if the address now belongs to another swarm.',
  },
  RB0592: {
    severity: 'warning',
    acceptable: true,
    title: 'Part of the swarm would not come back on other machines',
    why: 'On managers with other names or addresses, a restore makes a new swarm from the playbook. The backup has the specs of the services, networks and configs that were made by hand. But Docker hands out no secret, and the volumes of such services are in no backup. A service that lacks either, or that runs only once, is not started in a new swarm.',
    fix: 'Declare them under `stacks`, with their `secrets` and `volumes`. Accept this finding if something else creates them again.',
  },
  RB0594: {
    severity: 'warning',
    acceptable: true,
    title: 'A new swarm lacks something that the old one had',
    why: 'A restore into a new swarm creates the services, networks and configs that were made by hand, but no backup has such a secret. A service is not started in a copy, or if it runs only once, fits no node, or lacks a secret or a volume. With one task, it starts on the only node that still has its volumes. Backups of runbook 0.7.0 and earlier have no specs. Until all exist, `status` says AT RISK, and a restore or repair exits with 21.',
    fix: "Create the secrets, put each service's volumes on one node, and run `runbook restore FILE --backup NAME` again: it keeps what is there, and starts those services. The file swarm-objects.txt in the backup's papers.tar has all specs. To do without the rest, accept this code.",
  },
  RB0593: {
    severity: 'warning',
    acceptable: true,
    title: 'A backup was made by a cluster that had already been replaced',
    why: "A restore has put another cluster in this one's place, and the old one has gone on making backups, as when a lost site gets its power back. Those backups lack all that was written to the replacement. So they are restored only by name, and `keep` deletes no earlier backup for them. The restore records the replacement in the store, as `.takeovers.json`, and in the restic repository.",
    fix: "Stop the old site's timer, or change the keys of the store. To get data that only such a backup has, name it with `restore --backup`. If the old cluster is the one in use after all, accept this finding for one backup: that cluster then takes the place of its replacement.",
  },
} satisfies FindingDocs
