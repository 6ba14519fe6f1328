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
    title: 'No backup has a volume of a service that was made by hand',
    why: 'A service of the swarm mounts a volume or a writable folder, and no stack of the playbook has that service. runbook backs up only the volumes that the playbook lists, so this one would be lost with its node.',
    fix: "Declare the service's Compose file under `stacks`, and give the volume a decision. If its data is kept elsewhere or may be lost, accept this code for that `volume`. `runbook apply FILE --prune` removes a stack that has left the playbook.",
  },
  RB0572: {
    severity: 'error',
    isRisk: true,
    blocks: ['apply'],
    acceptable: true,
    title: 'The restic repository is on a disk that it should protect',
    why: "A folder in `backup.restic.repository` is a path on the hosts, and is created if nothing is mounted there. This one is on the file system of the host's system, of its volumes or of the images. The loss of that disk would take the backups too. The backup that creates the repository only warns.",
    fix: "Move the repository's folder to a file server or another disk, and mount that at the same path on every host with data. Or name a repository on another machine, and make a backup.",
  },
  RB0579: {
    severity: 'warning',
    acceptable: true,
    title: 'The backup could not be seen in its store',
    why: 'The hosts remember each backup, but only the store can show that it still exists. So `status` looks there, and says AT RISK if it cannot read the store, if it lacks the keys to it, or if a folder on this machine lacks the backup.',
    fix: 'Make the store readable here, or make a new backup. If `status` runs on a machine that does not have the folder, or may not read the store, accept this code, and schedule `runbook backup verify FILE` where the backups are made.',
  },
  RB0539: {
    severity: 'error',
    title: 'The managers are not healthy enough for a backup',
    why: 'A backup needs a healthy swarm manager, and briefly stops Docker on one manager. With unhealthy managers, the backup would fail or make the swarm lose its quorum. A dry run notes nothing, and a wrong key or a broken connection is no damage. A damaged backup counts neither for `keep` nor as a recent backup.',
    fix: 'Repair the managers as `runbook status FILE` advises, then make a new backup.',
  },
  RB0550: {
    severity: 'error',
    title: 'The remaining DTR replicas are older than the newest backup',
    acceptable: true,
    why: 'DTR has lost its quorum, and every remaining replica stopped writing before the newest backup was made, for example because it was removed while its host was off. An emergency repair would lose more data than a restore.',
    fix: 'Run the `runbook restore` command that the finding names: it deletes these replicas and restores the backup. To keep their older data instead, accept the finding and run `runbook recover dtr-majority-loss FILE`.',
    sources: ['https://docs.mirantis.com/msr/2.9/ops/disaster-recovery/repair-a-cluster/'],
  },
  RB0553: {
    severity: 'error',
    title: 'The only backup with the lost data is damaged',
    why: '`backup verify` or `restore` has found a file of the backup missing, truncated or changed. The store remembers that, and `runbook backup list FILE` shows it.',
    fix: 'Put the file back from another copy of the store, then run `runbook backup verify FILE --backup SET`, which ends the note. A volume or service whose own file is whole can still be restored, with `--volume` or `--service`. To continue without the data, accept the finding with which `apply` is refused.',
  },
  RB0869: {
    severity: 'error',
    means: 'backupRequired',
    title: 'The plan makes an irreversible change, and there is no recent backup',
    acceptable: true,
    why: "Before an irreversible change, runbook requires a verified backup of the running versions. The backup must be newer than `backup.maxAgeHours`. Without a `backup:` section in the playbook, only a switch of the registry's storage requires a backup. `apply` checks that the backup is still in the store; if it cannot reach the store, it only warns.",
    fix: '`runbook backup create FILE`, then repeat the command. Or accept the finding with the reason why no backup is needed.',
    sources: ['https://github.com/docker/docs/commits/main/ee/admin/restore/restore-ucp.md'],
  },
  RB1120: {
    severity: 'error',
    title: 'The cluster or its images are lost, but can be restored from a backup',
    acceptable: true,
    why: 'The cluster or its registry images are gone, but a complete backup exists. `runbook apply` does not restore backups: it would install a new, empty cluster. That cluster would block a later restore, and its backups would replace the good ones. After `runbook reset` this is only a warning.',
    fix: 'Run the `runbook restore` command that the finding names. If the images are only not mounted, mount them first. To start empty, accept the finding with the reason, and delete that entry after the install: it would hide the next loss.',
  },
  RB1121: {
    severity: 'error',
    title: 'The hosts are empty, and runbook cannot read the backup store to look for a backup',
    acceptable: true,
    why: 'The hosts are empty, which means either a first installation or the loss of the whole cluster. runbook tells the two apart by looking for backups, but it could not read the backup store.',
    fix: 'Make the store readable from this machine; `runbook backup list FILE` tries it. For a first install, accept the finding with the reason, and delete that entry afterwards.',
  },
  RB1122: {
    severity: 'warning',
    title: 'Images were lost, and this plan does not bring them back',
    why: "The registry's storage has lost the test images that runbook keeps there, a backup was marked, or a recovery ended with tags missing. The registry's hosts keep a note of that, so neither this run nor new pushes hide it.",
    fix: '`runbook status FILE` says whether the images are still missing, and how to bring them back.',
  },
  RB1123: {
    severity: 'error',
    title: 'Images are lost',
    acceptable: true,
    why: "The registry lists tags whose manifests or layers are missing, its storage was wiped, or it has lost more than half of the last good backup's tags. The registry's hosts keep a note of the loss (/var/lib/runbook/lost-images.NAME.json) until the images are back, or the playbook accepts it. A backup of this state is marked: `restore` takes it only with --backup, and no older backup is pruned for it. While the note is there, every new backup is marked, and `status` pulls every tag. Broken tags that only `status` has seen are not noted before the next backup.",
    fix: 'If the storage is only not mounted, mount it. If a backup has the images, restore it: `runbook status FILE` names the backup, and newer tags stay. Otherwise push the images again. If they are gone for good, accept the finding, run `runbook apply FILE`, delete the broken tags, make a backup, and delete that entry: it would hide the next loss.',
  },
  RB1124: {
    severity: 'note',
    title: "The users' own images were not checked",
    why: "runbook lists the registry's repositories and pulls some of their tags with the playbook's login. The registry did not list them or did not answer in time, so lost images would go unnoticed, and such a backup replaces no older one. Or the registry has no images, and the backup store, which would show whether it had any, cannot be read. Older backups are still deleted if the login only lacks the permission to list tags, or its password is not available.",
    fix: 'With a token server, give its account the scope `registry:catalog:*`, and the right to pull from all repositories. Otherwise repair the registry as `runbook status FILE` advises.',
  },
} satisfies FindingDocs
